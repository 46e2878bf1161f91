package log

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

// A move between log directories closes a log while a background flush may be running. Close must
// not count on the syncs that this flush has only begun.
func TestCloseDuringAFlush(t *testing.T) {
	for name, secondMs := range map[string]int64{"one segment": 0, "a rolled segment": 2000} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.opts.Config.SegmentMs = 1000
				disk := f.fs.(*vfstest.Mem)
				faulty := f.faulty()
				l := f.open()
				f.append(l, logtest.BatchAt(logtest.EpochMs, "a"))
				f.append(l, logtest.BatchAt(logtest.EpochMs+secondMs, "b"))
				var wasSlow atomic.Bool
				faulty.Hook = func(op vfs.Op, name string) error {
					if op == vfs.OpSyncDir && name == "/data" && !wasSlow.Swap(true) {
						time.Sleep(time.Minute)
					}
					return nil
				}
				flushed := make(chan error)
				go func() { flushed <- l.Flush(1) }()
				time.Sleep(time.Second)
				kit.Must(t, l.Close())
				f.opts.FS = disk.Crash(nil)
				kit.Must(t, <-flushed)
				f.expect(f.open(), 0, "0:a", "1:b")
			})
		})
	}
}
