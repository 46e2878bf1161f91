package log

import (
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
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
		if op == vfs.OpSync && strings.HasSuffix(name, logSuffix) {
			return errPower
		}
		return nil
	}
	expectError(t, l.TruncateTo(1), errPower)
	l.abandon()

	f.opts.FS, f.opts.SameBoot = mem, true
	f.expect(f.open(), 0, "0:0")
	f.opts.FS, f.opts.SameBoot = mem.Crash(nil), false
	f.expect(f.open(), 0, "0:0")
}
