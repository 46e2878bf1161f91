package flight

import (
	"fmt"
	"slices"
	"testing"
)

// windowWithBatch returns a Window in which consumer "a" has tried to acquire one batch with the
// given number of records. It also returns the offset ranges that the consumer got.
func windowWithBatch(records int64) (*Window, []Range) {
	w := New(0, nil)
	w.Rules = Rules{LockMs: 1, MaxLocks: 2000, MaxDeliveries: 5}
	g := Grant{Owner: "a", Wanted: 1}
	w.Acquire(&g, 0, records-1)
	return w, g.Ranges
}

// A consumer acquires only part of a huge batch, so that the broker's memory stays bounded. The
// next acquisition must deliver the rest.
func TestBatchIsAcquiredUpToALimit(t *testing.T) {
	const records, limit = 150_000, 2000 + maxOverrun
	w, got := windowWithBatch(records)
	if want := []Range{{0, limit - 1, 1}}; !slices.Equal(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
	if err := w.Acknowledge("a", []Ack{{0, limit - 1, []int8{Accept}}}, 0); err != nil {
		t.Fatal(err)
	}
	g := Grant{Owner: "a", Wanted: 1}
	w.Acquire(&g, 0, records-1)
	if want := []Range{{limit, records - 1, 1}}; !slices.Equal(g.Ranges, want) {
		t.Errorf("then got %v, want %v", g.Ranges, want)
	}
}

// BenchmarkArchive measures archiving rejected records after they were written to the dead-letter
// topic. It sets up an expensive case: during the write, the window has merged the records' offset
// ranges with their neighbors, and many other ranges follow them.
func BenchmarkArchive(b *testing.B) {
	for _, records := range []int64{10_000, 100_000} {
		b.Run(fmt.Sprint(records), func(b *testing.B) {
			for b.Loop() {
				w, _ := windowWithBatch(records)
				w.DeadLetters = true
				w.Renew = true
				if err := w.Acknowledge("a", []Ack{{0, records - 1, slices.Repeat([]int8{Reject, Renew}, int(records/2))}}, 0); err != nil {
					b.Fatal(err)
				}
				w.Changes()
				var written []Range
				for _, d := range w.Dead() {
					written = append(written, d.Range)
				}
				if err := w.Acknowledge("a", []Ack{{0, records / 2, []int8{Reject}}}, 0); err != nil {
					b.Fatal(err)
				}
				w.Changes()
				w.compact()
				w.Archive(written)
			}
		})
	}
}

// BenchmarkMixedAcknowledgements releases and accepts alternating records, which splits a batch
// into many offset ranges. It handles the second half of the batch first. That is the expensive
// order, because the ranges of the first half must then be inserted before many others.
func BenchmarkMixedAcknowledgements(b *testing.B) {
	for _, records := range []int64{10_000, 100_000} {
		b.Run(fmt.Sprint(records), func(b *testing.B) {
			types := slices.Repeat([]int8{Release, Accept}, int(records/4))
			for b.Loop() {
				w, _ := windowWithBatch(records)
				for _, first := range []int64{records / 2, 0} {
					if err := w.Acknowledge("a", []Ack{{first, first + records/2 - 1, types}}, 0); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
	}
}
