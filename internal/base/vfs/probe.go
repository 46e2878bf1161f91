package vfs

import (
	"errors"
	"io/fs"
)

// CheckUnlocked returns a *LockedError if a process holds a lock file. Unlike Lock it creates and
// writes nothing, so it also works on a disk that is mounted read-only. The exception is a system
// that cannot test a lock, such as Windows, where CheckUnlocked takes the lock briefly.
func CheckUnlocked(fsys FS, name string) error {
	f, err := fsys.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	locked, known := isLocked(f)
	if locked {
		return &LockedError{Path: name, PID: ownerOf(f).PID}
	}
	if known {
		return nil
	}
	lock, err := fsys.Lock(name)
	if err != nil {
		return err
	}
	return lock.Close()
}

func isLocked(f File) (locked, known bool) {
	if simulated, ok := f.(interface{ IsLocked() bool }); ok {
		return simulated.IsLocked(), true
	}
	if fd, ok := f.Fd(); ok {
		return isDescriptorLocked(fd)
	}
	return false, false
}
