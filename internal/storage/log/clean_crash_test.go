package log

import (
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log/logtest"
)

// A crash during compaction leaves both .swap and .cleaned files. Recovery must remove the .swap
// files first, because only the .cleaned files show that the compaction was not complete.
func TestUncommittedSwapFilesAreRemovedFirst(t *testing.T) {
	f := newFixture(t)
	f.append(f.open(), logtest.Batch("a"))
	for _, name := range []string{"00000000000000000000.txnindex.swap", "00000000000000000000.log.cleaned"} {
		if err := vfs.WriteFile(f.fs, "/data/t-0/"+name, []byte("unfinished"), vfs.Synced); err != nil {
			t.Fatal(err)
		}
	}
	var steps []string
	f.opts.FS = &vfs.Fault{FS: f.fs, Hook: func(op vfs.Op, name string) error {
		if len(steps) < 4 && op.Changes() {
			steps = append(steps, string(op)+" "+strings.TrimPrefix(name, "/data/t-0/00000000000000000000."))
		}
		return nil
	}}
	f.opts.SameBoot = true
	if l := f.open(); l.EndOffset() != 1 {
		t.Fatal(l.EndOffset())
	}
	if got := strings.Join(steps, ", "); got != "remove txnindex.swap, syncdir /data/t-0, remove log.cleaned, syncdir /data/t-0" {
		t.Fatal(got)
	}
}

// Deleting records and restarting after a kill must not make an unsynced log look synced. The next
// flush must really sync it, so that it survives a power failure.
func TestNeverFlushedLogIsNotTakenForFlushed(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	f.append(l, logtest.Batch("a"))
	f.append(l, logtest.Batch("b"))
	l.SetHighWatermark(1)
	if _, err := l.DeleteRecordsBefore(1); err != nil {
		t.Fatal(err)
	}
	kill := func() {
		f.opts.SameBoot, f.opts.RecoveryPoint, f.opts.LogStartOffset, f.opts.HighWatermark =
			true, l.RecoveryPoint(), l.StartOffset(), l.HighWatermark()
		l = f.open()
	}
	kill()
	kill()
	if err := l.Flush(l.EndOffset()); err != nil {
		t.Fatal(err)
	}
	f.fs = f.fs.(*vfstest.Mem).Crash(nil)
	f.opts.FS, f.opts.SameBoot, f.opts.RecoveryPoint = f.fs, false, l.RecoveryPoint()
	l = f.open()
	if l.EndOffset() != 2 {
		t.Fatalf("the log ends at %d", l.EndOffset())
	}
}

// A transaction holds back the last stable offset until its commit marker is replicated. That must
// still be true after a clean restart, although the producer snapshot no longer lists the
// transaction as open.
func TestUnreplicatedMarkerHoldsTheStableOffsetAfterARestart(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	f.append(l, logtest.Batch("a"))
	f.append(l, logtest.TxnBatch(1, 0, 0, "b"))
	if _, err := l.AppendMarker(Marker{ProducerID: 1, Commit: true}, 0); err != nil {
		t.Fatal(err)
	}
	l.SetHighWatermark(2)
	for range 2 {
		if got := l.LastStableOffset(); got != 1 {
			t.Fatal(got)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		f.opts.CleanShutdown, f.opts.RecoveryPoint, f.opts.HighWatermark = true, l.RecoveryPoint(), l.HighWatermark()
		l = f.open()
	}
	l.SetHighWatermark(3)
	if got := l.LastStableOffset(); got != 3 {
		t.Fatal(got)
	}
}
