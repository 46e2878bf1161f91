//go:build unix

package vfs

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// openFile is like os.OpenFile, but does not try to register the file with the runtime's poller.
// That attempt costs six system calls, and fails for regular files anyway.
func openFile(name string, flag int, perm os.FileMode) (*os.File, error) {
	fd, err := openDescriptor(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), name), nil
}

// openDescriptor opens a file with O_NOATIME where that is allowed. Otherwise startup would update
// the access time of each file that it reads, and the system would have to write all their inodes.
func openDescriptor(name string, flag int, perm os.FileMode) (int, error) {
	optional := noAccessTime
	for {
		fd, err := unix.Open(name, flag|optional|unix.O_CLOEXEC, uint32(perm))
		switch {
		case err == nil:
			return fd, nil
		case errors.Is(err, unix.EPERM) && optional != 0: // O_NOATIME is allowed only to the file's owner.
			optional = 0
		case !errors.Is(err, unix.EINTR):
			return -1, &os.PathError{Op: "open", Path: name, Err: err}
		}
	}
}

// ReadDir implements FS.
func (OS) ReadDir(name string) ([]fs.DirEntry, error) {
	d, err := openFile(name, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = d.Close() }()
	list, err := d.ReadDir(-1)
	slices.SortFunc(list, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return list, err
}

// Remove implements FS. Unlike os.Remove, it does not also try rmdir if the file is missing.
func (OS) Remove(name string) error {
	switch err := unix.Unlink(name); {
	case err == nil:
		return nil
	case errors.Is(err, unix.ENOENT):
		return &os.PathError{Op: "remove", Path: name, Err: err}
	}
	return os.Remove(name)
}

// smallFileBytes is the size limit of ReadSmall, which reads only smaller files.
const smallFileBytes = 2048

// ReadSmall implements SmallReader.
func (OS) ReadSmall(name string) ([]byte, error) {
	fd, err := openDescriptor(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = unix.Close(fd) }()
	var buf [smallFileBytes]byte
	for size := 0; size < len(buf); {
		switch n, err := unix.Pread(fd, buf[size:], int64(size)); {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return nil, &os.PathError{Op: "read", Path: name, Err: err}
		case n == 0:
			return append([]byte{}, buf[:size]...), nil
		default:
			size += n
		}
	}
	return nil, ErrNotSmall
}

// Rename implements FS. Unlike os.Rename, it does not first check whether newName is a directory.
func (OS) Rename(oldName, newName string) error {
	for {
		err := unix.Rename(oldName, newName)
		if err == nil {
			return nil
		}
		if !errors.Is(err, unix.EINTR) {
			return &os.LinkError{Op: "rename", Old: oldName, New: newName, Err: err}
		}
	}
}

// SyncDir implements FS.
func (OS) SyncDir(name string) error {
	d, err := os.Open(name)
	if err != nil {
		return err
	}
	err = d.Sync()
	return cmp.Or(err, d.Close())
}

// FreeBytes implements FS.
func (OS) FreeBytes(name string) (free, total int64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(name, &st); err != nil {
		return 0, 0, &os.PathError{Op: "statfs", Path: name, Err: err}
	}
	return int64(st.Bavail) * int64(st.Bsize), int64(st.Blocks) * int64(st.Bsize), nil
}

// isSameFile reports whether two descriptors refer to one file.
func isSameFile(created, reopened uintptr) bool {
	var a, b unix.Stat_t
	return unix.Fstat(int(created), &a) == nil && unix.Fstat(int(reopened), &b) == nil && a.Dev == b.Dev && a.Ino == b.Ino
}
