package vfs

import (
	"errors"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/windows"

	"gregor/internal/base/backoff"
)

// openFile is like os.OpenFile, but allows the file to be renamed and deleted while it is open. A
// log renames and deletes segments that readers still have open.
func openFile(name string, flag int, _ os.FileMode) (*os.File, error) {
	p, err := windows.UTF16PtrFromString(systemPath(name))
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: name, Err: err}
	}
	access := uint32(windows.GENERIC_READ)
	if flag&os.O_RDWR != 0 {
		access |= windows.GENERIC_WRITE
	}
	mode := uint32(windows.OPEN_EXISTING)
	switch {
	case flag&os.O_TRUNC != 0:
		mode = windows.CREATE_ALWAYS
	case flag&os.O_CREATE != 0:
		mode = windows.OPEN_ALWAYS
	}
	share := uint32(windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE)
	h, err := windows.CreateFile(p, access, share, nil, mode, windows.FILE_ATTRIBUTE_NORMAL, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: name, Err: err}
	}
	return os.NewFile(uintptr(h), name), nil
}

// Rename implements FS. Windows refuses while a reader or a virus scanner has the target or a file
// in the directory open, so Rename tries again for a while.
func (OS) Rename(oldName, newName string) error {
	pauses := backoff.Backoff{First: time.Millisecond, Max: time.Minute}
	for {
		err := os.Rename(systemPath(oldName), systemPath(newName))
		pause := pauses.Next()
		if !IsInUse(err) || pause > longestRenamePause(oldName) {
			return err
		}
		time.Sleep(pause)
	}
}

// longestRenamePause returns the longest backoff between the attempts of Rename. Rename gives up
// once the backoff would exceed it. The limit is lower for a directory, because waiting for one
// delays other partitions, and package log retries a failed directory rename later anyway.
func longestRenamePause(name string) time.Duration {
	if info, err := os.Stat(systemPath(name)); err == nil && info.IsDir() {
		return time.Second / 2
	}
	return 2 * time.Second
}

// Remove implements FS.
func (OS) Remove(name string) error { return os.Remove(systemPath(name)) }

// ReadDir implements FS.
func (OS) ReadDir(name string) ([]os.DirEntry, error) { return os.ReadDir(systemPath(name)) }

func datasync(f *os.File) error { return f.Sync() }

// SyncDir implements FS. It does nothing, because NTFS journals the changes of directories.
func (OS) SyncDir(string) error { return nil }

// FreeBytes implements FS.
func (OS) FreeBytes(name string) (free, total int64, err error) {
	p, err := windows.UTF16PtrFromString(strings.TrimSuffix(systemPath(name), `\`) + `\`)
	if err != nil {
		return 0, 0, err
	}
	var avail, size, all uint64
	if err := windows.GetDiskFreeSpaceEx(p, &avail, &size, &all); err != nil {
		return 0, 0, &os.PathError{Op: "GetDiskFreeSpaceEx", Path: name, Err: err}
	}
	return int64(avail), int64(size), nil
}

// lockAt is the offset of the byte that Lock locks. It is far beyond the content, because other
// processes must read the holder's id and cannot read a locked range.
const lockAt = 1 << 30

// Lock implements FS, with LockFileEx.
func (OS) Lock(name string) (Lock, error) {
	f, err := openFile(name, os.O_RDWR|os.O_CREATE, 0)
	if err != nil {
		return nil, err
	}
	err = windows.LockFileEx(windows.Handle(f.Fd()), windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY,
		0, 1, 0, &windows.Overlapped{Offset: lockAt})
	if err != nil {
		defer f.Close()
		if !errors.Is(err, windows.ERROR_LOCK_VIOLATION) && !errors.Is(err, windows.ERROR_IO_PENDING) {
			return nil, &os.PathError{Op: "lock", Path: name, Err: err}
		}
		return nil, &LockedError{Path: name, PID: ownerOf(f).PID}
	}
	return newFileLock(f)
}

// unlock does nothing, because on Windows no child process gets the handle of a lock file.
func unlock(*os.File) {}

// BootID implements FS. It returns "", because Windows has no boot id.
func (OS) BootID() string { return "" }

// isSameFile always returns true: Windows lets nobody rename or remove a file that os.OpenFile has
// opened, so opening its name again yields the same file.
func isSameFile(created, reopened uintptr) bool { return true }
