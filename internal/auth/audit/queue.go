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

// lane is a category of events that has its own byte limit in a queue, so that one category cannot
// displace another.
type lane int

const (
	changes  lane = iota
	refusals      // denials, and changes that were refused
	logins
	failedLogins
	notes // rare events about the audit log itself, which have no byte limit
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

// maxDropCounts limits the number of counters in queue.drops. Once it is reached, dropped events
// are counted without the principal or address that caused them.
const maxDropCounts = 1000

// entry is a queued event. The event must not be modified, because two queues may share it.
type entry struct {
	event   *Event
	account account
	size    int
}

// account identifies the share of a queue that an event is charged to: the event's category (lane),
// and the principal or address that caused it (source).
type account struct {
	lane   lane
	source logging.Source
}

type dropKey struct {
	source       logging.Source
	kind, reason string
}

// queue holds, in order, the events that one destination has not stored yet.
type queue struct {
	wake chan struct{} // wakes the writer goroutine

	mu       sync.Mutex
	entries  []entry
	used     [lanes]int      // queued bytes of each category of events
	held     map[account]int // queued bytes by event category and principal or address
	drops    map[dropKey]int
	removed  int64         // total number of entries that have left the queue
	dropped  int64         // total number of events that did not fit into the queue or the destination
	progress chan struct{} // closed and replaced when entries leave
}

func newQueue() *queue {
	return &queue{wake: make(chan struct{}, 1), held: map[account]int{}, drops: map[dropKey]int{}, progress: make(chan struct{})}
}

// add appends an entry, or counts it as dropped if there is no room.
func (q *queue) add(e entry) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lane := e.account.lane
	// Each category of events (lane) has a byte limit. Within it, one principal or address may
	// occupy only as many bytes as are still free. So one flooding client gets half of the limit,
	// and n flooding clients together get n/(n+1) of it. That leaves room for quiet clients, and no
	// queued event ever has to be evicted.
	if lane != notes && q.held[e.account]+e.size > laneBytes[lane]-q.used[lane] {
		q.dropped++
		q.countLocked(dropKey{e.account.source, laneNames[lane], queueFull}, 1)
		return
	}
	q.appendLocked(e)
}

func (q *queue) appendLocked(e entry) {
	q.entries = append(q.entries, e)
	q.used[e.account.lane] += e.size
	q.held[e.account] += e.size
	wake.Up(q.wake)
}

// count adds to the number of dropped events. An event of type Dropped later writes that number to
// the audit log.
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

// noteDropsLocked makes lost events visible in the audit log. For each counter in q.drops, it
// queues an event of type Dropped that carries the count. Then it clears the counters.
func (q *queue) noteDropsLocked(node int32) {
	for _, key := range slices.SortedFunc(maps.Keys(q.drops), compareDrops) {
		e := &Event{Time: Time{time.Now()}, Node: node, Type: Dropped, Kind: key.kind, Reason: key.reason, Times: q.drops[key]}
		e.Principal, e.Address = key.source.Principal, key.source.Address
		q.appendLocked(entry{e, account{lane: notes}, e.clip()})
	}
	clear(q.drops)
}

func compareDrops(a, b dropKey) int {
	return cmp.Or(cmp.Compare(a.source.String(), b.source.String()), cmp.Compare(a.kind, b.kind), cmp.Compare(a.reason, b.reason))
}

// peek returns the oldest entries, up to about the given total size, without removing them.
func (q *queue) peek(node int32, bytes int) []entry {
	q.mu.Lock()
	defer q.mu.Unlock()
	// Add the notices that say how many events were dropped, but only if no earlier notice is still
	// queued. Notices are exempt from the queue's size limit. Without this condition, they would
	// pile up while the audit log cannot be written.
	if q.used[notes] == 0 {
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
		q.used[e.account.lane] -= e.size
		q.held[e.account] -= e.size
		if q.held[e.account] == 0 {
			delete(q.held, e.account)
		}
	}
	clear(q.entries[:n])
	q.entries = q.entries[n:]
	q.removed += int64(n)
	close(q.progress)
	q.progress = make(chan struct{})
}

// reject drops the oldest entry, e, because it is too large for the audit log's destination.
func (q *queue) reject(e entry) {
	q.mu.Lock()
	q.dropped++
	// countLocked leads to an "events were dropped" notice in the audit log. Skip it if the
	// rejected event is itself a notice. Otherwise each rejected notice would cause another.
	if e.account.lane != notes {
		q.countLocked(dropKey{e.account.source, laneNames[e.account.lane], tooLarge}, 1)
	}
	q.mu.Unlock()
	q.remove(1)
}

// await waits until all entries queued so far have left the queue, or until the done channel is
// closed. If audit events were dropped, it first queues notices that say how many.
func (q *queue) await(node int32, done <-chan struct{}) {
	q.mu.Lock()
	q.noteDropsLocked(node)
	q.mu.Unlock()
	goal, _ := q.totals()
	q.awaitRemoved(goal, done)
}

// awaitRemoved waits until the total number of entries that have left the queue reaches goal. It
// returns false if the done channel is closed first.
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

// totals returns how many entries the queue has accepted in total, and how many events it has
// dropped.
func (q *queue) totals() (taken, dropped int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.removed + int64(len(q.entries)), q.dropped
}

// oldest returns the time of the oldest queued event, or the current time if the queue is empty.
func (q *queue) oldest() time.Time {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.entries) == 0 {
		return time.Now()
	}
	return q.entries[0].event.Time.Time
}
