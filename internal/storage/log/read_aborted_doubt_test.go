package log

import (
	"path/filepath"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

func TestNoAbortedRecordIsServedBesideDamage(t *testing.T) {
	for _, lost := range [][]string{{logfile.TxnIndexSuffix}, {logfile.TxnIndexSuffix, logfile.TxnChecksumFile, logfile.SnapshotSuffix}} {
		x := newTxnLog(t)
		x.write(2, 1)
		x.end(2, true)
		decidedBytes := x.l.Size()
		undecided := x.write(1, 1)
		x.append(x.l, logtest.Batch("damaged"))
		damagedEnd := x.l.Size()
		x.end(1, false)
		later := x.write(1, 1)
		x.end(1, false)
		x.restart(true, lost...)
		x.restart(true)
		logtest.Flip(t, x.fs, x.l.active().path(logfile.LogSuffix), damagedEnd-2, 0)

		_, _, err := x.l.ReadCommitted(undecided, x.l.EndOffset(), 1, true)
		logtest.ExpectError(t, err, ErrDamaged)
		if len(x.l.Damages()) != 1 {
			t.Errorf("the damage is %v, want one range for the repair", x.l.Damages())
		}
		_, err = x.l.LocalAborted(0, later) // the call that the log cleaner makes
		logtest.ExpectError(t, err, ErrDamaged)
		slice, _, err := x.l.ReadCommitted(0, x.l.EndOffset(), 1<<20, true)
		x.check(err)
		if int64(slice.Len()) != decidedBytes {
			t.Errorf("a consumer gets %d bytes, want the %d of the committed transaction", slice.Len(), decidedBytes)
		}
		slice.Close()
		x.expectAborted(later, 1000)
	}
}

func TestRecoveryDoesNotBelieveEmptySnapshotsOfApacheKafka(t *testing.T) {
	x := newTxnLog(t)
	x.write(1, 1)
	x.check(x.l.Roll())
	x.write(2, 1)
	x.check(x.l.Roll())
	x.end(1, false)
	x.restart(true)
	for _, offset := range x.l.snapshots {
		x.check(vfs.WriteFile(x.fs, logfile.SegmentPath(x.opts.Dir, offset, logfile.SnapshotSuffix),
			logfile.EncodeSnapshot(nil), vfs.Unsynced))
	}
	x.restart(false, logfile.TxnChecksumFile)
	if got := x.l.LastStableOffset(); got != 1 {
		t.Errorf("the last stable offset is %d, although a transaction is open at 1", got)
	}
	x.end(2, false)
	x.l.SetHighWatermark(x.l.EndOffset())
	x.expectCommitted()
}

// Apache Kafka can truncate a segment and refill it to the same size without updating gregor's
// checksums of the transaction indexes. If the transaction index is then lost, the stale checksum
// must not hide an aborted transaction.
func TestChecksumOfAnotherSegmentOfTheSameSizeHidesNoAbort(t *testing.T) {
	x := newTxnLog(t)
	x.write(1, 1)
	x.end(1, true)
	x.restart(true)
	path := filepath.Join(x.opts.Dir, logfile.TxnChecksumFile)
	stale, err := logio.ReadFile(x.fs, path)
	x.check(err)
	x.check(x.l.TruncateTo(1))
	x.end(1, false)
	x.restart(true)
	x.check(vfs.WriteFile(x.fs, path, stale, vfs.Unsynced))
	x.restart(true, logfile.TxnIndexSuffix)
	x.expectCommitted()
}
