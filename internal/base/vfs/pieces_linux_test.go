package vfs_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/base/vfs"
)

// RemoveInPieces shrinks a file step by step to delete it. It must not shrink a file that is still
// open, or reachable under another name.
func TestRemoveInPiecesSparesOtherUsers(t *testing.T) {
	const size = 3 * vfs.RemovalBytes
	dir := t.TempDir()
	path := func(name string) string { return filepath.Join(dir, name) }
	for _, name := range []string{"alone", "open", "linked", "target"} {
		err := errors.Join(os.WriteFile(path(name), []byte("x"), 0o600), os.Truncate(path(name), size), vfs.OS{}.SyncPiece(path(name), 0))
		if err != nil {
			t.Fatal(err)
		}
	}
	reader, err := vfs.OS{}.Open(path("open"))
	if err := errors.Join(err, os.Link(path("linked"), path("backup")), os.Symlink(path("target"), path("symbolic"))); err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	for _, name := range []string{"alone", "open", "linked", "symbolic"} {
		err := vfs.OS{}.RemoveInPieces(path(name))
		if _, gone := os.Lstat(path(name)); err != nil || gone == nil {
			t.Errorf("%s was not removed: %v", name, err)
		}
	}
	if got, err := reader.Size(); got != size {
		t.Errorf("the open file has %d bytes, want %d: %v", got, size, err)
	}
	for _, name := range []string{"backup", "target"} {
		if info, err := os.Stat(path(name)); err != nil || info.Size() != size {
			t.Errorf("%s is no longer whole: %v, %v", name, info, err)
		}
	}
}
