package dump

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// answerGrace is how long an interrupted load waits for the answers to its last requests.
	answerGrace = 2 * time.Second
	// quietWait is how long writes may fail before the user is told why. An election is faster.
	quietWait = 5 * time.Second
)

// sender writes batches exactly once and in order.
//
// It works in rounds. A round sends the first waiting batch of each partition, with one request for
// each leader. A partition's next batch is sent only after all in-sync replicas have the previous
// one, so the topic always has a prefix of each partition, and at most one batch is in doubt.
type sender struct {
	Topic
	counts         []Count
	ends           []int64 // for each partition, the offset after the last acknowledged batch
	written, total int64
	mayRestamp     bool

	id      ident.UUID
	leaders map[int32]int32 // by partition; nil if they must be looked up

	throttledUntil time.Time
	hasNamedQuota  bool
}

// withGrace returns a context that ends answerGrace after ctx.
func withGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	later, cancel := context.WithCancel(context.WithoutCancel(ctx))
	unwatch := context.AfterFunc(ctx, func() { time.AfterFunc(answerGrace, cancel) })
	return later, func() {
		unwatch()
		cancel()
	}
}

// send writes all batches of a window.
func (s *sender) send(ctx context.Context, w *window) error {
	for len(w.queues) > 0 {
		if !s.awaitQuota(ctx) {
			return ctx.Err()
		}
		start, hasWarned := time.Now(), false
		err := request.Retry(ctx, s.Patience, func() error {
			before := s.written
			err := s.round(ctx, w)
			switch {
			case !request.IsTransient(err):
			case s.written > before:
				return nil // Patience counts from the last progress.
			case !hasWarned && time.Since(start) > quietWait && ctx.Err() == nil:
				hasWarned = true
				s.warnf("The load keeps trying for up to %v, because %v", s.Patience, err)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitQuota waits as long as the leaders have demanded (KIP-219), so that this time does not count
// as a failure. It returns false if ctx ends first.
func (s *sender) awaitQuota(ctx context.Context) bool {
	wait := time.Until(s.throttledUntil)
	if wait > quietWait && !s.hasNamedQuota {
		s.hasNamedQuota = true
		s.warnf("A quota slows the load down. It continues in %v.", wait.Round(time.Second))
	}
	return wait <= 0 || clock.Sleep(ctx, wait)
}

func (s *sender) round(ctx context.Context, w *window) error {
	if err := cmp.Or(s.findLeaders(ctx), ctx.Err()); err != nil {
		return err
	}
	var all []*delivery
	byLeader := map[int32][]*delivery{}
	for _, partition := range slices.Sorted(maps.Keys(w.queues)) {
		d := &delivery{partition: partition, batch: w.queues[partition][0], expected: s.ends[partition]}
		d.isInDoubt = s.counts[partition].InDoubt > 0
		if id, found := s.leaders[partition]; found && id >= 0 {
			byLeader[id] = append(byLeader[id], d)
		} else {
			d.err = request.Transient(kerr.LeaderNotAvailable)
		}
		all = append(all, d)
	}
	ctx, cancel := withGrace(ctx)
	defer cancel()
	var requests sync.WaitGroup
	for id, deliveries := range byLeader {
		to := leader{request.WithTimeout(s.Cluster.At(id), s.Patience), request.Topic{Name: s.Name, ID: s.id}}
		requests.Go(func() { to.deliver(ctx, deliveries) })
	}
	requests.Wait()
	var worst error
	for _, d := range all {
		if err := s.account(w, d); err != nil && (worst == nil || request.IsTransient(worst)) {
			worst = fmt.Errorf("partition %d cannot be written: %w", d.partition, err)
			s.leaders = nil
		}
	}
	s.Reporter.Progress("Loading", s.written, s.total)
	return worst
}

// account notes the result of a delivery.
func (s *sender) account(w *window, d *delivery) error {
	count, records := &s.counts[d.partition], int64(d.batch.NumRecords())
	if d.throttle > time.Until(s.throttledUntil) {
		s.throttledUntil = time.Now().Add(d.throttle)
	}
	if !d.isWritten {
		if d.isInDoubt {
			count.InDoubt = records
		}
		return s.explain(d.err)
	}
	w.removeFirst(d.partition)
	count.InDoubt = 0
	count.Written += records
	s.written += records
	s.ends[d.partition] = d.offset + records
	switch {
	case d.offset < d.expected:
		return errLost
	case d.isRestamped && !s.mayRestamp:
		return errors.New("the topic replaces the timestamps; set its message.timestamp.type to CreateTime, or give --allow-loss")
	}
	return d.err
}

var errLost = errors.New("the cluster has lost records that it had acknowledged, as in an unclean leader election")

func (s *sender) explain(err error) error {
	switch {
	case errors.Is(err, kerr.OutOfOrderSequenceNumber):
		return errLost
	case errors.Is(err, kerr.KafkaStorageError):
		return fmt.Errorf("the disk of its leader is full or has failed: %w", err)
	}
	return s.denied(err, "Write")
}

func (s *sender) findLeaders(ctx context.Context) error {
	if s.leaders != nil {
		return nil
	}
	l, err := s.layout(ctx)
	switch {
	case err != nil:
		return err
	case s.written > 0 && s.id != l.TopicID:
		return fmt.Errorf("topic %s was deleted and created again during the load", s.Name)
	}
	s.id = l.TopicID
	s.leaders = map[int32]int32{}
	for _, p := range l.Partitions {
		s.leaders[p.Partition] = p.Leader
	}
	return nil
}
