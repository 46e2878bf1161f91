package share

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/replica"
	"gregor/internal/share/flight"
)

// The epochs that open and close a session. Each request in between has the next number.
const (
	OpenEpoch  = 0
	CloseEpoch = -1
)

// Session has the partitions that one consumer fetches from this broker. It ends with the connection that opened it, and then the
// consumer's records are released. So they are delivered again at once when the consumer dies.
type Session struct {
	m             *Manager
	group, member string
	ctx           context.Context // ends with the session
	end           context.CancelFunc
	epoch         int32 // of the next request; guarded by Manager.mu

	mu      sync.Mutex
	sources []*source
	turn    int // where the next fetch starts, so that no partition starves
}

// Session checks the epoch of a request and returns its session. conn ends with the request's connection.
func (m *Manager) Session(conn context.Context, group, member string, epoch int32) (*Session, *kerr.Error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	key := [2]string{group, member}
	s := m.sessions[key]
	switch {
	case epoch == OpenEpoch:
		if s != nil {
			s.end()
		} else if len(m.sessions) >= m.o.MaxSessions {
			return nil, kerr.ShareSessionLimitReached
		}
		s = &Session{m: m, group: group, member: member}
		s.ctx, s.end = context.WithCancel(conn)
		context.AfterFunc(s.ctx, s.Close)
		m.sessions[key] = s
	case s == nil:
		return nil, kerr.ShareSessionNotFound
	case epoch != s.epoch && epoch != CloseEpoch:
		return nil, kerr.InvalidShareSessionEpoch
	}
	s.epoch = s.epoch%math.MaxInt32 + 1
	return s, nil
}

// Close ends the session, and releases the consumer's records unless it has opened another one.
func (s *Session) Close() {
	s.end()
	key := [2]string{s.group, s.member}
	var all []*partition
	s.m.mu.Lock()
	if now := s.m.sessions[key]; now == s || now == nil {
		delete(s.m.sessions, key)
		all = slices.Collect(maps.Values(s.m.partitions[s.group]))
	}
	s.m.mu.Unlock()
	for _, p := range all {
		p.change(func(w *flight.Window) bool { return w.ReleaseAll(s.member) })
	}
}

// maxSources limits the memory of a session. No broker leads as many partitions.
const maxSources = 100_000

// Update adds and removes partitions.
func (s *Session) Update(add, forget []TopicPartition) {
	if len(add)+len(forget) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	keep := make(map[TopicPartition]bool, len(s.sources))
	for _, src := range s.sources {
		keep[src.TopicPartition] = true
	}
	for _, tp := range add {
		if !keep[tp] && len(s.sources) < maxSources {
			s.sources, keep[tp] = append(s.sources, &source{TopicPartition: tp}), true
		}
	}
	for _, tp := range forget {
		delete(keep, tp)
	}
	s.sources = slices.DeleteFunc(s.sources, func(src *source) bool { return !keep[src.TopicPartition] })
}

// Receipt stands for acknowledgements that are applied, but perhaps not stored yet.
type Receipt struct {
	Err   error      // why they are refused
	p     *partition // nil if nothing was applied
	round int64
}

// Acknowledge applies valid acknowledgements.
func (s *Session) Acknowledge(tp TopicPartition, acks []flight.Ack) Receipt {
	p, err := s.m.partition(s.group, tp)
	if err != nil {
		return Receipt{Err: err}
	}
	r := Receipt{Err: flight.Refusal{
		Err:  kerr.InvalidRecordState,
		Text: "The records were acquired from an earlier leader, or before the group's offsets were changed.",
	}}
	p.change(func(w *flight.Window) bool {
		r.Err = w.Acknowledge(s.member, acks, s.m.clock.MonotonicMs())
		if r.Err != nil {
			return false
		}
		r.p = p
		r.round = p.begun + 1
		return true
	})
	return r
}

// Wait waits until the acknowledgements are stored. If ctx ends first, they may still be stored later.
func (r Receipt) Wait(ctx context.Context) error {
	for r.p != nil {
		isDropped := r.p.ctx.Err() != nil // read first: a round may end just before the partition is dropped
		r.p.mu.Lock()
		isStored := r.p.ended >= r.round
		next := r.p.roundEnd
		r.p.mu.Unlock()
		if isStored {
			break
		}
		if isDropped {
			return replica.ErrNotLeader
		}
		select {
		case <-next:
		case <-r.p.ctx.Done():
		case <-ctx.Done():
			return kerr.RequestTimedOut
		}
	}
	return r.Err
}
