package vfs

import (
	"bytes"
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

const noAccessTime = unix.O_NOATIME

// datasync calls fdatasync, which syncs the content and the size of a file but not its timestamps.
// That often saves a write to the journal of the file system.
func datasync(f *os.File) error {
	for {
		err := unix.Fdatasync(int(f.Fd()))
		if err == nil {
			return nil
		}
		if !errors.Is(err, unix.EINTR) {
			return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
		}
	}
}

// Lock implements FS. The lock belongs to the open file (F_OFD_SETLK), so two nodes in one process
// exclude each other, and it conflicts with the POSIX locks that Apache Kafka's Java takes.
func (OS) Lock(name string) (Lock, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	lock := unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart}
	err = unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &lock)
	if err != nil {
		defer func() { _ = f.Close() }()
		if !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.EACCES) {
			return nil, &os.PathError{Op: "lock", Path: name, Err: err}
		}
		holder := unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart}
		if err := unix.FcntlFlock(f.Fd(), unix.F_GETLK, &holder); err == nil && holder.Pid > 0 {
			return nil, &LockedError{Path: name, PID: int(holder.Pid)}
		}
		return nil, &LockedError{Path: name, PID: ownerOf(f).PID}
	}
	return newFileLock(f)
}

// unlock releases the lock of a file. If that fails, closing the file releases it.
func unlock(f *os.File) {
	_ = unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_UNLCK, Whence: io.SeekStart})
}

// BootID implements FS.
func (OS) BootID() string {
	b, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return string(bytes.TrimSpace(b))
}
