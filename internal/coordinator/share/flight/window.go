// Package flight is the state machine of the records in flight of one share partition (KIP-932).
//
//	            acquire            accept
//	Available ----------> Acquired -------> Acknowledged
//	    ^                  |    |
//	    +------------------+    +---------> Archiving ----------------------> Archived
//	   release, lock expires     reject, or             is in the dead-letter
//	                             too many deliveries    queue, if there is one
//
// window.go has the state, acquire.go the first arrow, and acknowledge.go the others. check.go decides which acknowledgements are taken.
// No operation takes more than linear time in the spans of the window and the size of its arguments, apart from binary searches.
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
			s.deliveries = b.Deliveries
			if b.State != sharestate.Acquired {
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
		first = max(first, w.start)
		if last < first {
			return
		}
		if last >= w.end {
			w.spans = append(w.spans, span{first: w.end, last: last})
			w.end = last + 1
		}
		from := w.cut(first)
		to := w.cut(last + 1)
		for i := from; i < to; i++ {
			if !yield(&w.spans[i]) {
				return
			}
		}
	}
}

// overlapping returns the spans that have offsets from first to last. It cuts none.
func (w *Window) overlapping(first, last int64) []span {
	to := sort.Search(len(w.spans), func(i int) bool { return w.spans[i].first > last })
	return w.spans[w.find(first):to]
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

// cutAll makes spans begin at ascending offsets. It moves each span once; a call of cut for each offset would move all later spans again.
func (w *Window) cutAll(offsets []int64) {
	if len(offsets) == 0 {
		return
	}
	from := w.find(offsets[0])
	to := min(w.find(offsets[len(offsets)-1])+1, len(w.spans))
	pieces := make([]span, 0, to-from+len(offsets))
	for _, s := range w.spans[from:to] {
		for ; len(offsets) > 0 && offsets[0] <= s.last; offsets = offsets[1:] {
			if offsets[0] > s.first {
				pieces = append(pieces, span{s.first, offsets[0] - 1, s.condition})
				s.first = offsets[0]
			}
		}
		pieces = append(pieces, s)
	}
	w.spans = slices.Replace(w.spans, from, to, pieces...)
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
	if cap(kept) > 1024+8*len(kept) { // a large batch is done
		kept = append([]span(nil), kept...)
	}
	w.spans = kept
}

// set gives a span a state that must be stored.
func (w *Window) set(s *span, state int8) {
	s.condition = condition{state: state, deliveries: s.deliveries, unsaved: true}
	w.changed = true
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
		s.unsaved = false
		if n := len(out.Batches); n > 0 && continues(out.Batches[n-1], b) { // they differ only in what is not stored
			out.Batches[n-1].Last = b.Last
		} else {
			out.Batches = append(out.Batches, b)
		}
	}
	out.Completed = int32(min(completed, math.MaxInt32))
	w.changed = false
	return out
}

func continues(a, b sharestate.Batch) bool {
	return a.Last+1 == b.First && a.State == b.State && a.Deliveries == b.Deliveries
}
