package reader

import (
	"slices"
	"testing"
	"time"

	"gregor/internal/tiered"
)

// copyAgain uploads the records of a segment once more, and does not record that copy as finished.
func (l *testLog) copyAgain(s tiered.Segment) tiered.Segment {
	return l.upload(l.describe(s.First, s.Last+1))
}

func TestAWholeUnfinishedCopyIsServedInThePlaceOfALostOne(t *testing.T) {
	for _, losesManifest := range []bool{false, true} {
		run(t, setup{}, func(w *world) {
			l := w.newLog("t", 0)
			l.write(2, 100, 7)
			first := l.seal()
			l.endTransaction(7, false)
			for _, lost := range append(l.fill(1, 2, 10), first) {
				l.copyAgain(lost)
				w.store.Remove(w.bucket.Keys(lost).Log)
				if losesManifest {
					w.store.Remove(w.bucket.Keys(lost).Manifest)
				}
			}
			l.mustConsume(0, 1000)
			l.expectCommitted(1)
			if got, _, _, err := w.reader.OffsetForTimestamp(w.t.Context(), l, timeOf(2)); got != 2 || err != nil {
				w.t.Errorf("a search for the time of offset 2 finds %d, with the error %v", got, err)
			}
		})
	}
}

func TestAReadFailsIfASlowStoreHasLostAllCopies(t *testing.T) {
	for isDamage, limit := range map[bool]time.Duration{false: time.Minute, true: attempts * time.Minute} {
		run(t, setup{}, func(w *world) {
			l := w.newLog("t", 0)
			lost := l.fill(1, 2, 100)[0]
			for _, s := range []tiered.Segment{lost, l.copyAgain(lost), l.copyAgain(lost)} {
				if isDamage {
					w.damageFirstBatch(s)
				} else {
					w.store.Remove(w.bucket.Keys(s).Manifest)
				}
			}
			w.store.SetLatency(2 * maxBackoff)
			for began := time.Now(); time.Since(began) < limit; time.Sleep(minBackoff / 2) {
				if _, err := w.reader.Read(l, l.query(0, 1000)); isUnreadable(err) {
					return
				}
			}
			w.t.Errorf("no read has said within %v that the records are lost", limit)
		})
	}
}

func TestAReplicaContinuesAfterAnotherCopyOnlyIfThatLeavesNoGap(t *testing.T) {
	run(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		lost := l.fill(1, 2, 100)[0]
		w.store.Remove(w.bucket.Keys(lost).Manifest)
		l.write(2, 100, 0)
		longer := l.upload(l.describe(0, l.end))
		if state, err := w.reader.StateAt(w.t.Context(), l, lost.Last, 0); !isUnreadable(err) {
			w.t.Errorf("the state ends at %d, with the error %v, although the last records have no finished copy", state.End, err)
		}
		l.seal()
		if state, err := w.reader.StateAt(w.t.Context(), l, lost.Last, 0); err != nil || state.End != l.end {
			w.t.Errorf("the state ends at %d, with the error %v, want %d", state.End, err, l.end)
		}
		w.store.Remove(w.bucket.Keys(longer).Log)
		if _, err := w.reader.StateAt(w.t.Context(), l, lost.Last, 0); !isUnreadable(err) {
			w.t.Errorf("a copy without records gives a state, with the error %v", err)
		}
	})
}

func (w *world) damageFirstBatch(s tiered.Segment) {
	key := w.bucket.Keys(s).Log
	records, _ := w.store.Bytes(key)
	records = slices.Clone(records)
	records[100]++
	w.store.SetBytes(key, records)
}

func TestAnotherCopyIsServedAfterItsDamage(t *testing.T) {
	run(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		lost := l.fill(1, 300, 10_000)[0]
		w.damageFirstBatch(l.copyAgain(lost))
		w.store.Remove(w.bucket.Keys(lost).Manifest)
		w.store.SetLatency(20 * time.Millisecond)
		if _, err := l.consume(0, 1<<20); !isUnreadable(err) {
			w.t.Fatalf("reading the damaged batch gives the error %v", err)
		}
		l.mustConsume(200, 1<<20)
	})
}
