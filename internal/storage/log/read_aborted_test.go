package log

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

// txnLog is a log with transactions, on a disk that counts the accesses to each kind of file.
type txnLog struct {
	*fixture
	l      *Log
	opened map[string]int // the number of opens, by file name suffix
	reads  map[string]int // the number of reads, by file name suffix
}

func newTxnLog(t *testing.T) *txnLog {
	x := &txnLog{fixture: newFixture(t), opened: map[string]int{}, reads: map[string]int{}}
	x.opts.Config.SegmentIndexBytes = 8 << 10
	x.opts.FS = &vfs.Fault{FS: x.fs, Hook: func(op vfs.Op, name string) error {
		switch op {
		case vfs.OpOpen:
			x.opened[filepath.Ext(name)]++
		case vfs.OpRead:
			x.reads[filepath.Ext(name)]++
		}
		return nil
	}}
	x.l = x.open()
	t.Cleanup(func() { x.l.Maintenance().Abandon() })
	return x
}

func (x *txnLog) check(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

func (x *txnLog) write(producer int64, bytes int) (offset int64) {
	info, err := x.l.AppendLeader(logtest.TxnBatch(producer, 0, 0, strings.Repeat("x", bytes)), 0, Coordinator)
	x.check(err)
	return info.FirstOffset
}

func (x *txnLog) end(producer int64, commit bool) {
	_, err := x.l.AppendMarker(Marker{ProducerID: producer, Commit: commit}, 0)
	x.check(err)
}

// restart closes the log, cleanly or not, and reopens it. In between, it deletes the files that
// have any of the given suffixes.
func (x *txnLog) restart(clean bool, lost ...string) {
	end := x.l.EndOffset()
	x.check(x.l.Flush(end))
	if clean {
		x.check(x.l.Close())
	}
	x.l.Maintenance().Abandon()
	names, err := x.fs.ReadDir(x.opts.Dir)
	x.check(err)
	for _, e := range names {
		if slices.ContainsFunc(lost, func(suffix string) bool { return strings.HasSuffix(e.Name(), suffix) }) {
			x.check(x.fs.Remove(filepath.Join(x.opts.Dir, e.Name())))
		}
	}
	x.opts.CleanShutdown, x.opts.RecoveryPoint, x.opts.HighWatermark = clean, end, end
	x.l = x.open()
	clear(x.opened)
	clear(x.reads)
}

// expectAborted checks that ReadCommitted reports the batch at offset as aborted, and that the .log
// files have been read at most maxReads times.
func (x *txnLog) expectAborted(offset int64, maxReads int) {
	x.t.Helper()
	slice, txns, err := x.l.ReadCommitted(offset, x.l.LastStableOffset(), 1, true)
	x.check(err)
	slice.Close()
	if len(txns) != 1 || txns[0].FirstOffset > offset || x.reads[logfile.LogSuffix] > maxReads {
		x.t.Fatalf("offset %d: got %v after %d reads, want its transaction after at most %d",
			offset, txns, x.reads[logfile.LogSuffix], maxReads)
	}
}

func TestFirstCommittedReadDoesNotReadALongTransaction(t *testing.T) {
	x := newTxnLog(t)
	for range 40 {
		x.write(1, logfile.ScanChunk)
	}
	x.end(1, false)
	x.restart(true)
	x.expectAborted(20, 10)

	// The transaction index needs no new verification after any of these: a restart followed only
	// by appends, a segment roll, or an unclean shutdown.
	x.restart(true)
	x.append(x.l, logtest.Batch("plain"))
	x.restart(true)
	x.write(1, 1)
	x.end(1, false)
	x.check(x.l.Roll())
	x.restart(false)
	x.expectAborted(20, 15)
}

func TestIndexWithoutAChecksumIsVerifiedOutsideTheRead(t *testing.T) {
	x := newTxnLog(t)
	var queued []func(context.Context)
	x.opts.InTurn = func(work func(context.Context)) { queued = append(queued, work) }
	for range 40 {
		x.write(1, logfile.ScanChunk)
		x.end(1, false)
	}
	x.restart(true, logfile.TxnChecksumFile, logfile.TxnIndexSuffix)
	for offset := int64(0); offset < 40; offset += 2 {
		clear(x.reads)
		x.expectAborted(offset, 25)
	}
	if len(queued) != 1 {
		t.Fatalf("%d verifications were started, want 1", len(queued))
	}
	queued[0](t.Context())
	x.restart(true)
	x.expectAborted(40, 10)
	if n := x.l.active().searchedBytes.Load(); n != 0 {
		t.Errorf("%d bytes were searched after the verification and a restart, want none", n)
	}
}

func TestLostIndexIsRebuiltForAMarkerThatIsFarAway(t *testing.T) {
	x := newTxnLog(t)
	for range maxMarkerSearchBytes/1_000_000 + 3 {
		x.write(1, 1_000_000)
	}
	x.end(1, false)
	x.restart(true, logfile.TxnIndexSuffix)
	x.expectAborted(0, 1000)
}

func TestCommittedReadVisitsOnlyTheSegmentsOfItsMarkers(t *testing.T) {
	x := newTxnLog(t)
	x.write(1, 1)
	for i := range 64 {
		x.check(x.l.Roll())
		x.write(2, 1)
		x.end(2, false)
		if i == 40 {
			x.end(1, false)
		}
	}
	x.restart(true)
	x.expectAborted(0, 10)
	if x.opened[logfile.TxnIndexSuffix] > 2 || x.opened[logfile.SnapshotSuffix] > 10 {
		t.Errorf("the read has opened %v, want at most 2 transaction indexes and 10 snapshots", x.opened)
	}
}

func TestCommittedRecordsAreTheSameWhateverIsLost(t *testing.T) {
	losses := [][]string{
		nil, {logfile.TxnChecksumFile}, {logfile.TxnIndexSuffix}, {logfile.SnapshotSuffix},
		{"1" + logfile.SnapshotSuffix, "2" + logfile.SnapshotSuffix, "3" + logfile.TxnIndexSuffix},
	}
	for round := range kit.Size(10, 2000) {
		rnd := rand.New(rand.NewPCG(kit.Seed(), uint64(round)))
		x := newTxnLog(t)
		var want []int64
		var open [5][]int64
		end := func(p int64, commit bool) {
			x.end(p, commit)
			if commit {
				want = append(want, open[p]...)
			}
			open[p] = nil
		}
		for range 100 {
			p := rnd.Int64N(int64(len(open)))
			open[p] = append(open[p], x.write(p, 1))
			if rnd.Int64N(1+p*p) == 0 {
				end(p, rnd.IntN(2) == 0)
			}
			if rnd.IntN(5) == 0 {
				x.check(x.l.Roll())
			}
		}
		for p := range open {
			end(int64(p), false)
		}
		slices.Sort(want)
		x.restart(round%2 == 0, losses[round%len(losses)]...)
		seen, err := logtest.ReadKeyed(x.l, true, rnd.IntN(400))
		x.check(err)
		if !slices.EqualFunc(seen, want, func(r logtest.Keyed, offset int64) bool { return r.Offset == offset }) {
			t.Fatalf("seed %d, round %d: got %v, want the offsets %v", kit.Seed(), round, seen, want)
		}
	}
}

func TestSizeAndTimeNeedNoVisitToEverySegment(t *testing.T) {
	x := newTxnLog(t)
	for _, ms := range []int64{1, 2, 3, 9, 4, 9, 5} {
		x.append(x.l, logtest.BatchAt(logtest.EpochMs+ms, "v"))
		x.check(x.l.Roll())
	}
	size := int64(len(logtest.Batch("v")))
	expect := func() {
		t.Helper()
		byTime, _, _, err := x.l.OffsetForTimestamp(logtest.EpochMs + 4)
		x.check(err)
		latest, _, _, err := x.l.MaxTimestampOffset()
		x.check(err)
		if got, want := fmt.Sprint(byTime, latest, x.l.Size(), x.l.BytesFrom(0, 6)), fmt.Sprint(3, 3, 7*size, 6*size); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
	expect()
	list := *x.l.segments.Load()
	for _, s := range list {
		s.used = false
	}
	list[1].size.Store(0) // if the log visited this segment again, its total size would be wrong
	expect()
	for i, s := range list[:7] {
		if s.used && i != 3 {
			t.Errorf("segment %d was visited, want only the one with the answer", i)
		}
	}
}

func TestFollowerAppendsTransactionsOfManyProducersAtOnce(t *testing.T) {
	leader, follower := newTxnLog(t), newTxnLog(t)
	const producers = 64 // enough for the producer table to index its pending entries with a map
	for p := range int64(producers) {
		leader.write(p, 1)
	}
	for p := range int64(producers) {
		leader.end(p^1, false)
	}
	slice, err := leader.l.Read(0, 2*producers, 1<<20, true)
	leader.check(err)
	defer slice.Close()
	records, err := slice.Bytes()
	leader.check(err)
	_, err = follower.l.AppendFollower(records)
	follower.check(err)
	for markers := range int64(producers) {
		follower.l.SetHighWatermark(producers + markers)
		if got, want := follower.l.LastStableOffset(), markers&^1; got != want {
			t.Fatalf("with %d replicated markers the last stable offset is %d, want %d", markers, got, want)
		}
	}
}

// expectCommitted checks the offsets that a read_committed consumer gets.
func (x *txnLog) expectCommitted(want ...int64) {
	x.t.Helper()
	seen, err := logtest.ReadKeyed(x.l, true, 1)
	x.check(err)
	if !slices.EqualFunc(seen, want, func(r logtest.Keyed, offset int64) bool { return r.Offset == offset }) {
		x.t.Errorf("got %v, want the offsets %v", seen, want)
	}
}

func TestEmptySnapshotsOfApacheKafkaHideNoAbort(t *testing.T) {
	x := newTxnLog(t)
	x.write(1, 1)
	x.write(2, 1)
	x.check(x.l.Roll())
	x.end(1, false)
	x.check(x.l.Roll())
	x.end(2, false)
	x.restart(true)
	for _, offset := range x.l.snapshots {
		x.check(vfs.WriteFile(x.fs, logfile.SegmentPath(x.opts.Dir, offset, logfile.SnapshotSuffix),
			logfile.EncodeSnapshot(nil), vfs.Unsynced))
	}
	x.restart(true, logfile.TxnChecksumFile)
	x.expectCommitted()
	_, err := x.l.LocalAborted(0, 4) // triggers the verification of the transaction indexes
	x.check(err)
	x.expectCommitted()
}

func TestDamagedOffsetOfAMarkerHidesNoAbort(t *testing.T) {
	for name, bit := range map[string]int{"too high": 6, "too low": 7} {
		t.Run(name, func(t *testing.T) {
			x := newTxnLog(t)
			x.write(1, 1)
			x.check(x.l.Roll())
			x.end(1, false)
			committed := x.write(1, 1)
			x.end(1, true)
			x.check(x.l.Roll())
			x.restart(true, logfile.TxnChecksumFile)
			path := logfile.SegmentPath(x.opts.Dir, 1, logfile.LogSuffix)
			logtest.Flip(t, x.fs, path, 0, bit)
			_, _, err := x.l.ReadCommitted(0, 4, 1, true)
			logtest.ExpectError(t, err, ErrDamaged)
			_, err = x.l.LocalAborted(0, 4) // triggers the verification of the transaction indexes
			logtest.ExpectError(t, err, ErrDamaged)

			logtest.Flip(t, x.fs, path, 0, bit) // flip the bit back, to simulate a repair
			x.restart(true)
			x.expectCommitted(committed)
		})
	}
}
