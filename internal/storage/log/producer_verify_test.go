package log

import (
	"fmt"
	"math"
	"testing"

	"gregor/internal/storage/log/logtest"
	"gregor/internal/storage/log/producer"
)

func (f *fixture) marker(l *Log, m Marker) (AppendInfo, error) {
	f.t.Helper()
	return l.AppendMarker(m, 0)
}

func (f *fixture) guard(l *Log, id int64, epoch int16, sequence int32) producer.Guard {
	f.t.Helper()
	g, err := l.StartVerification(id, epoch, sequence, false)
	if err != nil {
		f.t.Fatal(err)
	}
	return g
}

func TestFirstAppendOfATransactionNeedsItsGuard(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	try := func(g producer.Guard, epoch int16, sequence int32) error {
		_, err := l.AppendGuarded(logtest.TxnBatch(1, epoch, sequence, "x"), 0, Client, g)
		return err
	}
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	logtest.ExpectError(t, try(0, 0, 0), ErrInvalidTxnState)
	g := f.guard(l, 1, 0, 0)
	if g == 0 || f.guard(l, 1, 0, 0) != g {
		t.Fatalf("guard %d, then %d", g, f.guard(l, 1, 0, 0))
	}
	logtest.ExpectError(t, try(g+1, 0, 0), ErrInvalidTxnState)
	logtest.ExpectError(t, try(0, 0, 0), ErrInvalidTxnState)
	ok(try(g, 0, 0))

	// Once the transaction is open, appends need no verification guard, and the log issues none.
	if g := f.guard(l, 1, 0, 1); g != 0 {
		t.Fatalf("guard %d of an open transaction", g)
	}
	ok(try(0, 0, 1))

	// After the transaction has ended, its guard is invalid, even once a new verification has
	// begun.
	_, err := f.marker(l, Marker{ProducerID: 1, Commit: true})
	ok(err)
	logtest.ExpectError(t, try(g, 0, 2), ErrInvalidTxnState)
	again := f.guard(l, 1, 0, 2)
	if again == g {
		t.Fatal("the same guard for two transactions")
	}
	logtest.ExpectError(t, try(g, 0, 2), ErrInvalidTxnState)

	// An abort invalidates the verification guard even if the transaction wrote nothing, so a late
	// append is refused.
	_, err = f.marker(l, Marker{ProducerID: 1})
	ok(err)
	logtest.ExpectError(t, try(again, 0, 2), ErrInvalidTxnState)
	if l.LastStableOffset() != l.HighWatermark() || l.Producers()[0].CurrentTxnStartOffset != -1 {
		t.Fatalf("a transaction hangs: %+v", l.Producers())
	}

	// A new producer epoch needs a new verification, even while a transaction of the old epoch is
	// open. After that, the old epoch is refused.
	ok(try(f.guard(l, 1, 0, 2), 0, 2))
	g = f.guard(l, 1, 1, 0)
	if g == 0 {
		t.Fatal("no guard for a new epoch")
	}
	logtest.ExpectError(t, try(0, 1, 0), ErrInvalidTxnState)
	ok(try(g, 1, 0))
	_, err = l.StartVerification(1, 0, 3, false)
	logtest.ExpectError(t, err, ErrInvalidProducerEpoch)
	logtest.ExpectError(t, try(0, 0, 3), ErrInvalidProducerEpoch)
}

func TestHeldBatchesAreNotOvertaken(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	g := f.guard(l, 1, 0, 3)
	if f.guard(l, 1, 0, 2) != g {
		t.Fatal("another guard")
	}
	_, err := l.AppendGuarded(logtest.TxnBatch(1, 0, 3, "second"), 0, Client, g)
	logtest.ExpectError(t, err, ErrOutOfOrderSequence)
	if _, err := l.AppendGuarded(logtest.TxnBatch(1, 0, 2, "first"), 0, Client, g); err != nil {
		t.Fatal(err)
	}
	if _, err := l.AppendGuarded(logtest.TxnBatch(1, 0, 3, "second"), 0, Client, 0); err != nil {
		t.Fatal(err)
	}

	// With transaction version 2, an unknown producer must start at sequence 0.
	g, err = l.StartVerification(2, 0, 1, true)
	if err != nil {
		t.Fatal(err)
	}
	_, err = l.AppendGuarded(logtest.TxnBatch(2, 0, 1, "x"), 0, Client, g)
	logtest.ExpectError(t, err, ErrOutOfOrderSequence)
	if _, err = l.StartVerification(2, 0, 0, true); err != nil {
		t.Fatal(err)
	}
	if _, err := l.AppendGuarded(logtest.TxnBatch(2, 0, 0, "x"), 0, Client, g); err != nil {
		t.Fatal(err)
	}
}

func TestVerificationExpires(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.ProducerExpirationMs = 1000
	l := f.open()
	g := f.guard(l, 1, 0, 0)
	f.clock.Ms += 999
	l.Maintenance().ExpireProducers()
	if f.guard(l, 1, 0, 0) != g {
		t.Fatal("expired early")
	}
	f.clock.Ms++
	l.Maintenance().ExpireProducers()
	_, err := l.AppendGuarded(logtest.TxnBatch(1, 0, 0, "x"), 0, Client, g)
	logtest.ExpectError(t, err, ErrInvalidTxnState)
}

// With transaction version 2, a marker must have a higher producer epoch than the transaction that
// it ends.
func TestMarkerOfVersion2NeedsAHigherEpoch(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	mark := func(epoch int16, version int8, coordinator int32) error {
		_, err := f.marker(l, Marker{
			ProducerID: 1, ProducerEpoch: epoch, Commit: true, CoordinatorEpoch: coordinator, TransactionVersion: version,
		})
		return err
	}
	f.append(l, logtest.TxnBatch(1, 4, 0, "x"))
	// With transaction version 2, a marker that does not bump the epoch is a late one from the
	// previous transaction.
	logtest.ExpectError(t, mark(4, 2, 0), ErrInvalidProducerEpoch)
	logtest.ExpectError(t, mark(3, 2, 0), ErrInvalidProducerEpoch)
	logtest.ExpectError(t, mark(3, 1, 0), ErrInvalidProducerEpoch)
	if err := mark(5, 2, 7); err != nil {
		t.Fatal(err)
	}
	_, err := l.AppendLeader(logtest.TxnBatch(1, 4, 1, "late"), 0, Client)
	logtest.ExpectError(t, err, ErrInvalidProducerEpoch)
	// The coordinator may send the same marker again if the first response was lost.
	if err := mark(5, 2, 7); err != nil {
		t.Fatal(err)
	}
	logtest.ExpectError(t, mark(5, 2, 6), ErrCoordinatorFenced)
	// The next transaction uses the marker's producer epoch, and starts at sequence 0.
	f.append(l, logtest.TxnBatch(1, 5, 0, "next"))
	if err := mark(5, 1, 7); err != nil { // transaction version 1 does not bump the epoch
		t.Fatal(err)
	}
	f.append(l, logtest.TxnBatch(1, math.MaxInt16, 0, "last epoch"))
	if err := mark(math.MaxInt16, 2, 7); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(l.Producers()); got != fmt.Sprintf("[{1 32767 0 %d 7 -1}]", int64(logtest.EpochMs)) {
		t.Fatal(got)
	}
}

// A read_committed fetch of old records must list only the aborted transactions for the range that
// it returns, not all of them up to the log end.
func TestReadCommittedListsTheRange(t *testing.T) {
	f := newFixture(t)
	c := *DefaultConfig()
	c.IndexIntervalBytes = 1
	f.opts.Config = &c
	l := f.open()
	for i := range int32(50) { // batch at 2i, marker at 2i+1
		f.append(l, logtest.TxnBatch(1, 0, i, "x"))
		if _, err := f.marker(l, Marker{ProducerID: 1, Commit: i%2 == 0}); err != nil {
			t.Fatal(err)
		}
		if i == 24 {
			if err := l.Roll(); err != nil {
				t.Fatal(err)
			}
		}
	}
	l.SetHighWatermark(l.EndOffset())
	for _, c := range []struct {
		from     int64
		maxBytes int
		least    int // the minimum number of aborted transactions that the read must list
	}{{0, 150, 0}, {2, 150, 1}, {3, 1, 1}, {50, 150, 0}, {98, 1, 1}} {
		slice, txns, err := l.ReadCommitted(c.from, l.LastStableOffset(), c.maxBytes, true)
		if err != nil || slice.Len() == 0 {
			t.Fatal(slice.Len(), err)
		}
		slice.Close()
		if len(txns) < c.least || len(txns) > c.least+1 {
			t.Errorf("from %d: %d aborted transactions: %v", c.from, len(txns), txns)
		}
	}
	slice, txns, err := l.ReadCommitted(0, l.LastStableOffset(), 1<<20, true)
	// The read stops at the end of the first segment, which has 12 aborted transactions.
	if err != nil || len(txns) != 12 {
		t.Fatal(len(txns), err)
	}
	slice.Close()
}

// DeleteRecords may remove the first record of an open transaction. The last stable offset must
// then advance to the log start offset.
func TestStableOffsetIsNeverBelowTheLogStart(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	f.append(l, logtest.TxnBatch(1, 0, 0, "a"))
	f.append(l, logtest.Batch("b"))
	l.SetHighWatermark(2)
	if got := l.LastStableOffset(); got != 0 {
		t.Fatal(got)
	}
	if _, err := l.DeleteRecordsBefore(1); err != nil {
		t.Fatal(err)
	}
	if got := l.LastStableOffset(); got != 1 {
		t.Fatal(got)
	}
}

// With transaction version 2, a producer may start a new transaction before the marker of its
// previous transaction reaches the partition. That marker already has the new transaction's epoch.
// It must not invalidate the new transaction's verification guard.
func TestMarkerOfTheTransactionBeforeLeavesTheGuard(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	end := func(epoch int16) {
		t.Helper()
		if _, err := f.marker(l, Marker{ProducerID: 1, ProducerEpoch: epoch, Commit: true, TransactionVersion: 2}); err != nil {
			t.Fatal(err)
		}
	}
	write := func(epoch int16, g producer.Guard) error {
		_, err := l.AppendGuarded(logtest.TxnBatch(1, epoch, 0, "x"), 0, Client, g)
		return err
	}
	if err := write(0, f.guard(l, 1, 0, 0)); err != nil {
		t.Fatal(err)
	}
	next := f.guard(l, 1, 1, 0)
	end(1)
	if err := write(1, next); err != nil {
		t.Fatal(err)
	}
	end(2)
	late := f.guard(l, 1, 2, 0)
	end(3) // the transaction ends before it has written to this partition
	if err := write(2, late); err == nil {
		t.Fatal("a batch was taken after its transaction had ended")
	}
}
