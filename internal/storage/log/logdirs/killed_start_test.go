package logdirs

import (
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

// startKilledAfter opens the log directories, and simulates a kill after the given number of disk
// modifications. It reports whether the kill came before the startup had finished.
func (f *dirsFixture) startKilledAfter(changes int) (wasCutShort bool) {
	o := f.o
	o.FS = &vfs.Fault{FS: f.disk, Hook: func(op vfs.Op, _ string) error {
		if op.Changes() {
			changes--
		}
		if changes < 0 {
			return syscall.ENOMEM
		}
		return nil
	}}
	_, _ = Open(o) // whether it fails does not matter
	f.disk.Kill()
	return changes < 0
}

// Segment files are removed while the broker is down, and its startup is then killed at each step
// in turn. The next startup must report exactly the removed offsets as missing.
func TestKilledStartKeepsAHoleKnown(t *testing.T) {
	for want, removed := range map[log.Hole][]int64{{}: nil, {From: 1, To: 2}: {0}, {From: 2, To: 4}: {2}} {
		for changes, more := 0, true; more; changes++ {
			f := stoppedWithFourSegments(t)
			f.moveSegments("/a/t-0", "/away", removed...)
			more = f.startKilledAfter(changes)
			f.openWithHole(want)
		}
	}
}

// A startup is killed at each step in turn. The next startup must report the logs as intact if and
// only if they have lost no data.
func TestKilledStartKeepsLogsIntact(t *testing.T) {
	first := logfile.SegmentPath("/a/t-0", 0, logfile.LogSuffix)
	for name, loss := range map[string]func(f *dirsFixture){
		"none":              nil,
		"power failure":     (*dirsFixture).powerFails,
		"torn write":        func(f *dirsFixture) { f.must(logio.CutFile(f.disk, first, int64(2*len(logtest.Batch("a"))+20))) },
		"shortened segment": func(f *dirsFixture) { f.must(logio.CutFile(f.disk, first, int64(len(logtest.Batch("a"))))) },
		"removed segment":   func(f *dirsFixture) { f.must(f.disk.Remove(first)) },
		"removed partition": func(f *dirsFixture) { f.must(f.disk.RemoveAll("/a/t-0")) },
		"removed checkpoints": func(f *dirsFixture) {
			for _, name := range []string{
				logfile.RecoveryPointCheckpointFile, logfile.HighWatermarkCheckpointFile, logfile.LogStartCheckpointFile,
			} {
				f.must(f.disk.Remove("/b/" + name))
			}
		},
	} {
		for changes, more := 0, true; more; changes++ {
			f := newSteppedFixture(t)
			d := f.open()
			d.SetBrokerEpoch(3)
			l := f.committed(d, "/a", 0, "a", "b")
			f.must(d.Checkpoint())
			_, err := appendLeader(l, logtest.Batch("c"), 0, log.Coordinator)
			f.must(err)
			f.disk.Kill()
			want := int64(3)
			if loss != nil {
				loss(f)
				want = -1
			}
			more = f.startKilledAfter(changes)
			if got := f.open().IntactSince(); got != want {
				t.Fatalf("loss: %s; killed after %d changes: intact since %d, want %d", name, changes, got, want)
			}
		}
	}
}
