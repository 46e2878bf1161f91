package flight

import (
	"iter"

	"gregor/internal/coordinator/sharestate"
)

// The types of acknowledgements.
const (
	Gap int8 = iota // there is no record at the offset
	Accept
	Release
	Reject
	Renew // extends the lock (KIP-1222)
)

// Ack acknowledges a range of records. Types contains either one type for the whole range, or one
// type for each offset.
type Ack struct {
	First, Last int64
	Types       []int8
}

// Acknowledge applies acks to the records that the consumer named owner has acquired. The caller
// must have checked the acks with Valid. If Acknowledge returns an error, it has changed nothing.
//
// An ack for a record that is already finished is ignored, even if another consumer finished it.
// The response has one error code for the whole partition, so an error would fail the valid acks
// too.
func (w *Window) Acknowledge(owner string, acks []Ack, nowMs int64) error {
	if err := w.check(owner, acks); err != nil {
		return err
	}
	var runs []run
	var bounds []int64
	for r := range runsOf(acks) {
		if r.last >= w.start {
			runs = append(runs, r)
			bounds = append(bounds, r.first, r.last+1)
		}
	}
	w.cutAll(bounds)
	for _, r := range runs {
		for s := range w.within(r.first, r.last) {
			if s.state == sharestate.Acquired {
				w.apply(s, r.kind, nowMs)
			}
		}
	}
	w.compact()
	return nil
}

// run is a range of records with the same type of acknowledgement.
type run struct {
	first, last int64
	kind        int8
}

// runsOf splits acknowledgements where their type changes.
func runsOf(acks []Ack) iter.Seq[run] {
	return func(yield func(run) bool) {
		for _, a := range acks {
			r := run{first: a.First, kind: a.Types[0]}
			for i, kind := range a.Types {
				if kind == r.kind {
					continue
				}
				r.last = a.First + int64(i) - 1
				if !yield(r) {
					return
				}
				r = run{first: r.last + 1, kind: kind}
			}
			r.last = a.Last
			if !yield(r) {
				return
			}
		}
	}
}

func (w *Window) apply(s *span, kind int8, nowMs int64) {
	switch kind {
	case Gap:
		w.set(s, sharestate.Archived)
	case Accept:
		w.set(s, sharestate.Acknowledged)
	case Release:
		w.release(s)
	case Reject:
		w.giveUp(s)
		s.rejected = s.state == sharestate.Archiving
	case Renew:
		s.untilMs = nowMs + w.LockMs
	}
}

func (w *Window) release(s *span) {
	if s.deliveries < w.MaxDeliveries {
		w.set(s, sharestate.Available)
	} else {
		w.giveUp(s)
	}
}

func (w *Window) giveUp(s *span) {
	if w.DeadLetters {
		w.set(s, sharestate.Archiving)
	} else {
		w.set(s, sharestate.Archived)
	}
}

// ReleaseAll releases the records of a consumer that has gone. It reports whether it had any.
func (w *Window) ReleaseAll(owner string) bool {
	return w.releaseIf(func(s *span) bool { return s.owner == owner })
}

// Expire releases the records whose lock has expired. It reports whether there were any.
func (w *Window) Expire(nowMs int64) bool {
	return w.releaseIf(func(s *span) bool { return s.untilMs <= nowMs })
}

func (w *Window) releaseIf(f func(*span) bool) (released bool) {
	for i := range w.spans {
		if s := &w.spans[i]; s.state == sharestate.Acquired && f(s) {
			w.release(s)
			released = true
		}
	}
	return released
}

// Deadline returns when the next lock expires. ok is false if no record is locked.
func (w *Window) Deadline() (atMs int64, ok bool) {
	for i := range w.spans {
		if s := &w.spans[i]; s.state == sharestate.Acquired && (!ok || s.untilMs < atMs) {
			atMs, ok = s.untilMs, true
		}
	}
	return atMs, ok
}

// Dead is a range of records for the dead-letter queue.
type Dead struct {
	Range
	Rejected bool // true if a consumer rejected the records, false if they were delivered too often
}

// Dead returns the records that must be sent to the dead-letter queue, which are those in state
// Archiving. It omits records whose change to that state the caller has not yet collected with
// [Window.Changes].
func (w *Window) Dead() (all []Dead) {
	for _, s := range w.spans {
		if s.state == sharestate.Archiving && !s.unsaved {
			all = append(all, Dead{Range{s.first, s.last, s.deliveries}, s.rejected || s.deliveries < w.MaxDeliveries})
		}
	}
	return all
}

// Archive changes the state of records from Archiving to Archived. The ranges must come from
// [Window.Dead], and be in ascending order.
func (w *Window) Archive(ranges []Range) {
	bounds := make([]int64, 0, 2*len(ranges))
	for _, r := range ranges {
		bounds = append(bounds, r.First, r.Last+1)
	}
	// Adjacent records in the same state are stored as one span, which may extend beyond a
	// requested range. Split the spans at the bounds of the ranges, so that only the requested
	// records are archived.
	w.cutAll(bounds)
	for _, r := range ranges {
		for s := range w.within(r.First, r.Last) {
			if s.state == sharestate.Archiving {
				w.set(s, sharestate.Archived)
			}
		}
	}
}
