package audit

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/logging"
	"gregor/internal/base/wake"
)

// lane is a part of a queue with a room of its own, so that events of one lane never take the place of another's.
type lane int

const (
	changes  lane = iota
	refusals      // denials, and changes that were refused
	logins
	failedLogins
	notes // events about the log itself; there are few, and they are always admitted
	lanes
)

var (
	laneBytes = [lanes]int{changes: 32 << 20, refusals: 4 << 20, logins: 4 << 20, failedLogins: 2 << 20}
	laneNames = [lanes]string{"changes", "refusals", "logins", "failed logins", "notes"}
)

// The reasons why events are dropped.
const (
	queueFull = "the queue was full"
	tooMany   = "too many in a minute"
	repeated  = "repeated"
	tooLarge  = "too large for the destination"
)

// maxDropCounts bounds the sources whose drops a queue counts by name until it can write them.
const maxDropCounts = 1000

// entry is an event in a queue. The event does not change, because two queues may have it.
type entry struct {
	event  *Event
	holder holder
	size   int
}

type holder struct {
	lane   lane
	source logging.Source
}

type dropKey struct {
	source       logging.Source
	kind, reason string
}

// queue has the events that one destination has not stored yet, in their order.
type queue struct {
	wake chan struct{} // has room for one signal: there is something to write

	mu       sync.Mutex
	entries  []entry
	used     [lanes]int     // bytes
	held     map[holder]int // bytes
	drops    map[dropKey]int
	removed  int64         // entries that have left the queue
	dropped  int64         // events that found no room in it, or in the destination
	progress chan struct{} // closed and replaced when entries leave
}

func newQueue() *queue {
	return &queue{wake: make(chan struct{}, 1), held: map[holder]int{}, drops: map[dropKey]int{}, progress: make(chan struct{})}
}

// add appends an entry, or counts it as dropped.
//
// A source may hold only as many bytes as its lane has left free. So one source that floods takes half of the lane, and n of them take
// n/(n+1). There is always room for a source that holds little, and no event has to be taken out again.
func (q *queue) add(e entry) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lane := e.holder.lane
	if lane != notes && q.held[e.holder]+e.size > laneBytes[lane]-q.used[lane] {
		q.dropped++
		q.countLocked(dropKey{e.holder.source, laneNames[lane], queueFull}, 1)
		return
	}
	q.appendLocked(e)
}

func (q *queue) appendLocked(e entry) {
	q.entries = append(q.entries, e)
	q.used[e.holder.lane] += e.size
	q.held[e.holder] += e.size
	wake.Up(q.wake)
}

// count notes dropped events for a later event of the type Dropped.
func (q *queue) count(key dropKey, times int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.countLocked(key, times)
}

func (q *queue) countLocked(key dropKey, times int) {
	if times == 0 {
		return
	}
	if q.drops[key] == 0 && len(q.drops) >= maxDropCounts {
		key.source = logging.Source{}
	}
	q.drops[key] += times
	wake.Up(q.wake)
}

// noteDropsLocked turns the counts of drops into events.
func (q *queue) noteDropsLocked(node int32) {
	for _, key := range slices.SortedFunc(maps.Keys(q.drops), compareDrops) {
		e := &Event{Time: Time{time.Now()}, Node: node, Type: Dropped, Kind: key.kind, Reason: key.reason, Times: q.drops[key]}
		e.Principal, e.Address = key.source.Principal, key.source.Address
		q.appendLocked(entry{e, holder{lane: notes}, e.clip()})
	}
	clear(q.drops)
}

func compareDrops(a, b dropKey) int {
	return cmp.Or(cmp.Compare(a.source.String(), b.source.String()), cmp.Compare(a.kind, b.kind), cmp.Compare(a.reason, b.reason))
}

// first returns the oldest entries, of about so many bytes, and leaves them in the queue.
func (q *queue) first(node int32, bytes int) []entry {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.used[notes] == 0 { // while earlier notes wait, the counts go on growing and take no more room
		q.noteDropsLocked(node)
	}
	n := 0
	for n < len(q.entries) && bytes > 0 {
		bytes -= q.entries[n].size
		n++
	}
	return slices.Clone(q.entries[:n])
}

// remove takes the oldest n entries out.
func (q *queue) remove(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, e := range q.entries[:n] {
		q.used[e.holder.lane] -= e.size
		q.held[e.holder] -= e.size
		if q.held[e.holder] == 0 {
			delete(q.held, e.holder)
		}
	}
	clear(q.entries[:n])
	q.entries = q.entries[n:]
	q.removed += int64(n)
	close(q.progress)
	q.progress = make(chan struct{})
}

// reject takes out the oldest entry, which the destination will never accept.
func (q *queue) reject(e entry) {
	q.mu.Lock()
	q.dropped++
	if e.holder.lane != notes { // a note about a note would be rejected too
		q.countLocked(dropKey{e.holder.source, laneNames[e.holder.lane], tooLarge}, 1)
	}
	q.mu.Unlock()
	q.remove(1)
}

// await returns when all that the queue has now, and the counts of its drops, have left it, or when done is closed.
func (q *queue) await(node int32, done <-chan struct{}) {
	q.mu.Lock()
	q.noteDropsLocked(node)
	q.mu.Unlock()
	goal, _ := q.totals()
	q.awaitRemoved(goal, done)
}

// awaitRemoved reports whether so many entries have left the queue before done was closed.
func (q *queue) awaitRemoved(goal int64, done <-chan struct{}) bool {
	for {
		q.mu.Lock()
		removed := q.removed
		progress := q.progress
		q.mu.Unlock()
		if removed >= goal {
			return true
		}
		select {
		case <-progress:
		case <-done:
			return false
		}
	}
}

// totals returns how many entries the queue has ever taken, and how many events it has dropped.
func (q *queue) totals() (taken, dropped int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.removed + int64(len(q.entries)), q.dropped
}

// oldest returns when the first entry was recorded, or the present time if there is none.
func (q *queue) oldest() time.Time {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.entries) == 0 {
		return time.Now()
	}
	return q.entries[0].event.Time.Time
}
