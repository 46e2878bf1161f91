package log

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/record"
)

// Each test here cuts the power when an operation has returned, and finds its result on the disk.

// A directory that was formatted still has its cluster, node and id after a power failure.
func TestFormatSurvivesPowerFailure(t *testing.T) {
	disk := vfstest.NewMem(nil)
	want := MetaProperties{Version: 1, ClusterID: "cluster-1", NodeID: 4, DirectoryID: [16]byte{1, 2, 3}}
	if err := FormatAs(disk, "/var/data", want.ClusterID, want.NodeID, want.DirectoryID); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadMetaProperties(disk.Crash(nil), "/var/data"); err != nil || got == nil || *got != want {
		t.Errorf("meta.properties is %+v with error %v, want %+v", got, err, want)
	}
}

// A deleted log does not come back after a power failure.
func TestDeletionSurvivesPowerFailure(t *testing.T) {
	f := newDirsFixture(t)
	f.o.Stepped = true // nothing syncs in the background
	d := f.open()
	put(t, f.create(d, "t", 0), "v")
	f.close(d)
	d = f.open()
	defer f.close(d)
	if err := d.Delete(Name{"t", 0}); err != nil {
		t.Fatal(err)
	}
	f.o.FS = f.disk.Crash(nil)
	after := f.open()
	defer f.close(after)
	if l := after.Get("t", 0); l != nil {
		t.Errorf("the log is back in %s with %d records, want it deleted", l.Dir(), l.EndOffset())
	}
}

// A repaired range is still intact after a power failure.
func TestRepairSurvivesPowerFailure(t *testing.T) {
	const batches = 10
	whole := damagedLog(t, batches, func(vfs.FS, string) {})
	var disk *vfstest.Mem
	l := damagedLog(t, batches, func(fsys vfs.FS, dir string) {
		disk = fsys.(*vfstest.Mem)
		flip(t, disk, segmentPath(dir, 0, logSuffix), record.HeaderSize+5, 0)
		if err := syncFile(disk, segmentPath(dir, 0, logSuffix)); err != nil {
			t.Fatal(err)
		}
	})
	if _, damages := readAll(t, l, 1<<20); len(damages) != 1 {
		t.Fatalf("the log has the damages %v, want one", damages)
	}
	repairFrom(t, l, whole)
	content, err := readFile(disk.Crash(nil), segmentPath(l.Dir(), 0, logSuffix))
	if err != nil {
		t.Fatal(err)
	}
	first, _, err := record.Next(content)
	if err == nil {
		err = first.CheckCRC()
	}
	if err != nil {
		t.Errorf("the repaired batch is damaged again: %v", err)
	}
}
