package log

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log/logfile"
)

// Retention is deleting a segment that was never synced, and the rename of its file blocks. A flush
// runs meanwhile. Once the flush has returned, the flushed records must survive a power failure.
func TestFlushDoesNotPassASegmentThatRetentionIsRemoving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.opts.Config.RetentionBytes = 0
		mem := f.fs.(*vfstest.Mem)
		disk := f.faulty()
		l := f.rolled(2)
		l.SetHighWatermark(2)
		gate := make(chan struct{})
		disk.Hook = func(op vfs.Op, name string) error {
			if op == vfs.OpRename && strings.Contains(name, logfile.LogSuffix) {
				<-gate
			}
			return nil
		}
		go func() {
			if n, err := l.DeleteOldSegments(context.Background()); n != 1 {
				t.Errorf("retention has deleted %d segments with the error %v, want 1", n, err)
			}
		}()
		synctest.Wait()
		var crashed []*vfstest.Mem
		go func() {
			if err := l.Flush(4); err != nil {
				t.Error(err)
			}
			for seed := range uint64(20) {
				crashed = append(crashed, mem.Crash(rand.New(rand.NewPCG(seed, 0))))
			}
		}()
		synctest.Wait()
		close(gate)
		synctest.Wait()
		if len(crashed) == 0 {
			t.Fatal("the flush still waits after the retention")
		}
		for _, after := range crashed {
			f.opts.FS = after
			f.expect(f.open(), 2, "2:2", "3:3")
		}
	})
}
