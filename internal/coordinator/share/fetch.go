package share

import (
	"context"
	"errors"
	"slices"

	"gregor/internal/base/wake"
	"gregor/internal/coordinator/share/flight"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"
)

// Fetch contains the parameters of a ShareFetch request.
type Fetch struct {
	MinBytes, MaxBytes    int
	MaxRecords, BatchSize int64
	Exact                 bool // never exceed MaxRecords, even to finish a batch (KIP-1206)
	// Check returns an error for a partition that the consumer may not read.
	Check func(ident.TopicIDPartition) error
	// Access is a comparable value that changes whenever the consumer's permissions do. After a
	// change, Check is also called for the idle partitions that a fetch normally skips.
	Access any
}

// Fetched is the result of a fetch for one partition.
type Fetched struct {
	ident.TopicIDPartition
	Err error
	// Records contains whole batches. The consumer has acquired only the offsets listed in Ranges.
	Records []byte
	Ranges  []flight.Range
}

// waker wakes a long poll.
type waker chan struct{}

// Wake implements [replica.Waiter].
func (w waker) Wake(*replica.Partition) { wake.Up(w) }

// poll is the state of one call of Session.Fetch.
type poll struct {
	Fetch
	s         *Session
	sources   int // number of partitions in the session, including idle ones that are skipped
	visits    []visit
	wake      waker
	activated []*source // idle partitions that became active during this fetch; guarded by Session.mu
}

// visit is the state of one partition of the session during one fetch.
type visit struct {
	src       *source
	p         *partition // the share partition that the fetch watches; nil until it is looked up
	delivered bool
}

// Fetch acquires records, and waits until some are available or ctx ends. It returns only the
// partitions with records or an error.
func (s *Session) Fetch(ctx context.Context, f Fetch) []Fetched {
	q := s.beginPoll(f)
	defer q.end()
	for s.ctx.Err() == nil {
		last := ctx.Err() != nil
		ready, out := q.ready()
		if last || q.hasMinBytes(ready) {
			out = q.acquire(ready, out)
		}
		// Answer if the time is up, if a partition has records or a new leader, or if all
		// partitions have failed. Keep waiting if only some have failed. Otherwise one broken
		// partition would make the consumer poll in a busy loop.
		if last || len(out) == q.sources || slices.ContainsFunc(out, Fetched.isUrgent) {
			if s.ctx.Err() == nil {
				return out
			}
			s.Close() // the session ended during the fetch, so release the records just acquired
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

func (s *Session) beginPoll(f Fetch) *poll {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.access != f.Access {
		s.access = f.Access
		for _, src := range s.sources {
			src.activate()
		}
	}
	if len(s.active) > 1 { // each fetch starts with the next partition, so that none starves
		s.active = append(s.active[1:], s.active[0])
	}
	q := &poll{Fetch: f, s: s, sources: len(s.sources), wake: make(waker, 1)}
	q.add(s.active)
	s.polls = append(s.polls, q)
	return q
}

func (q *poll) add(sources []*source) {
	q.visits = slices.Grow(q.visits, len(sources))
	for _, src := range sources {
		q.visits = append(q.visits, visit{src: src})
	}
}

func (q *poll) end() {
	q.s.mu.Lock()
	q.s.polls = slices.DeleteFunc(q.s.polls, func(other *poll) bool { return other == q })
	q.s.mu.Unlock()
	for _, v := range q.visits {
		v.p.unwatch(q.wake)
	}
	q.skipQuietSources()
}

// ready returns the session's partitions that can be fetched from now, and an error result for each
// partition that has failed.
func (q *poll) ready() (ready []*visit, failed []Fetched) {
	q.s.mu.Lock()
	q.add(q.activated)
	q.activated = nil
	q.s.mu.Unlock()
	for i := range q.visits {
		v := &q.visits[i]
		if err := q.watch(v); err != nil {
			failed = append(failed, Fetched{TopicIDPartition: v.src.TopicIDPartition, Err: err})
		} else if v.p.mayServe(v.src) {
			ready = append(ready, v)
		}
	}
	return ready, failed
}

// watch checks that the consumer may read the partition of v, looks up its share partition, and
// registers this poll to be woken when the share partition changes.
func (q *poll) watch(v *visit) error {
	if v.p == nil {
		if err := q.Check(v.src.TopicIDPartition); err != nil {
			return err
		}
	} else if err := context.Cause(v.p.ctx); err != nil && err != errStale && err != context.Canceled {
		return err
	}
	p, err := q.s.m.partition(q.s.group, v.src.TopicIDPartition)
	if err == nil && p != v.p {
		v.p.unwatch(q.wake)
		p.watch(q.wake)
		v.p = p
	}
	return err
}

func (q *poll) hasMinBytes(ready []*visit) bool {
	missing := int64(q.MinBytes)
	for i := 0; i < len(ready) && missing > 1; i++ {
		missing -= ready[i].p.available()
	}
	return missing <= 1
}

func (q *poll) acquire(ready []*visit, out []Fetched) []Fetched {
	g := flight.Grant{Owner: q.s.member, NowMs: q.s.m.clock.MonotonicMs(), Wanted: q.MaxRecords, Exact: q.Exact, RangeSize: q.BatchSize}
	for left := q.MaxBytes; len(ready) > 0 && g.Wanted > 0 && left > 0; ready = ready[1:] {
		p := ready[0].p
		g.Ranges = nil
		f := Fetched{TopicIDPartition: ident.TopicIDPartition{TopicID: p.key.TopicID, Partition: p.key.Partition}}
		f.Records, f.Err = p.read(&g, left, left == q.MaxBytes)
		if f.Err == nil {
			f.Ranges = g.Ranges
		}
		left -= len(f.Records)
		if f.Err != nil || f.Ranges != nil {
			out = append(out, f)
			ready[0].delivered = true
		}
	}
	return out
}
