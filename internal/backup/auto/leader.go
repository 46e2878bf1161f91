package auto

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"gregor/internal/backup/create"
	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/objstore"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// pendingAfter is how long a request waits for the results, before it must be repeated.
	pendingAfter = time.Second
	// abandonedAfter is how long a portion goes on, or keeps its results, after the last request.
	abandonedAfter = 10 * time.Second
)

// offer is the answer to [backupwire.Jobs].
type offer struct {
	// Store is the identity of the store for which the jobs were planned.
	Store string
	Jobs  []create.Job
}

// portion is some jobs that this broker does for the coordinating one.
type portion struct {
	done      chan struct{}
	answer    backupwire.Answer // answer is set before done is closed.
	abandoned *time.Timer
}

// errAskAgain is transient. If it lasts, the coordinating broker has the jobs done elsewhere.
var errAskAgain = kerr.BrokerNotAvailable

// Answer implements broker.Backups.
func (s *Service) Answer(ctx context.Context, q backupwire.Question) (backupwire.Answer, error) {
	s.mu.Lock()
	jobs, p := s.offered[q.Token], s.portions[q.Token]
	s.mu.Unlock()
	if q.Kind == backupwire.AskJobs {
		text, err := json.Marshal(offer{s.o.Store.identity, jobs})
		return backupwire.Answer{Work: text}, err
	}
	if p == nil {
		jobs, isOffered := s.fetchJobs(ctx, q)
		if !isOffered {
			return backupwire.Answer{}, errAskAgain
		}
		p = s.begin(q, jobs)
	}
	p.abandoned.Reset(abandonedAfter)
	select {
	case <-p.done:
		if s.ctx.Err() != nil {
			return backupwire.Answer{}, errAskAgain // That this broker stops must not fail the backup.
		}
		return p.answer, nil
	case <-time.After(pendingAfter):
	case <-ctx.Done():
	}
	return backupwire.Answer{IsPending: true}, nil
}

// fetchJobs returns the jobs that a question names, if they exist and are meant for this store.
func (s *Service) fetchJobs(ctx context.Context, q backupwire.Question) (_ []create.Job, isOffered bool) {
	if s.o.Image().Broker(q.Broker) == nil {
		return nil, false
	}
	var o offer
	text, err := backupwire.Jobs(ctx, request.WithTimeout(s.o.Client(q.Broker), pollTimeout), q.Token)
	if err != nil || json.Unmarshal(text, &o) != nil {
		return nil, false
	}
	return o.Jobs, len(o.Jobs) > 0 && o.Store == s.o.Store.identity
}

// begin starts a portion, unless another request has done so meanwhile.
func (s *Service) begin(q backupwire.Question, jobs []create.Job) *portion {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.portions[q.Token]; p != nil {
		return p
	}
	ctx, cancel := context.WithCancel(s.ctx)
	p := &portion{done: make(chan struct{})}
	s.portions[q.Token] = p
	p.abandoned = time.AfterFunc(abandonedAfter, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.portions[q.Token] == p {
			delete(s.portions, q.Token)
		}
		cancel()
	})
	if ctx.Err() != nil { // Close may be waiting already.
		close(p.done)
		return p
	}
	s.working.Go(func() {
		defer close(p.done)
		results, err := s.copyFor(ctx, q.Broker, jobs)
		if err == nil {
			p.answer.Work, err = json.Marshal(results)
		}
		if err != nil {
			p.answer.Failure = err.Error()
		}
	})
	return p
}

func (s *Service) copyFor(ctx context.Context, coordinator int32, jobs []create.Job) ([]create.Result, error) {
	if err := checkJobs(jobs, s.cluster); err != nil {
		return nil, err
	}
	err := s.o.Store.findMark(ctx, s.cluster, coordinator)
	if errors.Is(err, objstore.ErrNotFound) {
		return nil, fmt.Errorf("%s lacks what broker %d has written there. All brokers must share the store, "+
			"so a directory must be the same mounted file system", s.o.Store.archive, coordinator)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", s.o.Store.archive, err)
	}
	return s.copier.Copy(ctx, jobs)
}

// checkJobs keeps a faulty broker from writing outside the folders of this cluster's logs.
func checkJobs(jobs []create.Job, cluster string) error {
	if len(jobs) > maxJobs {
		return fmt.Errorf("%d jobs are more than the limit of %d", len(jobs), maxJobs)
	}
	for _, job := range jobs {
		c := job.Chain
		if c.Cluster != cluster || metadata.ValidateTopicName(c.Topic) != nil || c.Partition < 0 || c.Number < 0 {
			return fmt.Errorf("the job for %.300q names no partition of this cluster", c.Log)
		}
	}
	return nil
}
