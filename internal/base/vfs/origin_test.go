package vfs_test

import (
	"errors"
	"path/filepath"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

func TestAFileKeepsItsOriginAndACopyHasAnother(t *testing.T) {
	for root, fsys := range map[string]vfs.FS{t.TempDir(): vfs.OS{}, "/": vfstest.NewMem(nil)} {
		at := func(name string) string { return filepath.Join(root, name) }
		write := func(name string) vfs.Origin {
			writeErr := errors.Join(fsys.MkdirAll(filepath.Dir(at(name))), vfs.WriteFile(fsys, at(name), []byte("v"), vfs.Synced))
			origin, err := vfs.OriginOf(fsys, at(name))
			if err := errors.Join(writeErr, err); err != nil {
				t.Fatal(err)
			}
			return origin
		}
		first := write("data/file")
		if err := errors.Join(fsys.SyncDir(at("data")), fsys.Rename(at("data"), at("renamed")), fsys.SyncDir(root)); err != nil {
			t.Fatal(err)
		}
		if mem, ok := fsys.(*vfstest.Mem); ok {
			fsys = mem.Crash(nil)
		}
		if same, copied := write("renamed/file"), write("data/file"); same != first || copied.Same(first) {
			t.Errorf("%T: a file has the origin %v, then %v, and its copy has %v", fsys, first, same, copied)
		}
	}
}
