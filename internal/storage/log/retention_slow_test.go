package log

import (
	"context"
	"testing"

	"gregor/internal/base/vfs"
)

func TestALongDeletionCanBeInterrupted(t *testing.T) {
	const segments = 3 * deletionStep
	f := newFixture(t)
	disk := f.faulty()
	l := f.rolled(segments + 1)
	l.SetHighWatermark(l.EndOffset())
	if _, err := l.DeleteRecordsBefore(2 * segments); err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	disk.Hook = func(vfs.Op, string) error {
		interrupt()
		return nil
	}
	if n, err := l.DeleteOldSegments(ctx); n != deletionStep || err != nil {
		t.Errorf("%d segments were deleted with the error %v, want only the %d of one step", n, err, deletionStep)
	}
	if _, err := l.DeleteOldSegments(context.Background()); l.Segments() != 1 || err != nil {
		t.Errorf("%d segments are left after the error %v, want 1", l.Segments(), err)
	}
}

// The number of syncs for emptying a log must not grow with its number of segments. The replica
// fetcher waits for those syncs, which delays its other partitions.
func TestEmptyingALongLogTakesNoMoreSyncs(t *testing.T) {
	syncsFor := func(segments int) (syncs int) {
		f := newFixture(t)
		disk := f.faulty()
		l := f.rolled(segments)
		disk.Hook = func(op vfs.Op, _ string) error {
			if op == vfs.OpSyncDir {
				syncs++
			}
			return nil
		}
		if err := l.TruncateFullyAndStartAt(1000); err != nil {
			t.Fatal(err)
		}
		return syncs
	}
	if short, long := syncsFor(3), syncsFor(100); long > short {
		t.Errorf("3 segments take %d syncs of the directory, and 100 take %d", short, long)
	}
}
