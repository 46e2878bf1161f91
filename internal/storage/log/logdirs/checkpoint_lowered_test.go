package logdirs

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

// countSyncs makes a hook count the syncs of files and directories.
func countSyncs(hook *func(vfs.Op, string) error) *atomic.Int64 {
	var syncs atomic.Int64
	*hook = func(op vfs.Op, _ string) error {
		if op == vfs.OpSync || op == vfs.OpSyncDir {
			syncs.Add(1)
		}
		return nil
	}
	return &syncs
}

// holdFirstSync makes a hook stop at the first sync of the named file. It closes held when the sync
// has begun, and lets it go on after release. It counts the syncs of that file.
func holdFirstSync(hook *func(vfs.Op, string) error, file string) (held chan struct{}, release func(), syncs *atomic.Int64) {
	held, syncs = make(chan struct{}), new(atomic.Int64)
	released := make(chan struct{})
	*hook = func(op vfs.Op, name string) error {
		if op == vfs.OpSync && strings.Contains(name, file) && syncs.Add(1) == 1 {
			close(held)
			<-released
		}
		return nil
	}
	return held, func() { close(released) }, syncs
}

func TestTruncationOfUnflushedRecordsNeedsOneSync(t *testing.T) {
	f := newSteppedFixture(t)
	hook := f.refusing()
	d := f.open()
	l := f.committed(d, "/a", 0, "a")
	f.must(l.Flush(1))
	for epoch := range int32(2) {
		_, err := appendLeader(l, logtest.Batch("b"), epoch+1, log.Client)
		f.must(err)
	}
	syncs := countSyncs(hook)
	f.must(l.TruncateTo(2))
	if syncs.Load() != 1 {
		t.Errorf("the truncation needs %d syncs, want only that of the segment", syncs.Load())
	}
}

func TestNewReplicaSkipsAheadWithoutASync(t *testing.T) {
	f := newSteppedFixture(t)
	hook := f.refusing()
	l := f.committed(f.open(), "/a", 0)
	syncs := countSyncs(hook)
	f.must(l.TruncateFullyAndStartAt(10))
	if syncs.Load() != 0 {
		t.Errorf("restarting the empty log needs %d syncs, want none", syncs.Load())
	}
	f.must(l.Flush(10))
	f.powerFails()
	if l := f.open().Get("t", 0); l == nil || l.StartOffset() != 10 {
		t.Error("after a flush and a power failure the log does not start at 10")
	}
}

func TestAStartThatATruncationHasLoweredOutlastsAPowerFailure(t *testing.T) {
	for name, truncate := range map[string]func(*log.Log, int64) error{
		"to an offset": (*log.Log).TruncateTo, "fully": (*log.Log).TruncateFullyAndStartAt,
	} {
		t.Run(name, func(t *testing.T) {
			f := newSteppedFixture(t)
			f.must(truncate(f.startingAtTwo(f.open()), 0))
			f.wantEmptyAfterPowerFailure()
		})
	}
}

func TestALogWhoseLoweredStartIsNotSavedStaysClosedUntilItIs(t *testing.T) {
	f := newSteppedFixture(t)
	hook := f.refusing()
	d := f.open()
	l := f.startingAtTwo(d)
	*hook = func(op vfs.Op, name string) error {
		if op == vfs.OpSync && strings.Contains(name, logfile.LogStartCheckpointFile) {
			return syscall.ENOSPC
		}
		return nil
	}
	if err := l.TruncateTo(0); err == nil || l.Err() == nil {
		t.Fatalf("the truncation returns %v, and the log stays in use", err)
	}
	if _, err := d.Reopen("t", 0); err == nil {
		t.Error("the log opens while the checkpoint has its old start")
	}
	*hook = func(vfs.Op, string) error { return nil }
	kit.MustGet(d.Reopen("t", 0))
	f.wantAllOnline(d)
	f.wantEmptyAfterPowerFailure()
}

// startingAtTwo returns a log with three records, whose durable start offset is 2.
func (f *dirsFixture) startingAtTwo(d *Dirs) *log.Log {
	l := f.committed(d, "/a", 0, "a", "b", "c")
	kit.MustGet(l.RaiseStart(2))
	f.must(l.Flush(3))
	f.must(l.Maintenance().SaveEpochs())
	f.must(d.Checkpoint())
	return l
}

func (f *dirsFixture) wantEmptyAfterPowerFailure() {
	f.t.Helper()
	f.powerFails()
	if l := f.open().Get("t", 0); l.StartOffset() != 0 || l.EndOffset() != 0 {
		f.t.Errorf("the log has the offsets from %d to %d, want an empty log at 0", l.StartOffset(), l.EndOffset())
	}
}

func TestTruncationsShareTheWritesOfTheCheckpoint(t *testing.T) {
	f := newSteppedFixture(t)
	f.o.Paths = []string{"/a"}
	hook := f.refusing()
	d := f.open()
	var logs []*log.Log
	for i := range int32(65) {
		l := f.create(d, "t", i)
		put(t, l, "a")
		f.must(l.Flush(1))
		put(t, l, "b")
		if i > 0 {
			f.must(l.Flush(2))
		}
		logs = append(logs, l)
	}
	f.must(d.Checkpoint())
	held, release, writes := holdFirstSync(hook, logfile.RecoveryPointCheckpointFile)
	var wg sync.WaitGroup
	for _, l := range logs[1:] {
		wg.Go(func() {
			if err := l.TruncateTo(1); err != nil {
				t.Error(err)
			}
		})
	}
	<-held
	for _, l := range logs[1:] {
		awaitRecoveryPoint(t, l, 1)
	}
	f.must(logs[0].TruncateTo(1)) // This log needs no checkpoint, and must not wait for one.
	release()
	wg.Wait()
	if writes.Load() > 2 {
		t.Errorf("64 truncations have written the checkpoint %d times, want at most 2", writes.Load())
	}
	f.wantDurablePoints(1)
}

func awaitRecoveryPoint(t *testing.T, l *log.Log, want int64) {
	kit.Eventually(t, func() error {
		if got := l.RecoveryPoint(); got != want {
			return fmt.Errorf("the recovery point is %d, want %d", got, want)
		}
		return nil
	})
}

// wantDurablePoints checks the recovery points that a power failure leaves in the checkpoint.
func (f *dirsFixture) wantDurablePoints(want int64) {
	f.t.Helper()
	points, err := logfile.ReadOffsetCheckpoint(f.disk.Crash(nil), "/a/"+logfile.RecoveryPointCheckpointFile)
	f.must(err)
	if len(points) == 0 {
		f.t.Fatal("the checkpoint is empty")
	}
	for name, point := range points {
		if point != want {
			f.t.Errorf("the checkpoint has %d for %s, want %d", point, name, want)
		}
	}
}

// The checkpoint on disk is low enough for the truncation, but a higher one is being written.
func TestTruncationOverwritesACheckpointThatWasUnderWay(t *testing.T) {
	f := newSteppedFixture(t)
	hook := f.refusing()
	d := f.open()
	l := f.committed(d, "/a", 0, "a", "b")
	f.must(l.Flush(2))
	held, release, _ := holdFirstSync(hook, logfile.RecoveryPointCheckpointFile)
	errs := make(chan error)
	go func() { errs <- d.writeCheckpoint(d.dirs[0], logfile.RecoveryPointCheckpoint) }()
	<-held
	go func() { errs <- l.TruncateTo(1) }()
	awaitRecoveryPoint(t, l, 1)
	release()
	f.must(<-errs)
	f.must(<-errs)
	f.wantDurablePoints(1)
}
