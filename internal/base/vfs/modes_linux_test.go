package vfs_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
)

func TestOtherUsersHaveNoAccessToNewFilesAndDirectories(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0))
	root, disk := t.TempDir(), vfs.OS{}
	opened, err := disk.OpenWrite(filepath.Join(root, "opened"))
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(opened.Close(), disk.MkdirAll(filepath.Join(root, "a/b")), disk.MkdirAll(filepath.Join(root, "c")),
		vfs.ReplaceFile(disk, filepath.Join(root, "replaced"), nil, vfs.Synced))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]fs.FileMode{"opened": 0o640, "replaced": 0o640, "a": 0o750, "a/b": 0o750, "c": 0o750} {
		info, err := os.Stat(filepath.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		if got := info.Mode().Perm(); got != want {
			t.Errorf("%s has the mode %v, want %v", name, got, want)
		}
	}
}
