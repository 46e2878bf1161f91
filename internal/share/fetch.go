package share

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"gregor/internal/replica"
	"gregor/internal/share/flight"
)

// Fetch is what a consumer asks for.
type Fetch struct {
	MinBytes, MaxBytes    int
	MaxRecords, BatchSize int64
	Exact                 bool // no more than MaxRecords (KIP-1206)
	// Check returns an error for a partition that the consumer may not read.
	Check func(TopicPartition) error
}

// Fetched is what a consumer gets from one partition.
type Fetched struct {
	TopicPartition
	Err     error
	Records []byte // whole batches; only the records in Ranges are the consumer's
	Ranges  []flight.Range
}

// source is a partition of a session.
type source struct {
	TopicPartition
	checked atomic.Pointer[check]
}

// check is the round in which a partition compares its state with the coordinator's, before it serves a new session. An administrator
// may have reset the group's offsets since the partition was loaded.
type check struct {
	p     *partition
	round int64
}

// waker wakes a long poll.
type waker chan struct{}

// Wake implements [replica.Waiter].
func (w waker) Wake(*replica.Partition) {
	select {
	case w <- struct{}{}:
	default:
	}
}

// poll is one fetch.
type poll struct {
	Fetch
	s        *Session
	sources  []*source
	watching []*partition // of each source
	wake     waker
}

// Fetch acquires records. It waits for some until ctx ends. It returns only the partitions with records or an error.
func (s *Session) Fetch(ctx context.Context, f Fetch) []Fetched {
	s.mu.Lock()
	s.turn = (s.turn + 1) % max(len(s.sources), 1)
	q := poll{f, s, slices.Concat(s.sources[s.turn:], s.sources[:s.turn]), make([]*partition, len(s.sources)), make(waker, 1)}
	s.mu.Unlock()
	defer q.stopWatching()
	for s.ctx.Err() == nil {
		last := ctx.Err() != nil
		ready, out := q.ready()
		if last || q.hasMinBytes(ready) {
			out = q.acquire(ready, out)
		}
		// A partition that always fails must not make the consumer spin while others work.
		if last || len(out) == len(q.sources) || slices.ContainsFunc(out, Fetched.isUrgent) {
			if s.ctx.Err() == nil {
				return out
			}
			s.Close() // again, for what was acquired meanwhile
		}
		select {
		case <-q.wake:
		case <-ctx.Done():
		case <-s.ctx.Done():
		}
	}
	return nil
}

func (f Fetched) isUrgent() bool { return f.Err == nil || errors.Is(f.Err, replica.ErrNotLeader) }

// ready returns the partitions that can serve this session, and those that have failed.
func (q *poll) ready() (ready []*partition, failed []Fetched) {
	for i, src := range q.sources {
		p, err := q.watch(i)
		if err != nil {
			failed = append(failed, Fetched{TopicPartition: src.TopicPartition, Err: err})
		} else if p.mayServe(src) {
			ready = append(ready, p)
		}
	}
	return ready, failed
}

// watch returns the partition of a source, which from now on wakes this poll.
func (q *poll) watch(i int) (*partition, error) {
	old, tp := q.watching[i], q.sources[i].TopicPartition
	if old == nil {
		if err := q.Check(tp); err != nil {
			return nil, err
		}
	} else if err := context.Cause(old.ctx); err != nil && err != errStale && err != context.Canceled {
		return nil, err
	}
	p, err := q.s.m.partition(q.s.group, tp)
	if err == nil && p != old {
		old.unwatch(q.wake)
		p.watch(q.wake)
		q.watching[i] = p
	}
	return p, err
}

func (q *poll) stopWatching() {
	for _, p := range q.watching {
		p.unwatch(q.wake)
	}
}

func (q *poll) hasMinBytes(ready []*partition) bool {
	missing := int64(q.MinBytes)
	for i := 0; i < len(ready) && missing > 1; i++ {
		missing -= ready[i].available()
	}
	return missing <= 1
}

func (q *poll) acquire(ready []*partition, out []Fetched) []Fetched {
	g := flight.Grant{Owner: q.s.member, NowMs: q.s.m.clock.MonotonicMs(), Wanted: q.MaxRecords, Exact: q.Exact, RangeSize: q.BatchSize}
	for left := q.MaxBytes; len(ready) > 0 && g.Wanted > 0 && left > 0; ready = ready[1:] {
		p := ready[0]
		g.Ranges = nil
		f := Fetched{TopicPartition: TopicPartition{p.key.TopicID, p.key.Partition}}
		if f.Records, f.Err = p.read(&g, left, left == q.MaxBytes); f.Err == nil {
			f.Ranges = g.Ranges
		}
		if left -= len(f.Records); f.Err != nil || f.Ranges != nil {
			out = append(out, f)
		}
	}
	return out
}
