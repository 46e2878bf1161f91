package log

import (
	"fmt"
	"math"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
	"gregor/internal/storage/log/producer"
)

func TestRetriesAreDeduplicatedAndSequenceGapsRefused(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	try := func(epoch int16, sequence int32, values ...string) (AppendInfo, error) {
		return l.AppendLeader(logtest.ProducerBatch(5, epoch, sequence, values...), 0, Client)
	}
	ok := func(epoch int16, sequence int32, values ...string) AppendInfo {
		t.Helper()
		info, err := try(epoch, sequence, values...)
		if err != nil {
			t.Fatal(err)
		}
		return info
	}
	for i := range int32(7) {
		ok(0, 2*i, fmt.Sprint(2*i), fmt.Sprint(2*i+1))
	}
	// The producer retries its last five batches. They get their original offsets, and nothing is
	// appended.
	for i := int32(2); i < 7; i++ {
		info := ok(0, 2*i, "x", "y")
		if !info.Duplicate || info.FirstOffset != int64(2*i) || info.LastOffset != int64(2*i+1) {
			t.Fatalf("%d: %+v", i, info)
		}
	}
	if l.EndOffset() != 14 {
		t.Fatal(l.EndOffset())
	}
	// Sequences 0 and 2 are too old, 12 and 13 repeat only half of a batch, and 15 and 16 leave a
	// gap.
	for _, sequence := range []int32{0, 2, 12, 13, 15, 16} {
		_, err := try(0, sequence, "x")
		logtest.ExpectError(t, err, ErrOutOfOrderSequence)
	}
	// A new producer epoch must start at sequence 0.
	_, err := try(1, 14, "x")
	logtest.ExpectError(t, err, ErrOutOfOrderSequence)
	ok(1, 0, "new")
	_, err = try(0, 14, "x")
	logtest.ExpectError(t, err, ErrInvalidProducerEpoch)
	if info := ok(1, 0, "new"); !info.Duplicate || info.FirstOffset != 14 {
		t.Fatalf("%+v", info)
	}
	if got := l.Producers(); len(got) != 1 || got[0] != (producer.State{
		ProducerID: 5, ProducerEpoch: 1, LastSequence: 0, LastTimestampMs: logtest.EpochMs, CoordinatorEpoch: -1, CurrentTxnStartOffset: -1,
	}) {
		t.Fatalf("%+v", got)
	}
}

func TestSequenceWrapsAround(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	// The log does not know this producer, so it accepts any first sequence number.
	// The three records have the sequence numbers MaxInt32-1, MaxInt32 and 0.
	f.append(l, logtest.ProducerBatch(5, 0, math.MaxInt32-1, "a", "b", "c"))
	_, err := l.AppendLeader(logtest.ProducerBatch(5, 0, 0, "x"), 0, Client)
	logtest.ExpectError(t, err, ErrOutOfOrderSequence)
	f.append(l, logtest.ProducerBatch(5, 0, 1, "d"))
	if info := f.append(l, logtest.ProducerBatch(5, 0, math.MaxInt32-1, "a", "b", "c")); !info.Duplicate || info.FirstOffset != 0 {
		t.Fatalf("%+v", info)
	}
}

// The producer state must be the same after a clean shutdown, after a crash, and after a crash that
// leaves a damaged producer snapshot.
func TestProducerStateSurvivesRestarts(t *testing.T) {
	for _, c := range []struct {
		name   string
		clean  bool
		damage bool
	}{{"clean", true, false}, {"crash", false, false}, {"crash and damaged snapshot", false, true}} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t)
			l := f.open()
			for i := range int32(8) {
				f.append(l, logtest.ProducerBatch(5, 3, i, "x"))
				if i == 4 {
					if err := l.Roll(); err != nil {
						t.Fatal(err)
					}
				}
			}
			f.append(l, logtest.ProducerBatch(6, 0, 0, "y"))
			want := l.Producers()
			if c.clean {
				if err := l.Close(); err != nil {
					t.Fatal(err)
				}
			}
			if c.damage {
				if err := vfs.WriteFile(f.fs, "/data/t-0/00000000000000000005.snapshot",
					[]byte("nonsense and more"), vfs.Synced); err != nil {
					t.Fatal(err)
				}
			}
			f.opts.CleanShutdown = c.clean
			l = f.open()
			if got := l.Producers(); fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("got %+v, want %+v", got, want)
			}
			_, err := l.AppendLeader(logtest.ProducerBatch(5, 3, 9, "x"), 0, Client)
			logtest.ExpectError(t, err, ErrOutOfOrderSequence)
			if info := f.append(l, logtest.ProducerBatch(5, 3, 7, "x")); !info.Duplicate || info.FirstOffset != 7 {
				t.Fatalf("%+v", info)
			}
			f.append(l, logtest.ProducerBatch(5, 3, 8, "x"))
		})
	}
}

func TestProducersExpire(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.ProducerExpirationMs = 1000
	l := f.open()
	f.append(l, logtest.ProducerBatch(5, 0, 0, "x"))
	f.append(l, logtest.TxnBatch(6, 0, 0, "x"))
	f.clock.Ms += 999
	l.Maintenance().ExpireProducers()
	if n := len(l.Producers()); n != 2 {
		t.Fatal(n)
	}
	f.clock.Ms++
	l.Maintenance().ExpireProducers()
	// A producer with an open transaction stays.
	if got := l.Producers(); len(got) != 1 || got[0].ProducerID != 6 {
		t.Fatalf("%+v", got)
	}
}

func TestMarkersEndTransactionsAndMoveTheStableOffset(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	end := func(id int64, commit bool, coordinatorEpoch int32) error {
		_, err := l.AppendLeader(record.EndTxnBatch(id, 0, commit, coordinatorEpoch, logtest.EpochMs), 0, Coordinator)
		return err
	}
	expectLSO := func(want int64) {
		t.Helper()
		if got := l.LastStableOffset(); got != want {
			t.Fatalf("LSO %d, want %d", got, want)
		}
	}
	f.append(l, logtest.Batch("plain"))         // offset 0
	f.append(l, logtest.TxnBatch(1, 0, 0, "a")) // offset 1
	f.append(l, logtest.TxnBatch(2, 0, 0, "b")) // offset 2
	f.append(l, logtest.TxnBatch(1, 0, 1, "c")) // offset 3
	l.SetHighWatermark(4)
	expectLSO(1)
	_, err := l.AppendLeader(logtest.ProducerBatch(1, 0, 2, "outside"), 0, Client)
	logtest.ExpectError(t, err, ErrInvalidTxnState)
	if err := end(1, false, 3); err != nil { // offset 4
		t.Fatal(err)
	}
	l.SetHighWatermark(4)
	// The abort marker is not below the high watermark yet, so the last stable offset stays.
	expectLSO(1)
	l.SetHighWatermark(5)
	expectLSO(2)
	if err := end(2, true, 3); err != nil { // offset 5
		t.Fatal(err)
	}
	l.SetHighWatermark(6)
	expectLSO(6)
	logtest.ExpectError(t, end(2, true, 2), ErrCoordinatorFenced)

	f.append(l, logtest.TxnBatch(2, 0, 1, "d")) // offset 6
	if err := end(2, false, 3); err != nil {    // offset 7
		t.Fatal(err)
	}
	l.SetHighWatermark(8)
	check := func(l *Log) {
		t.Helper()
		for _, c := range []struct {
			from, to int64
			want     string
		}{
			{0, 8, "[{1 1 4 2} {2 6 7 8}]"}, {0, 2, "[{1 1 4 2}]"}, {5, 8, "[{2 6 7 8}]"}, {0, 1, "[]"}, {8, 9, "[]"},
		} {
			got, err := l.LocalAborted(c.from, c.to)
			if err != nil || fmt.Sprint(got) != c.want {
				t.Errorf("%d to %d: %v, %v; want %s", c.from, c.to, got, err, c.want)
			}
		}
	}
	check(l)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	f.opts.CleanShutdown = true
	check(f.open())
	// Delete the transaction index, and let recovery rebuild it.
	f.opts.CleanShutdown = false
	if err := logio.RemoveFile(f.fs, "/data/t-0/00000000000000000000.txnindex"); err != nil {
		t.Fatal(err)
	}
	l = f.open()
	check(l)
	l.SetHighWatermark(l.EndOffset())
	expectLSO(8)

	// Truncating the abort marker reopens the transaction.
	if err := l.TruncateTo(7); err != nil {
		t.Fatal(err)
	}
	if got, err := l.LocalAborted(0, 9); err != nil || fmt.Sprint(got) != "[{1 1 4 2}]" {
		t.Fatal(got, err)
	}
	expectLSO(6)
}

// Advancing the high watermark must not need the log's mutex. An append may hold that mutex while
// it waits for its disk, and the goroutine that advances the high watermark also serves other
// disks.
func TestHighWatermarkAndLastStableOffsetMoveWhileTheLogIsLocked(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	f.append(l, logtest.TxnBatch(1, 0, 0, "0"))
	f.append(l, logtest.TxnBatch(2, 0, 0, "1"))
	for _, id := range []int64{1, 2} {
		_, err := l.AppendMarker(Marker{ProducerID: id, Commit: true}, 0)
		check(t, err)
	}
	f.append(l, logtest.Batch("4"))
	l.mu.Lock()
	defer l.mu.Unlock()
	for highWatermark, want := range []int64{0, 0, 0, 1, 4, 5} {
		l.SetHighWatermark(int64(highWatermark))
		if got := l.LastStableOffset(); got != want {
			t.Errorf("at the high watermark %d the last stable offset is %d, want %d", highWatermark, got, want)
		}
	}
}
