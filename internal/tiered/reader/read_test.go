package reader

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered/layout"
	"gregor/test/kit"
)

func TestEveryOffsetIsReadWithinTheLimits(t *testing.T) {
	withBothWriters(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		l.fill(2, 5, 100)
		l.elect(3)
		l.fill(1, 2*maxIndexEntries, 10)
		for _, offset := range rand.New(rand.NewPCG(1, 2)).Perm(int(l.end)) {
			q := l.query(int64(offset), 500)
			q.Limit = min(l.end, q.Offset/2*2+6)
			got, _, err := l.read(q)
			if next := l.expectNext(q.Offset, got); err != nil || next > q.Limit || len(slices.Concat(got...)) > q.MaxBytes {
				w.t.Fatalf("%+v returns %d batches up to offset %d, %v", q, len(got), next, err)
			}
		}

		for q, want := range map[log.RemoteRead]int{
			{Limit: 10, MaxBytes: 100}:                    0,
			{Limit: 10, AtLeastOne: true}:                 1,
			{Limit: 1, MaxBytes: 1000, AtLeastOne: true}:  0,
			{Limit: 20, MaxBytes: 9999, AtLeastOne: true}: 5,
		} {
			if got, _, err := l.read(q); len(got) != want || err != nil {
				w.t.Errorf("%+v returns %d batches, %v; want %d", q, len(got), err, want)
			}
		}
	})
}

func TestBatchesMayBeLargerThanChunksAndTheCache(t *testing.T) {
	for name, o := range map[string]layout.Options{
		"plain":        {},
		"small chunks": {Compress: true, ChunkSize: 100_000},
		"one chunk":    {Compress: true, ChunkSize: 1 << 30},
	} {
		t.Run(name, func(t *testing.T) {
			withBothWriters(t, setup{layout: o, reader: Options{CacheBytes: minCacheBytes}}, func(w *world) {
				l := w.newLog("t", 0)
				l.write(4, 90_000, 0)
				l.write(1, minCacheBytes+pageSize, 0)
				l.fill(2, 3, 200_000)
				l.mustConsume(0, 1<<20)
				l.mustConsume(9, 1)
			})
		})
	}
}

func TestOffsetsThatWereCompactedAwayArePassed(t *testing.T) {
	withBothWriters(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		for range 3 {
			l.end += 5
			l.write(1, 10, 0)
		}
		l.end += 5
		l.seal()
		l.expectNext(0, must(l.read(l.query(0, 1000))))
		l.expectNext(8, must(l.read(l.query(8, 1))))

		got := must(l.read(l.query(22, 1000)))
		if len(got) != 1 || got[0].NumRecords() != 0 || got[0].NextOffset() != l.end || got[0].CheckCRC() != nil {
			w.t.Errorf("after the last record the read returns %v, want an empty batch up to offset %d", got, l.end)
		}
	})
}

func must(batches []record.Batch, _ []logfile.AbortedTxn, err error) []record.Batch {
	if err != nil {
		panic(err)
	}
	return batches
}

func TestRecordsOfAnotherHistoryAreNeverServed(t *testing.T) {
	withBothWriters(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		l.write(1, 100, 7)
		l.write(4, 100, 0)
		l.endTransaction(7, false)
		l.seal()
		l.mustConsume(0, 1000)

		// The new leader has only the first two batches, and commits the transaction.
		l.truncate(4)
		l.elect(1)
		l.write(2, 50, 0)
		l.endTransaction(7, true)
		l.seal()
		l.mustConsume(0, 1000)
		l.expectCommitted(1)
	})
}

func TestAnAbortInAnotherHistoryIsForgotten(t *testing.T) {
	run(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		l.write(1, 10, 7)
		l.seal()
		l.endTransaction(7, false)
		l.seal()
		l.expectCommitted(1000)

		l.truncate(2)
		l.elect(1)
		l.endTransaction(7, true)
		l.seal()
		l.expectCommitted(1000)
	})
}

// expectCommitted reads with read_committed from every remote offset. Each read must list every
// aborted transaction whose records it returns, and no transaction that was not aborted.
func (l *testLog) expectCommitted(maxBytes int) {
	l.w.t.Helper()
	for offset := l.start; offset < l.localEnd; offset++ {
		q := l.query(offset, maxBytes)
		q.Committed = true
		batches, got, err := l.read(q)
		if err != nil {
			l.w.t.Fatal(err)
		}
		all, _ := log.AppendAborted(nil, l.aborted, offset, l.expectNext(offset, batches))
		for i, txn := range got {
			if !slices.Contains(all, txn) || slices.Index(got, txn) != i {
				l.w.t.Fatalf("offset %d: %+v is not aborted, or is listed twice", offset, txn)
			}
		}
		for _, txn := range all {
			hasRecords := slices.ContainsFunc(batches, func(b record.Batch) bool {
				return !b.IsControl() && b.ProducerID() == txn.ProducerID &&
					b.BaseOffset() >= txn.FirstOffset && b.BaseOffset() < txn.LastOffset
			})
			if hasRecords && !slices.Contains(got, txn) {
				l.w.t.Fatalf("offset %d: the aborted transactions %+v lack %+v", offset, got, txn)
			}
		}
	}
}

func TestAbortedTransactionsAreFoundWhereverTheyEnd(t *testing.T) {
	for seed := range kit.Size[uint64](12, 500) {
		// Some seeds use an index cache so small that it never holds the indexes of two segments at
		// once.
		run(t, setup{plugin: seed%2 == 0, reader: Options{IndexCacheBytes: int64(seed % 3)}}, func(w *world) {
			random := rand.New(rand.NewPCG(seed, 0))
			l := w.newLog("t", 0)
			var first int64
			for step := range 70 {
				producer := random.Int64N(4)
				if _, isOpen := l.open[producer]; isOpen && random.Int64N(producer*producer+1) == 0 {
					l.endTransaction(producer, random.IntN(3) == 0)
				} else {
					l.write(1, 10, producer)
				}
				if step < 55 && random.IntN(5) == 0 {
					// Different leaders roll their segments at different offsets, so remote
					// segments can overlap.
					next := l.localEnd
					l.copyRange([]int64{first, next}[random.IntN(2)], l.end)
					first = next
				}
			}
			for producer := range l.open {
				l.endTransaction(producer, false)
			}
			l.expectCommitted(1 + random.IntN(500))
		})
	}
}

func TestAMarkerThatLeavesTheDiskDuringAReadIsFound(t *testing.T) {
	run(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		l.write(1, 10, 7)
		l.seal()
		l.endTransaction(7, false)
		l.beforeAborted = func() { l.seal() }
		l.expectCommitted(1000)
	})
}

func TestUndecidedTransactionsAreNotServedBeforeASegmentThatIsMissing(t *testing.T) {
	run(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		l.write(1, 10, 7)
		l.seal()
		l.endTransaction(7, false)
		w.store.Remove(w.bucket.Keys(l.seal()).Indexes)
		q := l.query(0, 1000)
		l.expectNext(0, must(l.read(q)))
		q.Committed = true
		if got, _, err := l.read(q); !errors.Is(err, objstore.ErrNotFound) {
			w.t.Errorf("a read of committed records returns %d batches, %v", len(got), err)
		}
	})
}

func TestASearchByTimeFindsTheFirstRecord(t *testing.T) {
	withBothWriters(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		l.fill(2, 3, 10)
		l.elect(4)
		l.fill(1, 2*maxIndexEntries, 300)
		l.write(1, 10, 0)
		l.start = 3
		for _, offset := range []int64{0, 3, 4, 5, 6, 11, 12, 13, 14, 999, 1000, 1001, 1002, l.localEnd - 1, l.localEnd} {
			for _, timestamp := range []int64{timeOf(offset) - 9, timeOf(offset)} {
				want := [3]int64{max(offset, l.start), timeOf(max(offset, l.start)), 4 * min(offset/12, 1)}
				if offset >= l.localEnd {
					want = [3]int64{-1, -1, -1}
				}
				got, found, epoch, err := w.reader.OffsetForTimestamp(w.t.Context(), l, timestamp)
				if [3]int64{got, found, int64(epoch)} != want || err != nil {
					w.t.Errorf("time %d: offset %d, time %d, epoch %d, %v; want %v", timestamp, got, found, epoch, err, want)
				}
			}
		}
	})
}

func TestASearchByTimeDoesNotDownloadARunOfEqualTimestamps(t *testing.T) {
	run(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		const runBatches = 2 * maxIndexEntries
		for _, ts := range []int64{100, 200} {
			for range runBatches {
				b := record.NewBuilder(record.BuilderOptions{BaseOffset: l.end})
				b.Append(ts, nil, make([]byte, 8000))
				l.batches = append(l.batches, b.Build())
				l.end++
			}
		}
		s := l.seal()
		for _, ts := range []int64{150, 200} {
			if got, _, _, err := w.reader.OffsetForTimestamp(w.t.Context(), l, ts); got != runBatches || err != nil {
				w.t.Errorf("time %d is at offset %d, %v; want %d", ts, got, err, runBatches)
			}
		}
		if got := w.reader.Stats().DownloadedBytes; got > s.Size/4 {
			w.t.Errorf("the searches have downloaded %d of %d bytes", got, s.Size)
		}
	})
}

func TestAFollowerGetsTheStateAfterASegment(t *testing.T) {
	withBothWriters(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		l.write(1, 10, 0)
		l.elect(2)
		l.write(2, 10, 0)
		l.elect(3)
		s := l.seal()
		indexes := w.bucket.Keys(s).Indexes
		object, _ := w.store.Bytes(indexes)
		for at := range object {
			w.failOnce(indexes, storetest.Fault{Corrupt: true, CorruptAt: at})
			state, err := w.reader.StateAt(w.t.Context(), l, 3, 2)
			if err != nil || state.End != 6 || !slices.Equal(state.Epochs, l.epochs[:2]) ||
				!slices.Equal(state.Producers, emptySnapshot()) {
				w.t.Fatalf("with a wrong byte at %d the state is %+v, %v", at, state, err)
			}
		}
		if _, err := w.reader.StateAt(w.t.Context(), l, 3, 1); !errors.Is(err, ErrNoSegment) {
			w.t.Errorf("for an epoch that the segment lacks the error is %v", err)
		}
		if got := w.reader.Stats().Topics["t"]; got.StateRequests != int64(len(object)+1) || got.StateErrors != 1 {
			w.t.Errorf("the counters are %+v", got)
		}
	})
}

// The sizes are a fraction of the quota's window, nearly all of it, and several windows.
func TestTheQuotaLimitsAllReadsOfTheBroker(t *testing.T) {
	const limit = 10_000
	for _, readBytes := range []int{5000, 90_000, 300_000} {
		run(t, setup{reader: Options{MaxBytesPerSecond: func() int64 { return limit }}}, func(w *world) {
			begin := time.Now()
			for i := range int32(2) {
				l := w.newLog("t", i)
				l.fill(1, 2000, 1000)
				l.mustConsume(0, readBytes)
			}
			stats := w.reader.Stats()
			rate := float64(stats.Topics["t"].FetchBytes) / time.Since(begin).Seconds()
			if rate < 0.9*limit || rate > 1.1*limit || stats.ThrottleTimes.Total() == 0 {
				w.t.Errorf("reads of %d bytes got %.0f bytes a second, with %d waits; want %d",
					readBytes, rate, stats.ThrottleTimes.Total(), limit)
			}
		})
	}
}

func TestASearchThatMayNotWaitAsksOnlyTheCatalog(t *testing.T) {
	run(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		l.fill(2, 3, 10)
		ended, end := context.WithCancel(w.t.Context())
		end()
		if got, _, _, err := w.reader.OffsetForTimestamp(ended, l, timeOf(l.end)); got != -1 || err != nil {
			w.t.Errorf("a time after all remote records has offset %d, %v", got, err)
		}
		if got, _, _, err := w.reader.OffsetForTimestamp(ended, l, timeOf(l.end-1)); !errors.Is(err, context.Canceled) {
			w.t.Errorf("the time of a remote record has offset %d, %v", got, err)
		}
		time.Sleep(time.Minute)
		if requests := w.store.Count(storetest.OpGet); requests != 0 {
			w.t.Errorf("the store has got %d requests", requests)
		}
		w.expectProblems()
	})
}
