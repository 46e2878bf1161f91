package vfs_test

import (
	"errors"
	"path/filepath"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

func TestCheckUnlockedSeesALockAndCreatesNoFile(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, ".lock")
	for _, fsys := range []vfs.FS{
		vfs.OS{}, vfstest.NewMem(nil), &vfs.Fault{FS: vfstest.NewMem(nil), Hook: func(vfs.Op, string) error { return nil }},
	} {
		if err := errors.Join(fsys.MkdirAll(dir), vfs.CheckUnlocked(fsys, name)); err != nil {
			t.Fatal(err)
		}
		if _, err := fsys.Stat(name); err == nil {
			t.Errorf("%T: the lock file was created", fsys)
		}
		lock, err := fsys.Lock(name)
		if err != nil {
			t.Fatal(err)
		}
		if _, ok := errors.AsType[*vfs.LockedError](vfs.CheckUnlocked(fsys, name)); !ok {
			t.Errorf("%T: a lock that is held is not seen", fsys)
		}
		if err := errors.Join(lock.Close(), vfs.CheckUnlocked(fsys, name)); err != nil {
			t.Errorf("%T: got %v after the lock was closed", fsys, err)
		}
	}
}
