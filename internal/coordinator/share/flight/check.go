package flight

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator/sharestate"
)

// Refusal is an error code for a share consumer, with the message that Kafka sends.
type Refusal struct {
	Err  *kerr.Error
	Text string
}

func (r Refusal) Error() string { return r.Text }
func (r Refusal) Unwrap() error { return r.Err }

// Valid reports whether the acknowledgements are well formed. Their offset ranges must ascend
// without overlap, and each type t must satisfy Gap <= t <= highest.
func Valid(acks []Ack, highest int8) bool {
	previous := int64(-1)
	for _, a := range acks {
		n := int64(len(a.Types))
		if a.First <= previous || a.Last < a.First || n != 1 && n != a.Last-a.First+1 ||
			slices.Min(a.Types) < Gap || slices.Max(a.Types) > highest {
			return false
		}
		previous = a.Last
	}
	return true
}

var errNotAcquired = Refusal{kerr.InvalidRecordState, "The batch cannot be acknowledged. The batch is not in the acquired state."}

// check validates the acknowledgements that a share group member has sent. The member must hold the
// acquisition lock of every record, except for records whose delivery has already ended. It must
// hold the lock of at least one.
func (w *Window) check(owner string, acks []Ack) error {
	holdsAny := false
	for _, a := range acks {
		switch {
		case a.Last < w.start:
			continue
		case len(w.spans) == 0 && a.First < w.start:
			return errNotAcquired
		case len(w.spans) == 0:
			return Refusal{kerr.InvalidRecordState, "Batch record not found. The request batch offsets are not found in the cache."}
		case a.First >= w.end:
			return Refusal{kerr.InvalidRequest, "Batch record not found. The first offset in request is past acquired records."}
		case a.Last >= w.end:
			return Refusal{kerr.InvalidRequest, "Batch record not found. The last offset in request is past acquired records."}
		case !w.Renew && slices.Contains(a.Types, Renew):
			return Refusal{kerr.InvalidRecordState, "Renewing acquisition locks is not enabled for the group."}
		}
		for _, s := range w.overlapping(a.First, a.Last) {
			switch {
			case s.state == sharestate.Available:
				return errNotAcquired
			case s.state != sharestate.Acquired: // ignore records whose delivery has already ended
			case s.owner != owner:
				return Refusal{kerr.InvalidRecordState, "Member is not the owner of batch record"}
			default:
				holdsAny = true
			}
		}
	}
	if !holdsAny {
		return errNotAcquired
	}
	return nil
}
