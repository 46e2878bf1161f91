package flight

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator/sharestate"
)

// The types of acknowledgements.
const (
	Gap int8 = iota // there is no record at the offset
	Accept
	Release
	Reject
	Renew // KIP-1222
)

// Ack acknowledges a range of records, with one type for all or one for each.
type Ack struct {
	First, Last int64
	Types       []int8
}

// Refusal is an error for the consumer, with Kafka's text.
type Refusal struct {
	Err  *kerr.Error
	Text string
}

func (r Refusal) Error() string { return r.Text }
func (r Refusal) Unwrap() error { return r.Err }

// Valid reports whether acknowledgements ascend and have known types, up to highest.
func Valid(acks []Ack, highest int8) bool {
	previous := int64(-1)
	for _, a := range acks {
		n := int64(len(a.Types))
		if a.First <= previous || a.Last < a.First || n != 1 && n != a.Last-a.First+1 || slices.Min(a.Types) < Gap || slices.Max(a.Types) > highest {
			return false
		}
		previous = a.Last
	}
	return true
}

// Acknowledge applies all of the valid acknowledgements, or none.
func (w *Window) Acknowledge(owner string, acks []Ack, nowMs int64) error {
	for _, a := range acks {
		if err := w.check(owner, a); err != nil {
			return err
		}
	}
	for _, a := range acks {
		if len(a.Types) == 1 {
			w.apply(a.First, a.Last, a.Types[0], nowMs)
			continue
		}
		for from, i := 0, 1; i <= len(a.Types); i++ {
			if i == len(a.Types) || a.Types[i] != a.Types[from] {
				w.apply(a.First+int64(from), a.First+int64(i-1), a.Types[from], nowMs)
				from = i
			}
		}
	}
	w.tidy()
	return nil
}

func (w *Window) check(owner string, a Ack) error {
	const notAcquired = "The batch cannot be acknowledged. The batch is not in the acquired state."
	switch {
	case a.First < w.start: // Kafka reports success here, also to a consumer that has lost the record to another
		return Refusal{kerr.InvalidRecordState, notAcquired}
	case len(w.spans) == 0:
		return Refusal{kerr.InvalidRecordState, "Batch record not found. The request batch offsets are not found in the cache."}
	case a.First >= w.end:
		return Refusal{kerr.InvalidRequest, "Batch record not found. The first offset in request is past acquired records."}
	case a.Last >= w.end:
		return Refusal{kerr.InvalidRequest, "Batch record not found. The last offset in request is past acquired records."}
	case !w.Renew && slices.Contains(a.Types, Renew):
		return Refusal{kerr.InvalidRecordState, "Renewing acquisition locks is not enabled for the group."}
	}
	for _, s := range w.spans[w.find(a.First) : w.find(a.Last)+1] {
		if s.state != sharestate.Acquired {
			return Refusal{kerr.InvalidRecordState, notAcquired}
		}
		if s.owner != owner {
			return Refusal{kerr.InvalidRecordState, "Member is not the owner of batch record"}
		}
	}
	return nil
}

func (w *Window) apply(first, last int64, kind int8, nowMs int64) {
	for s := range w.within(first, last) {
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
	Rejected bool // otherwise they were delivered too often
}

// Dead returns the records that Changes has reported as Archiving.
func (w *Window) Dead() (all []Dead) {
	for _, s := range w.spans {
		if s.state == sharestate.Archiving && !s.unsaved {
			all = append(all, Dead{Range{s.first, s.last, s.deliveries}, s.rejected || s.deliveries < w.MaxDeliveries})
		}
	}
	return all
}

// Archive ends records of Dead.
func (w *Window) Archive(first, last int64) {
	for s := range w.within(first, last) {
		w.set(s, sharestate.Archived)
	}
}
