package vfs

import (
	"os"

	"golang.org/x/sys/unix"
)

// SyncPiece implements Piecewise. msync is Linux's only fdatasync of a range; no page is mapped for it. sync_file_range would leave
// the pieces in the disk's cache, and the next small sync would have to flush them all.
func (OS) SyncPiece(name string, position int64) error {
	fd, err := openDescriptor(name, os.O_RDWR, 0)
	if err != nil {
		return nil // File.Sync does the work
	}
	defer unix.Close(fd)
	if isWritten(fd, position) {
		return nil
	}
	piece, err := unix.Mmap(fd, position, PieceBytes, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return nil
	}
	defer unix.Munmap(piece)
	if err := unix.Msync(piece, unix.MS_SYNC); err != nil && err != unix.EINTR {
		return &os.PathError{Op: "msync", Path: name, Err: err}
	}
	return nil
}

// isWritten reports whether the system has written a piece by itself. Linux tells that since version 6.5.
func isWritten(fd int, position int64) bool {
	var pages unix.Cachestat_t
	err := unix.Cachestat(uint(fd), &unix.CachestatRange{Off: uint64(position), Len: PieceBytes}, &pages, 0)
	return err == nil && pages.Dirty == 0
}

// RemoveInPieces implements Piecewise. It removes the name first, and shortens the file only if nobody else can read it: a fetch or a
// backup may have it open, or have another link to it.
//
// Pages that sendfile has queued in a socket stay as they are. A truncation only drops pages from the cache, unless it cuts through
// a group of them; with pages of 4 KB such a group is aligned and has at most 2 MB, so none crosses the end of a piece.
func (o OS) RemoveInPieces(name string) error {
	fd, err := openDescriptor(name, os.O_RDWR|unix.O_NOFOLLOW, 0)
	if err != nil {
		return o.Remove(name)
	}
	defer unix.Close(fd) // frees what is left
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

// isOnlyUser reports whether a file is open or mapped nowhere else, in any process: only then does Linux grant a lease for writing.
// Other file systems than local ones may have users that it does not know.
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
