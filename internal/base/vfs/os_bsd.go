//go:build unix && !linux

package vfs

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// noAccessTime stands in for O_NOATIME, which only Linux has.
const noAccessTime = 0

func datasync(f *os.File) error { return f.Sync() }

// Lock implements FS, with flock(2).
func (OS) Lock(name string) (Lock, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		defer f.Close()
		if !errors.Is(err, unix.EWOULDBLOCK) {
			return nil, &os.PathError{Op: "lock", Path: name, Err: err}
		}
		return nil, &LockedError{Path: name, PID: ownerOf(f).PID}
	}
	return newFileLock(f)
}

// unlock releases the lock of a file. If that fails, closing the file releases it.
func unlock(f *os.File) { _ = unix.Flock(int(f.Fd()), unix.LOCK_UN) }

// BootID implements FS. It returns the boot session id on macOS, and "" on the BSDs, which have no
// reliable id.
func (OS) BootID() string {
	id, err := unix.Sysctl("kern.bootsessionuuid")
	if err != nil {
		return ""
	}
	return id
}
