package log

import (
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logtest"
)

// A truncation lowers the synced offset before it knows whether it can begin.
func TestBackgroundFlushIsRepeatedAfterATruncationThatCouldNotBegin(t *testing.T) {
	f := newFixture(t)
	disk := f.faulty()
	l := f.rolled(1)
	l.OnFlushed(func() {})
	l.FlushInBackground(2)
	l.flush.awaitIdle()
	works := disk.Hook
	disk.Hook = func(op vfs.Op, _ string) error {
		if op == vfs.OpCreate {
			return syscall.EMFILE
		}
		return nil
	}
	logtest.ExpectError(t, l.TruncateTo(1), syscall.EMFILE)
	disk.Hook = works
	l.FlushInBackground(2)
	l.flush.awaitIdle()
	if got := l.SyncedEnd(); got != 2 {
		t.Errorf("the log is synced up to %d, want 2", got)
	}
}
