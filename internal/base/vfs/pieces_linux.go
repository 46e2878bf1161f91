package vfs

import (
	"os"

	"golang.org/x/sys/unix"
)

// SyncPiece implements Piecewise. It maps the piece only to call msync, which is Linux's only way
// to fdatasync part of a file. sync_file_range is not enough: it leaves the data in the disk's
// write cache, and the next fsync would have to flush all of it.
func (OS) SyncPiece(name string, position int64) error {
	fd, err := openDescriptor(name, os.O_RDWR, 0)
	if err != nil {
		return nil // The caller's File.Sync will write the piece.
	}
	defer func() { _ = unix.Close(fd) }()
	if isWritten(fd, position) {
		return nil
	}
	piece, err := unix.Mmap(fd, position, PieceBytes, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return nil
	}
	defer func() { _ = unix.Munmap(piece) }()
	if err := unix.Msync(piece, unix.MS_SYNC); err != nil && err != unix.EINTR {
		return &os.PathError{Op: "msync", Path: name, Err: err}
	}
	return nil
}

// isWritten reports whether the piece at position has no dirty pages. It always returns false
// before Linux 6.5, which added cachestat.
func isWritten(fd int, position int64) bool {
	var pages unix.Cachestat_t
	err := unix.Cachestat(uint(fd), &unix.CachestatRange{Off: uint64(position), Len: PieceBytes}, &pages, 0)
	return err == nil && pages.Dirty == 0
}

// RemoveInPieces implements Piecewise. It unlinks the file, and then frees its blocks by truncating
// it in steps of RemovalBytes. It does not truncate a file that somebody can still read, through an
// open descriptor or another hard link.
//
// A socket may still hold cached pages of the file from sendfile, and their content must not
// change. A truncation changes it only if the new size falls inside a folio, a group of pages that
// the kernel caches together. That cannot happen here. With 4 KB pages, a folio is aligned and at
// most 2 MB large, so every multiple of RemovalBytes is a folio boundary.
func (o OS) RemoveInPieces(name string) error {
	fd, err := openDescriptor(name, os.O_RDWR|unix.O_NOFOLLOW, 0)
	if err != nil {
		return o.Remove(name)
	}
	defer func() { _ = unix.Close(fd) }() // Closing frees the remaining blocks.
	if err := o.Remove(name); err != nil {
		return err
	}
	var st unix.Stat_t
	if unix.Fstat(fd, &st) != nil || st.Nlink > 0 || st.Size <= RemovalBytes || os.Getpagesize() != 4096 || !isOnlyUser(fd) {
		return nil
	}
	for size := (st.Size - 1) / RemovalBytes * RemovalBytes; size > 0; size -= RemovalBytes {
		if unix.Ftruncate(fd, size) != nil {
			break
		}
	}
	return nil
}

// isOnlyUser reports whether no other descriptor or mapping of the file exists in any process.
// Linux grants a write lease only in that case. The result is false for file systems that are not
// local, which may have users that the kernel does not know.
func isOnlyUser(fd int) bool {
	if !isLocal(fd) {
		return false
	}
	if _, err := unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		return false
	}
	_, err := unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_UNLCK)
	return err == nil
}
