package log

import (
	"path/filepath"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

// A producer snapshot is renamed from its temporary name only after all earlier records are synced.
// Recovery treats the snapshot as proof that those records are on disk.
func TestSnapshotComesAfterItsRecords(t *testing.T) {
	f := newFixture(t)
	path := logfile.SegmentPath(f.opts.Dir, 1, logfile.SnapshotSuffix)
	fault := f.faulty()
	synced := false
	fault.Hook = func(op vfs.Op, name string) error {
		switch {
		case op == vfs.OpSync && name == filepath.ToSlash(logfile.SegmentPath(f.opts.Dir, 0, logfile.LogSuffix)):
			synced = true
		case op == vfs.OpRename && name == filepath.ToSlash(path)+vfs.TmpSuffix && !synced:
			t.Error("the snapshot is there before its records are synced")
		}
		return nil
	}
	l := f.open()
	f.append(l, logtest.ProducerBatch(7, 0, 0, "a"))
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	if vfs.Exists(f.fs, path) {
		t.Error("the snapshot is there before a flush")
	}
	if entries, err := l.readSnapshot(1); err != nil || len(entries) != 1 {
		t.Error("the snapshot cannot be read before a flush:", entries, err)
	}
	if err := l.Flush(1); err != nil {
		t.Fatal(err)
	}
	if !vfs.Exists(f.fs, path) || vfs.Exists(f.fs, path+vfs.TmpSuffix) {
		t.Error("after the flush the snapshot has not got its name")
	}
	if err := l.TruncateTo(0); err != nil {
		t.Fatal(err)
	}
	if vfs.Exists(f.fs.(*vfs.Fault).FS.(*vfstest.Mem).Crash(nil), path) {
		t.Error("a power failure after a truncation brings a snapshot back")
	}
}
