package log

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logtest"
)

// If many rolled segments are waiting to be flushed, they are synced concurrently. Syncing them one
// by one would delay a shutdown, which waits for the flush.
func TestBacklogOfSegmentsIsSyncedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const segments, syncTime = 500, 10 * time.Millisecond
		f := newFixture(t)
		f.opts.Config.SegmentBytes = len(logtest.Batch("a"))
		f.opts.FS = &vfs.Fault{FS: f.fs, Hook: func(op vfs.Op, _ string) error {
			if op == vfs.OpSync {
				time.Sleep(syncTime)
			}
			return nil
		}}
		l := f.open()
		for range segments {
			if _, err := l.AppendLeader(logtest.Batch("a"), 0, Client); err != nil {
				t.Fatal(err)
			}
		}
		began := time.Now()
		if err := l.Flush(segments); err != nil {
			t.Fatal(err)
		}
		if syncs := int(time.Since(began) / syncTime); syncs == 0 || syncs > segments/2 {
			t.Errorf("the flush took as long as %d syncs, want 1 to %d", syncs, segments/2)
		}
	})
}
