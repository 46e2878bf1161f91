package vfs_test

import (
	"io/fs"
	"path/filepath"
	"testing"
	"time"

	"gregor/internal/base/vfs"
)

// It must be possible to rename and remove an open file on every operating system, because segments
// are deleted while they are being read.
func TestOpenFileOutlastsItsName(t *testing.T) {
	onBoth(t, func(t *testing.T, fsys vfs.FS, dir string) {
		name := filepath.Join(dir, "f")
		check(vfs.WriteFile(fsys, name, []byte("abc"), vfs.Unsynced))
		f := must(fsys.Open(name))
		defer f.Close()
		wantError(t, "the rename", fsys.Rename(name, name+".deleted"), nil)
		wantError(t, "the removal", fsys.Remove(name+".deleted"), nil)
		p := make([]byte, 3)
		must(f.ReadAt(p, 0))
		wantEqual(t, "the content", string(p), "abc")
		wantError(t, "opening the old name", errorOf(fsys.Reopen(name)), fs.ErrNotExist)
	})
}

func TestFreeSpaceIsPartOfTheTotal(t *testing.T) {
	onBoth(t, func(t *testing.T, fsys vfs.FS, dir string) {
		if free, total, err := fsys.FreeBytes(dir); err != nil || free <= 0 || free > total {
			t.Errorf("got %d of %d bytes free and the error %v, want some and at most all", free, total, err)
		}
	})
}

// TestMemIsStricter checks that the in-memory file system rejects Open on a directory and SyncDir
// on a file, and that its files have no descriptor for sendfile.
func TestMemIsStricter(t *testing.T) {
	m, f := memWith("f", "")
	check(m.MkdirAll("d"))
	wantEqual(t, "whether Open accepts a directory", errorOf(m.Open("d")) == nil, false)
	wantEqual(t, "whether SyncDir accepts a file", m.SyncDir("f") == nil, false)
	_, ok := f.Fd()
	wantEqual(t, "whether a file has a descriptor", ok, false)
}

// vfs.Timed must report every sync of a file and return its error, however the file was opened.
func TestTimedReportsEachSync(t *testing.T) {
	syncs := 0
	fsys, name := vfs.Timed{Synced: func(time.Duration) { syncs++ }}, filepath.Join(t.TempDir(), "f")
	wantError(t, "opening a missing file", errorOf(fsys.Reopen(name)), fs.ErrNotExist)
	for _, open := range []func(string) (vfs.File, error){fsys.Create, fsys.OpenWrite, fsys.Reopen} {
		syncs = 0
		f := must(open(name))
		check(f.Sync())
		check(f.Close())
		wantEqual(t, "the reported syncs", syncs, 1)
		wantEqual(t, "whether the sync of a closed file succeeds", f.Sync() == nil, false)
	}
}
