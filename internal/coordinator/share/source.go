package share

import (
	"slices"
	"sync"
	"sync/atomic"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"
)

// A session may have thousands of partitions (sources), of which few receive records. So fetches
// skip the quiet sources, which had nothing to acquire for several fetches. A quiet source watches
// its partition as a long poll does, and becomes active again when it is woken.
//
// No wake-up is lost, because a source first watches, then becomes quiet, and then checks isDrained
// once more. That check sees every earlier change. Every later change wakes the source: the replica
// does so for new records or a new role, and the share partition does so when records are released
// or it is dropped. Permissions are not bypassed either: a quiet source delivers nothing, so every
// delivery follows a Check in the same fetch.

// quietAfter is the number of consecutive fetches without records after which a session may mark a
// partition as quiet, and skip it. The delay keeps busy partitions from switching back and forth.
const quietAfter = 3

// source is the entry of one partition in a share session.
type source struct {
	ident.TopicIDPartition
	s       *Session
	checked atomic.Pointer[check]

	// Session.mu guards emptyFetches and quiet.
	emptyFetches int
	quiet        bool

	mu        sync.Mutex
	watched   *partition // the share partition that wakes this source; nil until fetches first skip it
	forgotten bool
}

// check records when the share partition p may serve a new session: once p.ended has reached round.
// By then p has compared its state with the share coordinator's, which is needed because an
// administrator may have reset the group's offsets since p was loaded.
type check struct {
	p     *partition
	round int64
}

// Wake implements [replica.Waiter].
func (src *source) Wake(*replica.Partition) {
	src.s.mu.Lock()
	defer src.s.mu.Unlock()
	src.activate()
}

// activate makes running and later fetches visit the partition again, if they have been skipping it
// as idle. The caller must hold Session.mu.
func (src *source) activate() {
	if !src.quiet {
		return
	}
	src.quiet = false
	src.emptyFetches = 0
	src.s.active = append(src.s.active, src)
	for _, q := range src.s.polls {
		q.activated = append(q.activated, src)
		q.wake.Wake(nil)
	}
}

// watch registers the source to be woken by p, instead of by the partition that it watched before.
func (src *source) watch(p *partition) {
	src.mu.Lock()
	defer src.mu.Unlock()
	if src.forgotten || src.watched == p {
		return
	}
	src.watched.unwatch(src)
	src.watched = p
	p.watch(src)
}

// forget stops watching the partition, and makes later calls of watch do nothing.
func (src *source) forget() {
	src.mu.Lock()
	defer src.mu.Unlock()
	src.watched.unwatch(src)
	src.watched = nil
	src.forgotten = true
}

// skipQuietSources runs at the end of a fetch. It marks the sources that have had no records for
// quietAfter fetches as quiet, so that later fetches skip them.
func (q *poll) skipQuietSources() {
	drained := slices.DeleteFunc(q.countEmpty(), func(v visit) bool { return !v.p.isDrained() })
	if len(drained) == 0 {
		return
	}
	for _, v := range drained {
		v.src.watch(v.p)
	}
	q.markQuiet(drained)
	for _, v := range drained {
		if !v.p.isDrained() {
			v.src.Wake(nil)
		}
	}
}

// countEmpty updates each source's count of consecutive empty fetches, and returns the sources that
// have reached quietAfter.
func (q *poll) countEmpty() (due []visit) {
	q.s.mu.Lock()
	defer q.s.mu.Unlock()
	for _, v := range q.visits {
		v.src.emptyFetches++
		if v.p == nil || v.delivered {
			v.src.emptyFetches = 0
		}
		if v.src.emptyFetches >= quietAfter {
			due = append(due, v)
		}
	}
	return due
}

func (q *poll) markQuiet(drained []visit) {
	s := q.s
	s.mu.Lock()
	defer s.mu.Unlock()
	// Do nothing if another fetch overlaps with this fetch. A running fetch would visit a source
	// twice once the source is woken, and a finished fetch may have seen newer permissions.
	if len(s.polls) > 0 || s.access != q.Access {
		return
	}
	for _, v := range drained {
		v.src.quiet = s.has(v.src)
	}
	s.active = slices.DeleteFunc(s.active, func(src *source) bool { return src.quiet })
}

// isDrained reports whether the partition is loaded, is led by this broker, and has no committed
// record left to acquire.
func (p *partition) isDrained() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	leadership := p.replica.Leadership()
	l := p.replica.Log()
	if p.ctx.Err() != nil || p.window == nil || l == nil || !leadership.Leads ||
		leadership.Term != p.term || leadership.Epoch != p.leaderEpoch {
		return false
	}
	next, _ := p.window.Next()
	return next >= l.HighWatermark()
}
