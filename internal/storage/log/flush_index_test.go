package log

import (
	"context"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

// The fsync of an index must not block readers or retention. If retention deletes the segment
// during the fsync, the flush must not recreate its files.
func TestSegmentIsUsedWhileItsIndexIsSynced(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.SegmentBytes, f.opts.Config.RetentionBytes = len(logtest.Batch("a")), 1
	var l *Log
	var first *segment
	deleted := 0
	f.opts.FS = &vfs.Fault{FS: f.fs, Hook: func(op vfs.Op, name string) (err error) {
		if first == nil || op != vfs.OpSync || !strings.HasSuffix(name, logfile.IndexSuffix) || deleted > 0 {
			return nil
		}
		if !first.mu.TryLock() {
			t.Error("the segment is locked")
			return nil
		}
		first.mu.Unlock()
		deleted, err = l.DeleteOldSegments(context.Background())
		return err
	}}
	l = f.open()
	for _, value := range []string{"a", "b"} {
		if _, err := l.AppendLeader(logtest.Batch(value), 0, Client); err != nil {
			t.Fatal(err)
		}
	}
	l.SetHighWatermark(2)
	first = (*l.segments.Load())[0]
	if err := l.Flush(1); err != nil || deleted != 1 {
		t.Fatalf("%v, %d segments were deleted", err, deleted)
	}
	if vfs.Exists(f.fs, first.path(logfile.TimeIndexSuffix)) {
		t.Error("the deleted segment has a time index")
	}
}
