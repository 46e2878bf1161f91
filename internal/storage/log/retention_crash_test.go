package log

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log/logfile"
)

// withDeletedRecords returns a log of five segments with two records each, after l.Flush(synced)
// and l.DeleteRecordsBefore(start).
func (f *fixture) withDeletedRecords(synced, start int64) *Log {
	l := f.rolled(5)
	l.SetHighWatermark(10)
	if err := l.Flush(synced); err != nil {
		f.t.Fatal(err)
	}
	if _, err := l.DeleteRecordsBefore(start); err != nil {
		f.t.Fatal(err)
	}
	return l
}

func TestPowerFailureDuringADeletionLeavesNoHole(t *testing.T) {
	f := newFixture(t)
	mem := f.fs.(*vfstest.Mem)
	disk := f.faulty()
	l := f.withDeletedRecords(10, 8)
	random := rand.New(rand.NewPCG(1, 2))
	var crashed []*vfstest.Mem
	disk.Hook = func(vfs.Op, string) error {
		crashed = append(crashed, mem.Crash(random))
		return nil
	}
	if n, err := l.DeleteOldSegments(context.Background()); n != 4 {
		t.Fatalf("%d segments were deleted with the error %v, want 4", n, err)
	}
	f.opts.RecoveryPoint = 10
	for _, after := range append(crashed, mem.Crash(nil)) {
		f.opts.FS = after
		l = f.open()
		var want []string
		for offset := l.StartOffset(); offset < 10; offset++ {
			want = append(want, fmt.Sprintf("%d:%d", offset, offset))
		}
		f.expect(l, l.StartOffset(), want...)
	}
	if l.StartOffset() != 8 {
		t.Errorf("after the deletion and a power failure the log starts at %d, want 8", l.StartOffset())
	}
}

func TestPowerFailureWhileALogIsEmptiedLeavesNoHole(t *testing.T) {
	f := newFixture(t)
	mem := f.fs.(*vfstest.Mem)
	disk := f.faulty()
	l := f.withDeletedRecords(10, 0)
	random := rand.New(rand.NewPCG(1, 2))
	var crashed []*vfstest.Mem
	disk.Hook = func(vfs.Op, string) error {
		crashed = append(crashed, mem.Crash(random), mem.Crash(random))
		return nil
	}
	if err := l.TruncateFullyAndStartAt(100); err != nil {
		t.Fatal(err)
	}
	for _, after := range crashed {
		f.opts.FS = after
		l = f.open()
		var want []string
		for offset := l.StartOffset(); offset < l.EndOffset(); offset++ {
			want = append(want, fmt.Sprintf("%d:%d", offset, offset))
		}
		f.expect(l, l.StartOffset(), want...)
	}
}

func TestFlushDoesNotWaitForTheDeletionOfSyncedSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		disk := f.faulty()
		l := f.withDeletedRecords(6, 8)
		gate := make(chan struct{})
		disk.Hook = func(op vfs.Op, name string) error {
			if op == vfs.OpRename && strings.Contains(name, logfile.LogSuffix) {
				<-gate
			}
			return nil
		}
		go l.DeleteOldSegments(context.Background())
		synctest.Wait()
		go l.Flush(10)
		synctest.Wait()
		if l.RecoveryPoint() != 10 {
			t.Errorf("during the deletion the log is synced up to %d, want 10", l.RecoveryPoint())
		}
		close(gate)
		synctest.Wait()
		if l.Segments() != 1 {
			t.Errorf("%d segments are left, want 1", l.Segments())
		}
	})
}

func TestDeletionWithoutDescriptorsLeavesNoSegmentBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		disk := f.faulty()
		l := f.withDeletedRecords(10, 8)
		disk.Hook = func(op vfs.Op, _ string) error {
			if op == vfs.OpSyncDir {
				return syscall.EMFILE
			}
			return nil
		}
		_, err := l.DeleteOldSegments(context.Background())
		f.opts.FS = disk.FS
		if left := f.open().Segments(); left != 1 {
			t.Errorf("%d segments are left after the error %v, want 1", left, err)
		}
	})
}
