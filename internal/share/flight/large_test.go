package flight

import (
	"fmt"
	"slices"
	"testing"
)

// windowWithBatch returns a window in which the consumer a has asked for a batch of so many records.
func windowWithBatch(records int64) (*Window, []Range) {
	w := New(0, nil)
	w.Rules = Rules{LockMs: 1, MaxLocks: 2000, MaxDeliveries: 5}
	g := Grant{Owner: "a", Wanted: 1}
	w.Acquire(&g, 0, records-1)
	return w, g.Ranges
}

// TestBatchIsAcquiredUpToALimit checks that a batch of any size takes bounded memory, and that its rest is delivered later.
func TestBatchIsAcquiredUpToALimit(t *testing.T) {
	const records, limit = 150_000, 2000 + maxOverrun
	w, got := windowWithBatch(records)
	if want := []Range{{0, limit - 1, 1}}; !slices.Equal(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
	if _, err := w.Acknowledge("a", []Ack{{0, limit - 1, []int8{Accept}}}, 0); err != nil {
		t.Fatal(err)
	}
	g := Grant{Owner: "a", Wanted: 1}
	w.Acquire(&g, 0, records-1)
	if want := []Range{{limit, records - 1, 1}}; !slices.Equal(g.Ranges, want) {
		t.Errorf("then got %v, want %v", g.Ranges, want)
	}
}

// TestHistoryIsBounded checks that the window forgets who had old records, and then confirms no acceptance of them.
func TestHistoryIsBounded(t *testing.T) {
	const records = 10 * historyLength
	w, _ := windowWithBatch(0)
	for offset := range int64(records) {
		owner := fmt.Sprint(offset % 2)
		w.Acquire(&Grant{Owner: owner, Wanted: 1}, offset, offset)
		if _, err := w.Acknowledge(owner, []Ack{{offset, offset, []int8{Accept}}}, 0); err != nil {
			t.Fatal(err)
		}
	}
	if len(w.history) > 2*historyLength {
		t.Errorf("the history has %d entries, want at most %d", len(w.history), 2*historyLength)
	}
	next := int64(records)
	for old, want := range map[int64]error{0: errFinishedByAnother, records - historyLength: nil} {
		w.Acquire(&Grant{Owner: "0", Wanted: 1}, next, next)
		applied, err := w.Acknowledge("0", []Ack{{old, old, []int8{Accept}}, {next, next, []int8{Accept}}}, 0)
		if !applied || err != want {
			t.Errorf("with offset %d: got applied %t and the error %v, want it applied with the error %v", old, applied, err, want)
		}
		next++
	}
}

// BenchmarkMixedAcknowledgements acknowledges the second half of a batch first, so that each cut in the first half has many spans behind it.
func BenchmarkMixedAcknowledgements(b *testing.B) {
	for _, records := range []int64{10_000, 100_000} {
		b.Run(fmt.Sprint(records), func(b *testing.B) {
			types := slices.Repeat([]int8{Release, Accept}, int(records/4))
			for b.Loop() {
				w, _ := windowWithBatch(records)
				for _, first := range []int64{records / 2, 0} {
					if _, err := w.Acknowledge("a", []Ack{{first, first + records/2 - 1, types}}, 0); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
	}
}
