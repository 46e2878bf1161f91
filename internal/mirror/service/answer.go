package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/copier"
	"gregor/internal/mirror/follow"
	"gregor/internal/mirror/schemas"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// pendingAfter is how long a request waits for a slow answer, before the tool must ask again.
	pendingAfter = 500 * time.Millisecond
	// abandonedAfter is how long the work on an answer goes on after the tool has last asked for
	// it.
	abandonedAfter = 30 * time.Second
	// sourceTimeout limits a question to the source that needs only a few requests.
	sourceTimeout = 20 * time.Second
)

// Needs implements broker.Mirrors.
func (s *Service) Needs(question *kmsg.Tags) (op kmsg.ACLOperation, isAsked bool) {
	kind, isAsked := mirror.KindIn(question)
	return kind.Needs(), isAsked
}

// Answer implements broker.Mirrors.
func (s *Service) Answer(ctx context.Context, question, answer *kmsg.Tags, mayDescribe func(topic string) bool) {
	q, err := mirror.QuestionIn(question)
	switch {
	case err != nil:
		mirror.Answer{Error: err.Error()}.Put(answer)
	case q.Kind == mirror.AskStatus:
		a := s.status(q)
		hideOffsets(a.Mirrors, mayDescribe)
		a.Put(answer)
	case q.Kind == mirror.AskLogs && slices.ContainsFunc(q.Topics, func(topic string) bool { return !mayDescribe(topic) }):
		// A reverse would take a topic that is left out of the answer for one that does not exist.
		mirror.Answer{Error: "the user needs Describe on all topics of the mirror"}.Put(answer)
	default:
		s.await(ctx, q).Put(answer)
	}
}

// jobs are the answers that are being worked on, by the id of their question.
type jobs struct {
	mu   sync.Mutex
	byID map[string]*job
}

type job struct {
	done      chan struct{}
	answer    mirror.Answer
	abandoned *time.Timer
}

// await returns the answer to a question that may take long, or says that it is pending.
func (s *Service) await(ctx context.Context, q mirror.Question) mirror.Answer {
	j := s.jobFor(q)
	select {
	case <-j.done:
		j.abandoned.Reset(0)
		return j.answer
	case <-time.After(pendingAfter):
	case <-ctx.Done():
	}
	return mirror.Answer{IsPending: true}
}

// jobFor returns the job of a question, and starts it if it is new.
func (s *Service) jobFor(q mirror.Question) *job {
	id := string(q.Kind) + " " + q.ID // A user who may ask only for logs must not get another answer.
	s.jobs.mu.Lock()
	defer s.jobs.mu.Unlock()
	if j := s.jobs.byID[id]; j != nil {
		j.abandoned.Reset(abandonedAfter)
		return j
	}
	ctx, cancel := context.WithCancel(s.ctx)
	j := &job{done: make(chan struct{})}
	j.abandoned = time.AfterFunc(abandonedAfter, func() {
		cancel()
		s.jobs.mu.Lock()
		defer s.jobs.mu.Unlock()
		if s.jobs.byID[id] == j {
			delete(s.jobs.byID, id)
		}
	})
	if s.jobs.byID == nil {
		s.jobs.byID = map[string]*job{}
	}
	s.jobs.byID[id] = j
	started := s.start(func() {
		defer close(j.done)
		var err error
		if j.answer, err = s.work(ctx, q); err != nil {
			j.answer = mirror.Answer{Error: err.Error(), IsUnready: errors.Is(err, errNotResponsible) || s.ctx.Err() != nil}
		}
	})
	if !started {
		j.answer = mirror.Answer{Error: "the broker is stopping; repeat the command", IsUnready: true}
		close(j.done)
	}
	return j
}

// start runs work on a goroutine for which Close waits. It returns false after Close.
func (s *Service) start(work func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return false
	}
	s.working.Go(work)
	return true
}

func (s *Service) work(ctx context.Context, q mirror.Question) (a mirror.Answer, err error) {
	switch q.Kind {
	case mirror.AskLogs:
		return s.logs(ctx, q), nil
	case mirror.AskProbe, mirror.AskFormer:
		return s.askSource(ctx, q)
	}
	m := s.snapshot(q.Mirror)
	switch {
	case m.definition == nil:
		err = errNotResponsible
	case q.Kind == mirror.AskEnds:
		// The mirror's own connections may be busy with a round, or be closed by an update.
		from := s.connect(m.definition)
		defer from.Close()
		a.Ends, err = s.ends(ctx, q, from)
	case q.Kind == mirror.AskRound && m.rounds == nil:
		err = errNotResponsible
	case q.Kind == mirror.AskRound:
		a.Round = new(mirror.Round)
		*a.Round, err = m.rounds.complete(ctx)
	case q.Kind == mirror.AskEndImport:
		err = s.endImport(ctx, &m, q.IsFailover)
	default:
		err = fmt.Errorf("broker %d does not know the question %.20q; upgrade it", s.o.NodeID, q.Kind)
	}
	return a, err
}

// askSource answers the questions about the source of a mirror that is not stored yet.
func (s *Service) askSource(ctx context.Context, q mirror.Question) (a mirror.Answer, err error) {
	if q.Definition == nil {
		return a, errors.New("the question names no source")
	}
	if err := q.Definition.Check(); err != nil {
		return a, err
	}
	if stored := s.snapshot(q.Definition.Name).definition; stored != nil && q.Definition.Client == nil {
		// An update keeps the settings, which the tool cannot read. Sent to an address of the
		// user's choice, they would be as good as read.
		if len(stored.Client) > 0 && q.Definition.Source != stored.Source {
			return a, errors.New("the stored login is not sent to another address; give --source-config together with --source")
		}
		q.Definition.Client = stored.Client
	}
	from := s.connect(q.Definition)
	defer from.Close()
	if q.Kind == mirror.AskFormer {
		a.Mirrors, err = former(ctx, from, q.Definition.Name)
		return a, err
	}
	follower, err := s.newFollower(q.Definition, from)
	if err == nil {
		a.Probe, err = follower.Probe(ctx, q.Topics)
	}
	return a, err
}

// former returns the mirror with which the source has followed this cluster, with the exact cuts
// of its partitions. The result is empty if the source has no such mirror.
func former(ctx context.Context, from *source.Cluster, name string) ([]mirror.Mirror, error) {
	client := func(id int32) kmsg.Requestor { return request.WithTimeout(from.To(id), sourceTimeout) }
	status, err := mirror.Collect(ctx, client, mirror.Question{Kind: mirror.AskStatus, Mirror: name})
	if err == nil && len(status.Mirrors) > 0 && len(status.Mirrors[0].Topics) > 0 {
		m := &status.Mirrors[0]
		var logs mirror.Status
		logs, err = mirror.Collect(ctx, client, mirror.Question{Kind: mirror.AskLogs, Topics: mirror.NamesOf(m.Topics)})
		if err == nil && len(logs.Mirrors) == 0 {
			err = request.ErrIncomplete
		}
		if err == nil {
			m.Topics = logs.Mirrors[0].Topics
		}
	}
	if err != nil {
		return nil, fmt.Errorf("the other cluster cannot be asked for its mirror, with the login of --source-config: %w", err)
	}
	return status.Mirrors, nil
}

// ends returns where the source's logs end, for the topics of a mirror that are not open, and for
// those that the question names.
func (s *Service) ends(ctx context.Context, q mirror.Question, from *source.Cluster) ([]mirror.End, error) {
	isNamed := map[string]bool{}
	for _, name := range q.Topics {
		isNamed[name] = true
	}
	var keys []copier.Key
	for t, mirrored := range s.o.Target.Image().MirroredTopics() {
		if mirrored.Mirror != q.Mirror || !mirrored.IsClosed() && !isNamed[t.Name] {
			continue
		}
		for partition := range int32(len(t.Partitions)) {
			key, _ := keyOf(t.Name, t.ID, partition, mirrored)
			keys = append(keys, key)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	return from.Ends(ctx, keys)
}

// endImport lets the schema registry take registrations again, if the mirror has imported schemas.
func (s *Service) endImport(ctx context.Context, m *running, isFailover bool) error {
	if m.definition.State != metadata.MirrorEnded {
		return errNotResponsible
	}
	// A mirrored topic of schemas has the mode of the source's registry.
	isMirrored := s.o.Target.Image().Mirrored(s.o.Target.Config().String("schema.registry.topic")).IsClosed()
	if !follow.HasRegistry(m.definition) || isMirrored {
		return nil
	}
	if m.roundsEnded != nil {
		<-m.roundsEnded
	}
	return schemas.End(ctx, s.o.Target.Schemas, isFailover)
}
