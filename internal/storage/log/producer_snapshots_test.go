package log

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

// A snapshot gets its name when the records below it are on disk, not before: recovery relies on it.
func TestSnapshotComesAfterItsRecords(t *testing.T) {
	f := newFixture(t)
	path := segmentPath(f.opts.Dir, 1, snapshotSuffix)
	fault := f.faulty()
	synced := false
	fault.Hook = func(op vfs.Op, name string) error {
		switch {
		case op == vfs.OpSync && name == segmentPath(f.opts.Dir, 0, logSuffix):
			synced = true
		case op == vfs.OpRename && name == path+vfs.TmpSuffix && !synced:
			t.Error("the snapshot is there before its records are synced")
		}
		return nil
	}
	l := f.open()
	f.append(l, producerBatchOf(7, 0, 0, "a"))
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	if exists(f.fs, path) {
		t.Error("the snapshot is there before a flush")
	}
	if entries, err := l.readSnapshot(1); err != nil || len(entries) != 1 {
		t.Error("the snapshot cannot be read before a flush:", entries, err)
	}
	if err := l.Flush(1); err != nil {
		t.Fatal(err)
	}
	if !exists(f.fs, path) || exists(f.fs, path+vfs.TmpSuffix) {
		t.Error("after the flush the snapshot has not got its name")
	}
	if err := l.TruncateTo(0); err != nil {
		t.Fatal(err)
	}
	if exists(f.fs.(*vfs.Fault).FS.(*vfstest.Mem).Crash(nil), path) {
		t.Error("a power failure after a truncation brings a snapshot back")
	}
}
