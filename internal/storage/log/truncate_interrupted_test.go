package log

import (
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

func TestTruncationThatAKillInterruptsSurvivesAPowerFailure(t *testing.T) {
	f := newFixture(t)
	mem := f.fs.(*vfstest.Mem)
	disk := f.faulty()
	l := f.rolled(1)
	if err := l.Flush(2); err != nil {
		t.Fatal(err)
	}
	disk.Hook = func(op vfs.Op, name string) error {
		if op == vfs.OpSync && strings.HasSuffix(name, logfile.LogSuffix) {
			return logtest.ErrPower
		}
		return nil
	}
	logtest.ExpectError(t, l.TruncateTo(1), logtest.ErrPower)
	l.Maintenance().Abandon()

	f.opts.FS, f.opts.SameBoot = mem, true
	f.expect(f.open(), 0, "0:0")
	f.opts.FS, f.opts.SameBoot = mem.Crash(nil), false
	f.expect(f.open(), 0, "0:0")
}
