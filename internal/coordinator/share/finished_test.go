package share

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator/share/flight"
)

// A consumer acknowledges a range of its records, one of which was already accepted, rejected or
// expired. The acknowledgement must succeed for the others, wherever in the range that record is.
func TestOwnFinishedRecordFailsNoAcknowledgement(t *testing.T) {
	for name, finish := range map[string]func(*fixture, *consumer){
		"before the start": func(_ *fixture, a *consumer) { a.wantAnswer(flight.Accept, 0, 0, nil) },
		"in the middle":    func(_ *fixture, a *consumer) { a.wantAnswer(flight.Accept, 2, 2, nil) },
		"rejected":         func(_ *fixture, a *consumer) { a.wantAnswer(flight.Reject, 0, 1, nil) },
		"expired for the last time": func(f *fixture, a *consumer) {
			f.set(func(s *Settings) { s.MaxDeliveries = 1 })
			time.Sleep(lockTime / 2)
			a.wantAnswer(flight.Renew, 1, 3, nil)
			time.Sleep(lockTime / 2)
			f.wantStored("start 1")
		},
		"released and deleted": func(f *fixture, a *consumer) {
			a.wantAnswer(flight.Release, 0, 0, nil)
			f.deleteBefore(1)
			a.wantFetch("")
			f.wantStored("start 1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRecordsHeld(t, func(f *fixture, a *consumer) {
				finish(f, a)
				a.wantAnswer(flight.Accept, 0, 3, nil)
				f.wantStored("start 4")
				a.wantAnswer(flight.Accept, 0, 3, kerr.InvalidRecordState)
			})
		})
	}
}

// Consumer A releases a record, and consumer B acquires it. A then acknowledges a range that
// includes the record. That must fail while B holds it. Once B has accepted it, A's acknowledgement
// must succeed, unless the range has no other record.
func TestRecordThatAnotherHasFinishedIsIgnored(t *testing.T) {
	for name, c := range map[string]struct {
		offset int64
		kind   int8
	}{
		"accepted before the start": {0, flight.Accept},
		"accepted in the middle":    {2, flight.Accept},
		"rejected":                  {0, flight.Reject},
	} {
		t.Run(name, func(t *testing.T) {
			withRecordsHeld(t, func(f *fixture, a *consumer) {
				a.wantAnswer(flight.Release, c.offset, c.offset, nil)
				b := f.join("b")
				b.fetch(time.Second)
				a.wantAnswer(c.kind, 0, 3, kerr.InvalidRecordState)
				wantEqual(f, "the records that a refusal has left", len(b.fetch(time.Second)), 0)
				b.wantAnswer(flight.Accept, c.offset, c.offset, nil)
				a.wantAnswer(c.kind, c.offset, c.offset, kerr.InvalidRecordState)
				a.wantAnswer(flight.Renew, 0, 3, nil)
				a.wantAnswer(c.kind, 0, 3, nil)
				f.wantStored("start 4")
			})
		})
	}
}

// TestRecordFinishedUnderAnEarlierLeaderIsIgnored accepts some records, and accepts them again
// after a leader change. The acknowledgement must succeed, although the new leader does not know
// which consumer accepted them first.
func TestRecordFinishedUnderAnEarlierLeaderIsIgnored(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		a.wantAnswer(flight.Accept, 0, 0, nil)
		a.wantAnswer(flight.Accept, 2, 2, nil)
		f.failOver()
		a.wantFetch("1-1#1 3-3#1")
		a.wantAnswer(flight.Accept, 0, 3, nil)
		f.wantStored("start 4")
	})
}
