// Package flight is the state machine of the records in flight of one share partition (KIP-932).
//
//	            acquire            accept
//	Available ----------> Acquired -------> Acknowledged
//	    ^                  |    |
//	    +------------------+    +---------> Archiving ----------------------> Archived
//	   release, lock expires     reject, or             is in the dead-letter
//	                             too many deliveries    queue, if there is one
//
// window.go has the state, acquire.go the first arrow, and acknowledge.go the others.
package flight

import (
	"iter"
	"math"
	"slices"
	"sort"

	"gregor/internal/coordinator/sharestate"
)

// Rules are the settings of a share group that a window follows.
type Rules struct {
	LockMs        int64 // share.record.lock.duration.ms
	MaxLocks      int64 // share.partition.max.record.locks: the width of the window
	MaxDeliveries int16 // share.delivery.count.limit
	Renew         bool  // share.renew.acknowledge.enable
	DeadLetters   bool  // the group has a dead-letter queue
}

// Window has the state of each record from start to end. Those before are done, and those after were never delivered.
type Window struct {
	Rules
	start, end int64
	spans      []span // without holes
	changed    bool   // since the last call of Changes
}

// span is a range of offsets in the same condition.
type span struct {
	first, last int64
	condition
}

type condition struct {
	state      int8
	deliveries int16
	unsaved    bool
	rejected   bool // why it is Archiving; not stored

	// The lock is not stored. A new leader delivers the records again.
	owner   string
	untilMs int64
}

func (c condition) isDone() bool {
	return c.state == sharestate.Acknowledged || c.state == sharestate.Archived
}

// New returns the window of a stored state.
func New(start int64, batches []sharestate.Batch) *Window {
	w := &Window{start: start, end: start}
	for _, b := range batches {
		for s := range w.within(b.First, b.Last) {
			if s.deliveries = b.Deliveries; b.State != sharestate.Acquired {
				s.state = b.State
			}
		}
	}
	w.tidy()
	return w
}

// within yields the spans from first to last. It widens the window and cuts spans so that they fit.
func (w *Window) within(first, last int64) iter.Seq[*span] {
	return func(yield func(*span) bool) {
		if first = max(first, w.start); last < first {
			return
		}
		if last >= w.end {
			w.spans, w.end = append(w.spans, span{first: w.end, last: last}), last+1
		}
		for i, end := w.cut(first), w.cut(last+1); i < end && yield(&w.spans[i]); i++ {
		}
	}
}

// find returns the index of the span with an offset, or the number of spans.
func (w *Window) find(offset int64) int {
	return sort.Search(len(w.spans), func(i int) bool { return w.spans[i].last >= offset })
}

// cut makes a span begin at an offset, and returns its index.
func (w *Window) cut(offset int64) int {
	i := w.find(offset)
	if i == len(w.spans) || w.spans[i].first == offset {
		return i
	}
	w.spans = slices.Insert(w.spans, i, w.spans[i])
	w.spans[i].last, w.spans[i+1].first = offset-1, offset
	return i + 1
}

// tidy moves the start over the records that are done, and joins equal neighbours.
func (w *Window) tidy() {
	kept := w.spans[:0]
	for _, s := range w.spans {
		switch n := len(kept); {
		case n == 0 && s.isDone():
			w.start = s.last + 1
		case n > 0 && kept[n-1].condition == s.condition:
			kept[n-1].last = s.last
		default:
			kept = append(kept, s)
		}
	}
	w.spans = kept
}

// set gives a span a state that must be stored.
func (w *Window) set(s *span, state int8) {
	s.condition, w.changed = condition{state: state, deliveries: s.deliveries, unsaved: true}, true
}

// Changed reports whether there is something to store.
func (w *Window) Changed() bool { return w.changed }

// Changes returns what has changed since the last call. The caller must store it, or drop the window.
func (w *Window) Changes() sharestate.State {
	w.tidy()
	out := sharestate.State{StartOffset: w.start}
	completed := int64(0)
	for i := range w.spans {
		s := &w.spans[i]
		if s.isDone() {
			completed += s.last - s.first + 1
		}
		if !s.unsaved {
			continue
		}
		b := sharestate.Batch{First: s.first, Last: s.last, State: s.state, Deliveries: s.deliveries}
		if s.state == sharestate.Acquired { // released, and acquired again before this call
			b.State, b.Deliveries = sharestate.Available, s.deliveries-1
		}
		out.Batches, s.unsaved = append(out.Batches, b), false
	}
	out.Completed, w.changed = int32(min(completed, math.MaxInt32)), false
	return out
}
