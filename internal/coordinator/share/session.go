package share

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A request opens a session with OpenEpoch, and closes it with CloseEpoch. The requests in between
// count up from 1.
const (
	OpenEpoch  = 0
	CloseEpoch = -1
)

// Session is the set of partitions that one share consumer fetches from this broker. When the
// connection that opened it closes, the session ends and releases the consumer's acquired records.
// So if a consumer dies, its records are redelivered at once.
type Session struct {
	m             *Manager
	group, member string
	ctx           context.Context // ends with the session
	end           context.CancelFunc
	epoch         int32 // the epoch that the next request must have; guarded by Manager.mu

	mu      sync.Mutex
	sources map[ident.TopicIDPartition]*source
	// active lists the partitions that a fetch must read, in the order of the last fetch. It omits
	// idle partitions, whose recent fetches were all empty.
	active []*source
	polls  []*poll
	// access identifies the consumer's permissions at its last fetch; see [Fetch.Access].
	access any
}

// Session validates the session epoch of a request, and returns the member's session. OpenEpoch
// creates a new session. conn must be canceled when the request's connection closes.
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
		s = &Session{m: m, group: group, member: member, sources: map[ident.TopicIDPartition]*source{}}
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

// Close ends the session. It releases the records that the consumer has acquired, unless the
// consumer has since opened a new session.
func (s *Session) Close() {
	s.end()
	s.stopWatching()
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

func (s *Session) stopWatching() {
	s.mu.Lock()
	all := slices.Collect(maps.Values(s.sources))
	s.mu.Unlock()
	for _, src := range all {
		src.forget()
	}
}

// maxSources limits the number of partitions in a session, and thus its memory. No broker leads
// that many partitions.
const maxSources = 100_000

// Update adds the partitions in add to the session, and removes the partitions in forget.
func (s *Session) Update(add, forget []ident.TopicIDPartition) {
	s.add(add)
	for _, src := range s.remove(forget) {
		src.forget()
	}
}

func (s *Session) add(partitions []ident.TopicIDPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, tp := range partitions {
		if s.sources[tp] == nil && len(s.sources) < maxSources {
			s.sources[tp] = &source{TopicIDPartition: tp, s: s}
			s.active = append(s.active, s.sources[tp])
		}
	}
}

func (s *Session) remove(partitions []ident.TopicIDPartition) (removed []*source) {
	if len(partitions) == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, tp := range partitions {
		if src := s.sources[tp]; src != nil {
			delete(s.sources, tp)
			// Clear the idle flag. Otherwise a late notification of new records would put the
			// removed partition back into s.active.
			src.quiet = false
			removed = append(removed, src)
		}
	}
	s.active = slices.DeleteFunc(s.active, func(src *source) bool { return !s.has(src) })
	return removed
}

// has reports whether src is still part of the session. The caller must hold mu.
func (s *Session) has(src *source) bool { return s.sources[src.TopicIDPartition] == src }

// Receipt represents acknowledgements that are applied in memory, but may not be stored yet.
type Receipt struct {
	Err   error      // why the acknowledgements were refused, or nil
	p     *partition // nil if nothing was applied
	round int64
}

// Acknowledge applies acknowledgements, which must have passed flight.Valid. The caller must wait
// on the Receipt before it confirms them to the consumer.
func (s *Session) Acknowledge(tp ident.TopicIDPartition, acks []flight.Ack) Receipt {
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
		// Wait for the next write to the share coordinator, because a write that has already begun
		// lacks this acknowledgement. Until the acknowledgement is stored, it must not be confirmed
		// to the consumer: a new leader would deliver the records again.
		r.round = p.begun + 1
		return true
	})
	return r
}

// Wait waits until the acknowledgements are stored. If ctx ends first, they may still be stored
// later.
func (r Receipt) Wait(ctx context.Context) error {
	for r.p != nil {
		// Read isDropped before isStored. In the opposite order, the acknowledgements could be
		// stored and the partition dropped between the two reads. Wait would see "not stored" and
		// "dropped", and wrongly report a failure.
		isDropped := r.p.ctx.Err() != nil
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
