package share

import (
	"slices"
	"sync"
	"sync/atomic"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"
)

// A share session may have thousands of partitions, of which few receive records. So a partition
// that had nothing to acquire for several fetches is marked as quiet, and fetches skip it until it
// is woken. The session's entry for a partition is called a source.
//
// To lose no wake-up, a source becomes quiet in three steps:
//  1. It registers to be woken, as a long poll does.
//  2. It is marked as quiet.
//  3. It checks once more that there is nothing to acquire. This catches every earlier change.
//
// Every later change wakes the source. The replica wakes it for new records or a change of
// leadership. The share partition wakes it when records are released, or when the share partition
// is dropped.
//
// Skipping does not bypass permissions. A quiet source delivers nothing, and a fetch checks the
// permissions of each partition from which it delivers.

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

	mu sync.Mutex
	// watched is the share partition that wakes this entry when records may be available. It is nil
	// until the session first skips the partition as idle.
	watched   *partition
	forgotten bool
}

// A check records what a new share session is waiting for. Before the session is served, the share
// partition p must compare its state with the share coordinator's, because an administrator may
// have reset the group's offsets since p was loaded.
//
// The comparison runs in p's background loop. The session waits until iteration number check.round
// of that loop has finished.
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

// watch asks the share partition p to wake this session entry when records may be available. It
// cancels any such request to a previous share partition.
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

// forget permanently stops the wake-ups from the share partition. Later calls of src.watch do
// nothing.
func (src *source) forget() {
	src.mu.Lock()
	defer src.mu.Unlock()
	src.watched.unwatch(src)
	src.watched = nil
	src.forgotten = true
}

// skipQuietSources runs at the end of a fetch. It finds the session's partitions that have had no
// records for quietAfter fetches in a row, and makes later fetches skip them.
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

// countEmpty counts, for each partition of this fetch, how many fetches in a row have found no
// records in it. It returns the partitions whose count has reached quietAfter.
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
	// Do not mark partitions as idle if another fetch of the session overlaps with this one:
	//   - The other fetch may still be running, and may already have read a partition. If the
	//     partition went idle and was then woken, that fetch would read it twice.
	//   - The other fetch may have finished, and have seen newer permissions than this one.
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
