package reader

import (
	"sync/atomic"
	"testing"

	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

func TestStateSaysWhichLocalRecordsTheStoreLacks(t *testing.T) {
	run(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		l.write(4, 10, 0)
		expect := func(when string, want int64) {
			l.localEnd = 0
			state, err := w.reader.StateAt(w.t.Context(), l, 3, 0)
			if err != nil || state.LacksBelow != want {
				w.t.Errorf("%s the store lacks the record before %d, %v; want %d", when, state.LacksBelow, err, want)
			}
		}
		l.copyRange(2, 4)
		expect("without the last segment", 8)
		l.copyRange(4, 8)
		expect("without the first segment", 2)
		first := l.copyRange(0, 2)
		expect("with all segments", 0)
		w.record(catalog.UpdateSegment, first, tiered.DeleteStarted)
		expect("after retention", 0)
	})
}

func TestLostEndFindsTheLastCopyOfARangeThatTheStoreLacks(t *testing.T) {
	for _, plugin := range []bool{false, true} {
		run(t, setup{plugin: plugin}, func(w *world) {
			l := w.newLog("t", 0)
			l.write(8, 10, 0)
			for first := int64(0); first < 16; first += 2 {
				s := l.copyRange(first, first+2)
				if first < 4 {
					w.store.Remove(w.bucket.Keys(s).Log)
				}
			}
			for _, c := range []struct{ from, end, want int64 }{{0, 16, 4}, {0, 3, 3}, {4, 16, 0}, {3, 3, 0}} {
				got, err := w.reader.LostEnd(w.t.Context(), l.partition, catalog.Lineage{Epochs: l.Epochs(), Start: c.from, End: c.end})
				if err != nil || got != c.want {
					w.t.Errorf("%+v: got %d, %v", c, got, err)
				}
			}
			for from, isLost := range map[int64]bool{0: true, 3: true, 4: false} {
				if err := w.reader.CheckCopies(w.t.Context(), l.partition, from, 16); (err != nil) != isLost {
					w.t.Errorf("the check of the copies from offset %d on gives %v", from, err)
				}
			}
		})
	}
}

func TestTheCheckOfCopiesOutlastsThrottlingButNotAnOutage(t *testing.T) {
	run(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		l.write(1, 10, 0)
		l.copyRange(0, 2)
		var requests atomic.Int64
		w.store.SetFaults(func(storetest.Request) storetest.Fault {
			if requests.Add(1) < 30 {
				return storetest.Fault{Err: storetest.ErrThrottled}
			}
			return storetest.Fault{}
		})
		if err := w.reader.CheckCopies(w.t.Context(), l.partition, 0, 2); err != nil {
			w.t.Errorf("a store that throttles for a moment gives %v", err)
		}
		w.store.SetDown(storetest.ErrDown)
		if w.reader.CheckCopies(w.t.Context(), l.partition, 0, 2) == nil {
			w.t.Error("a store that is down passes the check")
		}
	})
}
