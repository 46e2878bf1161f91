package share

import (
	"slices"
	"sync"
	"sync/atomic"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"
)

// A session may have thousands of partitions, of which few get records. So fetches leave out the quiet ones: those that have had nothing
// to acquire for some fetches. A quiet source watches its partition as a long poll does, and becomes active with the first wake.
//
// No wake is lost, because a source first watches, then becomes quiet, and then looks at the partition once more. That look sees each
// earlier change. Each later one that ends isDrained wakes the source: the replica does for new records and another role, the partition
// for released records and its own end. A quiet source delivers nothing, so each delivery follows a Check of the same fetch.

// quietAfter is the number of fetches without records after which a source may become quiet. It keeps busy ones from going back and forth.
const quietAfter = 3

// source is a partition of a session.
type source struct {
	ident.TopicIDPartition
	s       *Session
	checked atomic.Pointer[check]

	// Session.mu guards these.
	emptyFetches int
	quiet        bool

	mu        sync.Mutex
	watched   *partition // since it was first quiet
	forgotten bool
}

// check is the round in which a partition compares its state with the coordinator's, before it serves a new session. An administrator
// may have reset the group's offsets since the partition was loaded.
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

// activate gives a quiet source to the running fetches and to the next ones. Session.mu is held.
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

// watch lets a partition wake the source, in place of any earlier one.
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

// forget ends the watching for good.
func (src *source) forget() {
	src.mu.Lock()
	defer src.mu.Unlock()
	src.watched.unwatch(src)
	src.watched = nil
	src.forgotten = true
}

// skipQuietSources leaves the sources of a fetch that has ended out of the next ones, if they have had nothing for a while.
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

// countEmpty counts this fetch for its sources, and returns those that may become quiet.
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
	// Another fetch that runs would get a source twice when it wakes, and one that has run may have found other permissions.
	if len(s.polls) > 0 || s.access != q.Access {
		return
	}
	for _, v := range drained {
		v.src.quiet = s.has(v.src)
	}
	s.active = slices.DeleteFunc(s.active, func(src *source) bool { return src.quiet })
}

// isDrained reports whether the partition works, and all its committed records have been acquired.
func (p *partition) isDrained() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	leadership := p.replica.Leadership()
	l := p.replica.Log()
	if p.ctx.Err() != nil || p.window == nil || l == nil || !leadership.Leads || leadership.Term != p.term || leadership.Epoch != p.leaderEpoch {
		return false
	}
	next, _ := p.window.Next()
	return next >= l.HighWatermark()
}
