package reader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/storage/log"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// failOnce injects fault into the next request for the object with the given key.
func (w *world) failOnce(key string, fault storetest.Fault) {
	var done atomic.Bool
	w.store.SetFaults(func(r storetest.Request) storetest.Fault {
		if r.Key == key && !done.Swap(true) {
			return fault
		}
		return storetest.Fault{}
	})
}

func TestAReadNeverWaitsAndItsDownloadOutlastsIt(t *testing.T) {
	run(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		l.fill(1, 10, 100)
		w.store.SetLatency(10 * time.Second)
		begin := time.Now()
		got, err := w.reader.Read(l, l.query(6, 1000))
		if got.Pending == nil || err != nil || time.Since(begin) > 0 {
			w.t.Fatalf("the first read returns %+v, %v after %v", got, err, time.Since(begin))
		}
		if stop := got.Pending.Notify(func() { w.t.Error("a stopped wait was notified") }); !stop() {
			w.t.Error("the wait could not be stopped")
		}

		time.Sleep(31 * time.Second)
		w.store.SetDown(storetest.ErrDown)
		got, _ = w.reader.Read(l, l.query(6, 1000))
		l.expectNext(6, l.batchesOf(got.Slice))
	})
}

func TestCloseDoesNotWaitForAStoreThatHangs(t *testing.T) {
	run(t, setup{}, func(w *world) {
		var logs []*testLog
		for i := range int32(50) {
			logs = append(logs, w.newLog("t", i))
			logs[i].fill(1, 1, 10)
		}
		w.store.SetFaults(func(storetest.Request) storetest.Fault { return storetest.Fault{Hang: true} })
		failed := make(chan error, 3*len(logs))
		for _, l := range logs {
			go func() {
				_, _, err := l.read(l.query(0, 1000))
				failed <- err
			}()
			go func() {
				_, _, _, err := w.reader.OffsetForTimestamp(context.Background(), l, 0)
				failed <- err
			}()
			go func() {
				_, err := w.reader.StateAt(context.Background(), l, 0, 0)
				failed <- err
			}()
		}
		synctest.Wait()
		begin := time.Now()
		w.reader.Close()
		for range cap(failed) {
			if err := <-failed; err == nil || time.Since(begin) > time.Millisecond {
				w.t.Fatalf("a call has returned %v after %v", err, time.Since(begin))
			}
		}
		w.expectProblems()
	})
}

func TestAFaultOfOneRequestIsNotSeenByConsumers(t *testing.T) {
	withBothWriters(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		s := l.fill(1, 4, 200_000)[0]
		for _, key := range w.bucket.Keys(s).All() {
			for _, fault := range []storetest.Fault{{Cut: true}, {Hang: true}, {Err: storetest.ErrDown}} {
				w.failOnce(key, fault)
				l.mustConsume(0, 1<<20)
				w.forget()
			}
		}
	})
}

// transactional returns a log with one small segment that has every kind of index.
func (w *world) transactional() (*testLog, tiered.Segment) {
	l := w.newLog("t", 0)
	l.write(1, 2, 7)
	l.elect(1)
	l.write(2, 2, 0)
	l.endTransaction(7, false)
	return l, l.seal()
}

func TestAByteCorruptedInTransitIsFetchedAgain(t *testing.T) {
	withBothWriters(t, setup{}, func(w *world) {
		l, s := w.transactional()
		for _, key := range w.bucket.Keys(s).All() {
			object, _ := w.store.Bytes(key)
			for at := range object {
				w.failOnce(key, storetest.Fault{Corrupt: true, CorruptAt: at})
				l.expectCommitted(1000)
				w.forget()
			}
		}
	})
}

func TestAWrongStoredBitIsNeverServed(t *testing.T) {
	run(t, setup{plugin: true}, func(w *world) {
		l, s := w.transactional()
		keys := w.bucket.Keys(s)
		for _, key := range []string{keys.Log, keys.Indexes} {
			good, _ := w.store.Bytes(key)
			for i := range 2 * len(good) {
				bad := slices.Clone(good)
				bad[i/2] ^= 1 << (i % 2)
				w.store.SetBytes(key, bad)
				// l.consume also checks any records that it gets against the original log.
				_, err := l.consume(0, 1000)
				if key == keys.Log && !errors.Is(err, layout.ErrCorrupt) {
					w.t.Fatalf("with a wrong bit in byte %d of the records, reading ends with %v", i/2, err)
				}
				w.forget()
				_, _ = l.consume(int64(3+i%4), 1)
				if got, _, _, err := w.reader.OffsetForTimestamp(w.t.Context(), l, timeOf(4)); err == nil && got != 4 {
					w.t.Fatalf("with a wrong bit in byte %d of %s, a search by time finds offset %d", i/2, key, got)
				}
				w.forget()
			}
			w.store.SetBytes(key, good)
		}
	})
}

func TestDamageIsReportedWithTheOffsetAfterIt(t *testing.T) {
	withBothWriters(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		key := w.bucket.Keys(l.fill(1, 100, 10_000)[0]).Log
		good, _ := w.store.Bytes(key)
		bad := slices.Clone(good)
		bad[pageSize+20_000]++
		w.store.SetBytes(key, bad)

		stop, err := l.consume(0, 1<<20)
		if !errors.Is(err, layout.ErrCorrupt) || stop < 50 {
			w.t.Fatalf("reading stops at offset %d with %v", stop, err)
		}
		w.expectProblems(health.RemoteRecordsUnreadable)
		l.mustConsume(w.remedy(err), 1<<20)
		w.expectProblems(health.RemoteRecordsUnreadable)

		w.store.SetBytes(key, good)
		time.Sleep(maxBackoff)
		l.mustConsume(stop, 1<<20)
		w.expectProblems()
	})
}

func TestRecordsAreReadWithoutADamagedOffsetIndex(t *testing.T) {
	withBothWriters(t, setup{}, func(w *world) {
		l, s := w.transactional()
		key := w.bucket.Keys(s).Indexes
		indexes, _ := w.store.Bytes(key)
		indexes[0] = 0xff
		w.store.SetBytes(key, indexes)
		l.expectCommitted(1)
	})
}

func TestAWrongIndexNeverMakesAReadSkipRecords(t *testing.T) {
	run(t, setup{plugin: true}, func(w *world) {
		l := w.newLog("t", 0)
		l.write(6, 10, 0)
		s, c, records := l.describe(0, l.end)
		// Corrupt the offset index: its only entry maps offset 3 to the position of the fifth
		// batch.
		c.Indexes.Offsets = slices.Concat(c.Indexes.Offsets[:4], c.Indexes.Offsets[28:32])
		l.store(s, c, records)
		if got, _, err := l.read(l.query(4, 1000)); !errors.Is(err, layout.ErrCorrupt) {
			w.t.Errorf("the read returns %d batches, %v", len(got), err)
		}
	})
}

func (w *world) remedy(err error) (offset int64) {
	_, advice, _ := strings.Cut(err.Error(), "; reading can go on at offset ")
	if _, scanErr := fmt.Sscan(advice, &offset); scanErr != nil {
		w.t.Fatalf("%q does not say where reading can go on", err)
	}
	return offset
}

func TestMissingRecordsAreNeverSkipped(t *testing.T) {
	for name, lose := range map[string]func(w *world, s tiered.Segment){
		"records":  func(w *world, s tiered.Segment) { w.store.Remove(w.bucket.Keys(s).Log) },
		"indexes":  func(w *world, s tiered.Segment) { w.store.Remove(w.bucket.Keys(s).Indexes) },
		"manifest": func(w *world, s tiered.Segment) { w.store.Remove(w.bucket.Keys(s).Manifest) },
		"segment":  func(w *world, s tiered.Segment) { w.record(catalog.UpdateSegment, s, tiered.DeleteStarted) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, setup{}, func(w *world) {
				l := w.newLog("t", 0)
				lost := l.fill(3, 2, 10)[1]
				lose(w, lost)
				stop, err := l.consume(0, 1000)
				if stop != lost.First || !isUnreadable(err) || errors.Is(err, log.ErrOffsetOutOfRange) {
					w.t.Fatalf("reading stops at offset %d with %v", stop, err)
				}
				if got := w.remedy(err); got != lost.Last+1 {
					w.t.Errorf("the error says that reading can go on at offset %d, want %d", got, lost.Last+1)
				}
				if got, _, _, err := w.reader.OffsetForTimestamp(w.t.Context(), l, timeOf(lost.First)); err == nil {
					w.t.Errorf("a search for a lost record finds offset %d", got)
				}
				w.expectProblems(health.RemoteRecordsUnreadable)

				l.start = lost.Last + 1
				w.expectProblems()
				l.mustConsume(l.start, 1000)
			})
		})
	}
}

func TestAStoreThatIsDownIsAskedRarelyAndReadAgainSoon(t *testing.T) {
	run(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		l.fill(1, 2, 10)
		w.store.SetDown(storetest.ErrDown)
		begin := time.Now()
		for time.Since(begin) < time.Hour {
			if _, err := l.consume(0, 1000); !errors.Is(err, storetest.ErrDown) {
				w.t.Fatalf("reading ends with %v", err)
			}
			time.Sleep(500 * time.Millisecond)
		}
		if got := w.store.Count(storetest.OpGet); got > 3600 {
			w.t.Errorf("%d requests were made in an hour", got)
		}
		w.expectProblems(health.RemoteReadFailed)
		if age := time.Since(w.board.Problems()[0].Since); age < 59*time.Minute {
			w.t.Errorf("the problem is %v old", age)
		}

		w.store.SetDown(nil)
		time.Sleep(maxBackoff)
		l.mustConsume(0, 1000)
		w.expectProblems()
	})
}
