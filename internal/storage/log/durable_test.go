package log

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

// Each test in this file simulates a power failure right after an operation returns, and checks
// that the operation's result has survived.

// After a directory is formatted, its cluster id, node id and directory id must survive a power
// failure.
func TestFormatSurvivesPowerFailure(t *testing.T) {
	disk := vfstest.NewMem(nil)
	want := logfile.MetaProperties{Version: 1, ClusterID: "cluster-1", NodeID: 4, DirectoryID: [16]byte{1, 2, 3}}
	if err := logfile.FormatAs(disk, "/var/data", want.ClusterID, want.NodeID, want.DirectoryID); err != nil {
		t.Fatal(err)
	}
	if got, err := logfile.ReadMetaProperties(disk.Crash(nil), "/var/data"); err != nil || got == nil || *got != want {
		t.Errorf("meta.properties is %+v with error %v, want %+v", got, err, want)
	}
}

// A corrupt batch is replaced with a good copy from another replica. The repair must survive a
// power failure.
func TestRepairSurvivesPowerFailure(t *testing.T) {
	const batches = 10
	whole := damagedLog(t, batches, func(vfs.FS, string) {})
	var disk *vfstest.Mem
	l := damagedLog(t, batches, func(fsys vfs.FS, dir string) {
		disk = fsys.(*vfstest.Mem)
		logtest.Flip(t, disk, logfile.SegmentPath(dir, 0, logfile.LogSuffix), record.HeaderSize+5, 0)
		if err := logio.SyncFile(disk, logfile.SegmentPath(dir, 0, logfile.LogSuffix)); err != nil {
			t.Fatal(err)
		}
	})
	if _, damages := readAll(t, l, 1<<20); len(damages) != 1 {
		t.Fatalf("the log has the damages %v, want one", damages)
	}
	repairFrom(t, l, whole)
	content, err := logio.ReadFile(disk.Crash(nil), logfile.SegmentPath(l.Dir(), 0, logfile.LogSuffix))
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
