// Package flight is the state machine for the in-flight records of one share partition (KIP-932).
//
//	            acquire            accept
//	Available ----------> Acquired -------> Acknowledged
//	    ^                  |    |
//	    +------------------+    +---------> Archiving ----------------------> Archived
//	   release, lock expires     reject, or             is in the dead-letter
//	                             too many deliveries    queue, if there is one
//
// A [Window] stores these states as spans of consecutive offsets. A record is done when it is
// Acknowledged or Archived, and the window's start moves past records that are done. An acquired
// record has exactly one owner.
//
// A Window does no I/O, reads no clock, and is not safe for concurrent use. The caller must store
// the result of [Window.Changes] before it confirms an acknowledgement. Apart from binary searches,
// each operation takes at most linear time in the number of spans and the size of its arguments.
package flight

import (
	"iter"
	"math"
	"slices"
	"sort"

	"gregor/internal/coordinator/sharestate"
)

// Rules are the share group's settings for locking and redelivering records.
type Rules struct {
	LockMs        int64 // share.record.lock.duration.ms
	MaxLocks      int64 // share.partition.max.record.locks: the most offsets in flight
	MaxDeliveries int16 // share.delivery.count.limit
	Renew         bool  // share.renew.acknowledge.enable
	DeadLetters   bool  // the group has a dead-letter queue
	// OmitsArchiving is set below share.version 2, at which the stored state has no Archiving. Such
	// records are stored as Available, so a new leader delivers them again, and no letter is lost.
	OmitsArchiving bool
}

// Window tracks the state of each record in the offset range [start, end). Earlier records are
// done, and later records were never delivered.
type Window struct {
	Rules
	start, end int64
	spans      []span // sorted; they cover [start, end) without holes
	changed    bool   // whether there are changes that Changes has not returned yet
}

// span is a range of consecutive offsets with the same delivery state, delivery count and lock.
type span struct {
	first, last int64
	condition
}

type condition struct {
	state      int8
	deliveries int16
	unsaved    bool
	// rejected is true if the records are in state Archiving because a consumer rejected them. It
	// is kept only in memory.
	rejected bool

	// owner and untilMs describe the lock of acquired records. Locks are not stored, so a new
	// leader delivers the records again.
	owner   string
	untilMs int64
}

func (c condition) isDone() bool {
	return c.state == sharestate.Acknowledged || c.state == sharestate.Archived
}

// New builds a window from the start offset and state batches that the share coordinator has
// stored.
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
	w.compact()
	return w
}

// within yields the spans that cover the offsets [first, last]. It splits any span that crosses a
// bound, and extends the window if last is beyond its end.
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

// overlapping returns the spans that overlap the offsets from first to last, without splitting
// them.
func (w *Window) overlapping(first, last int64) []span {
	to := sort.Search(len(w.spans), func(i int) bool { return w.spans[i].first > last })
	return w.spans[w.find(first):to]
}

// find returns the index of the span that contains offset, or len(w.spans) if offset is beyond the
// window.
func (w *Window) find(offset int64) int {
	return sort.Search(len(w.spans), func(i int) bool { return w.spans[i].last >= offset })
}

// cut splits the span that contains offset, so that a span begins at offset. It returns the index
// of that span.
func (w *Window) cut(offset int64) int {
	i := w.find(offset)
	if i == len(w.spans) || w.spans[i].first == offset {
		return i
	}
	w.spans = slices.Insert(w.spans, i, w.spans[i])
	w.spans[i].last, w.spans[i+1].first = offset-1, offset
	return i + 1
}

// cutAll is like cut, but takes several offsets in ascending order. It moves each span only once,
// whereas repeated calls of cut would take quadratic time.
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

// compact advances the start offset past the records that need no more deliveries. It also merges
// adjacent offset ranges with the same state, delivery count and lock.
func (w *Window) compact() {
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
	if cap(kept) > 1024+8*len(kept) { // free the memory after a large batch
		kept = append([]span(nil), kept...)
	}
	w.spans = kept
}

// set changes the state of a span, releases its lock, and marks it as unsaved.
func (w *Window) set(s *span, state int8) {
	s.condition = condition{state: state, deliveries: s.deliveries, unsaved: true}
	w.changed = true
}

// Changed reports whether the window has changes that Changes has not returned yet.
func (w *Window) Changed() bool { return w.changed }

// Changes returns the record states that have changed since the last call. It returns each change
// only once, so the caller must persist the result, or else discard the whole Window.
func (w *Window) Changes() sharestate.State {
	w.compact()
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
		// Locks are never stored. An acquired span is unsaved only because its records were
		// released and then acquired again. Store the state that they had in between.
		if s.state == sharestate.Acquired {
			b.State, b.Deliveries = sharestate.Available, s.deliveries-1
		}
		if s.state == sharestate.Archiving && w.OmitsArchiving {
			b.State = sharestate.Available
		}
		s.unsaved = false
		// merge spans that differ only in fields that are not stored
		if n := len(out.Batches); n > 0 && continues(out.Batches[n-1], b) {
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
