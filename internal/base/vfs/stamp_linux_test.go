package vfs_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/test/kit"
)

func TestStampNoticesAWriteThatPreservesSizeAndTime(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys")
	write := func(text string) vfs.Stamp {
		kit.Must(t, os.WriteFile(path, []byte(text), 0o600))
		kit.Must(t, os.Chtimes(path, time.Unix(1, 0), time.Unix(1, 0)))
		return kit.MustGet(vfs.StampOf(path))
	}
	old := write("old")
	if !old.Equal(kit.MustGet(vfs.StampOf(path))) {
		t.Error("an untouched file counts as changed")
	}
	// Repeat the write, because the kernel's clock for files advances in coarse steps.
	kit.Until(t, "the file counts as changed", func() bool { return !write("new").Equal(old) })
}
