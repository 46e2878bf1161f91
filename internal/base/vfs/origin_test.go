package vfs

import (
	"errors"
	"path/filepath"
	"testing"
)

func TestAFileKeepsItsOriginAndACopyHasAnother(t *testing.T) {
	for root, fsys := range map[string]FS{t.TempDir(): OS{}, "/": NewMem(nil)} {
		at := func(name string) string { return filepath.Join(root, name) }
		write := func(name string) Origin {
			writeErr := errors.Join(fsys.MkdirAll(filepath.Dir(at(name))), WriteFile(fsys, at(name), []byte("v"), Synced))
			origin, err := OriginOf(fsys, at(name))
			if err := errors.Join(writeErr, err); err != nil {
				t.Fatal(err)
			}
			return origin
		}
		first := write("data/file")
		if err := errors.Join(fsys.SyncDir(at("data")), fsys.Rename(at("data"), at("renamed")), fsys.SyncDir(root)); err != nil {
			t.Fatal(err)
		}
		if mem, ok := fsys.(*Mem); ok {
			fsys = mem.Crash(nil)
		}
		if same, copied := write("renamed/file"), write("data/file"); same != first || copied.Same(first) {
			t.Errorf("%T: a file has the origin %v, then %v, and its copy has %v", fsys, first, same, copied)
		}
	}
}
