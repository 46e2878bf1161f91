package vfs_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/base/vfs"
)

func wantLocked(t *testing.T, err error, name string) {
	t.Helper()
	if got, ok := err.(*vfs.LockedError); !ok || *got != (vfs.LockedError{name, os.Getpid()}) {
		t.Fatalf("got the error %v, want that %s is locked by this process", err, name)
	}
}

// TestLockExcludes checks that a lock stays held until its holder closes it. A failed attempt to
// take it, which opens and closes the same file, must not release it.
func TestLockExcludes(t *testing.T) {
	onBoth(t, func(t *testing.T, fsys vfs.FS, dir string) {
		name := filepath.Join(dir, "lock")
		lock := must(fsys.Lock(name))
		wantEqual(t, "the owner", vfs.ReadOwner(fsys, name), vfs.Owner{PID: os.Getpid()})
		for range 2 {
			wantLocked(t, errorOf(fsys.Lock(name)), name)
		}
		check(lock.Close())
		lock, err := fsys.Lock(name)
		wantError(t, "taking the lock after it was closed", err, nil)
		check(lock.Close())
	})
}

// The lock file stores the id of the system boot. Taking the lock keeps that id, and only NoteBoot
// changes it. A shorter new id must leave no trailing bytes of the old one.
func TestLockKeepsTheBootID(t *testing.T) {
	onBoth(t, func(t *testing.T, fsys vfs.FS, dir string) {
		name := filepath.Join(dir, "lock")
		wantEqual(t, "the owner of a missing file", vfs.ReadOwner(fsys, name), vfs.Owner{})
		check(vfs.WriteFile(fsys, name, []byte("1234567890\nthe earlier boot\n"), vfs.Unsynced))
		lock := must(fsys.Lock(name))
		defer lock.Close()
		wantEqual(t, "the new owner", vfs.ReadOwner(fsys, name), vfs.Owner{os.Getpid(), "the earlier boot"})
		check(lock.NoteBoot("now"))
		wantEqual(t, "the owner after NoteBoot", vfs.ReadOwner(fsys, name), vfs.Owner{os.Getpid(), "now"})
	})
}

// TestOwnerOfForeignFiles checks that ReadOwner reports no owner for a lock file without a valid
// process id.
func TestOwnerOfForeignFiles(t *testing.T) {
	for text, want := range map[string]vfs.Owner{
		"": {}, "text": {}, "-5\n": {}, "\x00\x00": {}, "12": {PID: 12}, "12\r\nboot\r\n  ": {12, "boot"},
	} {
		m, _ := memWith("lock", text)
		wantEqual(t, fmt.Sprintf("the owner in %q", text), vfs.ReadOwner(m, "lock"), want)
	}
}

// TestLockedErrorNamesTheHolder checks that the message has the process id if it is known.
func TestLockedErrorNamesTheHolder(t *testing.T) {
	wantEqual(t, "with a process id", (&vfs.LockedError{"/d/.lock", 12}).Error(), "/d/.lock is locked by process 12")
	wantEqual(t, "without one", (&vfs.LockedError{Path: "/d/.lock"}).Error(), "/d/.lock is locked by another process")
}
