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

	// Open: no guard is needed, nor given.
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

	// An abort invalidates the guard even if nothing was written, so a late append is refused.
	_, err = f.marker(l, Marker{ProducerID: 1})
	ok(err)
	logtest.ExpectError(t, try(again, 0, 2), ErrInvalidTxnState)
	if l.LastStableOffset() != l.HighWatermark() || l.Producers()[0].CurrentTxnStartOffset != -1 {
		t.Fatalf("a transaction hangs: %+v", l.Producers())
	}

	// A new epoch is another transaction, even while one of the old is open; an old epoch is
	// refused.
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

	// In transaction version 2 a producer that nothing is known of starts at 0.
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
	f.opts.ProducerExpirationMs = 1000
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

// TestMarkerOfVersion2NeedsAHigherEpoch end a transaction with an epoch above its own.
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
	logtest.ExpectError(t, mark(4, 2, 0), ErrInvalidProducerEpoch) // a late one of the transaction before
	logtest.ExpectError(t, mark(3, 2, 0), ErrInvalidProducerEpoch)
	logtest.ExpectError(t, mark(3, 1, 0), ErrInvalidProducerEpoch)
	if err := mark(5, 2, 7); err != nil {
		t.Fatal(err)
	}
	_, err := l.AppendLeader(logtest.TxnBatch(1, 4, 1, "late"), 0, Client)
	logtest.ExpectError(t, err, ErrInvalidProducerEpoch)
	if err := mark(5, 2, 7); err != nil { // again: the first answer was lost
		t.Fatal(err)
	}
	logtest.ExpectError(t, mark(5, 2, 6), ErrCoordinatorFenced)
	f.append(l, logtest.TxnBatch(1, 5, 0, "next")) // the epoch that the marker brought, from sequence 0
	if err := mark(5, 1, 7); err != nil {          // version 1 keeps the epoch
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

// A reader that is far behind is not told of every abort up to the end.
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
		least    int // aborted transactions in the first two batches from there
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
	if err != nil || len(txns) != 12 { // of the first segment, to whose end the slice reaches
		t.Fatal(len(txns), err)
	}
	slice.Close()
}

// Records of an open transaction may be deleted.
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

// With transaction version 2 a producer writes for its next transaction while the marker of the one
// before is on its way. That marker has the epoch of the next transaction already, and must not
// take its guard away.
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
	end(3) // that transaction was aborted, without a record here
	if err := write(2, late); err == nil {
		t.Fatal("a batch was taken after its transaction had ended")
	}
}
