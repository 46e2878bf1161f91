package vfs

import (
	"errors"
	"path/filepath"
	"testing"
)

func TestCheckUnlockedSeesALockAndCreatesNoFile(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, ".lock")
	for _, fsys := range []FS{OS{}, NewMem(nil), &Fault{FS: NewMem(nil), Hook: func(Op, string) error { return nil }}} {
		if err := errors.Join(fsys.MkdirAll(dir), CheckUnlocked(fsys, name)); err != nil {
			t.Fatal(err)
		}
		if _, err := fsys.Stat(name); err == nil {
			t.Errorf("%T: the lock file was created", fsys)
		}
		lock, err := fsys.Lock(name)
		if err != nil {
			t.Fatal(err)
		}
		if _, ok := errors.AsType[*LockedError](CheckUnlocked(fsys, name)); !ok {
			t.Errorf("%T: a lock that is held is not seen", fsys)
		}
		if err := errors.Join(lock.Close(), CheckUnlocked(fsys, name)); err != nil {
			t.Errorf("%T: got %v after the lock was closed", fsys, err)
		}
	}
}
