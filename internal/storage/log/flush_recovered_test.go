package log

import (
	"testing"

	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log/logtest"
)

// After the process is killed, recovery keeps records that were never flushed. A producer's retry
// of them would be acknowledged as a duplicate. So with flush.messages=1 they must be flushed, and
// survive a later power failure.
func TestRecoveredRecordsAreFlushedIfTheTopicRequiresIt(t *testing.T) {
	f := newFixture(t)
	mem := f.fs.(*vfstest.Mem)
	f.append(f.open(), logtest.Batch("a"))
	for _, dir := range []string{"/", "/data", "/data/t-0"} {
		if err := mem.SyncDir(dir); err != nil {
			t.Fatal(err)
		}
	}
	mem.Kill()
	cfg := *DefaultConfig()
	cfg.FlushMessages = 1
	f.opts.SameBoot = true
	l := f.open()
	l.SetConfig(&cfg)
	if err := l.FlushRecovered(); err != nil {
		t.Fatal(err)
	}
	f.expect(l, 0, "0:a")
	f.opts.FS = mem.Crash(nil)
	f.opts.SameBoot = false
	f.expect(f.open(), 0, "0:a")
}
