//go:build unix

package vfs

import (
	"io"

	"golang.org/x/sys/unix"
)

// isDescriptorLocked reports whether a file is locked, without locking it. Lock uses open file
// description locks on Linux, and flock(2) on macOS and the BSDs. F_GETLK detects both kinds.
func isDescriptorLocked(fd uintptr) (locked, known bool) {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart}
	if err := unix.FcntlFlock(fd, unix.F_GETLK, &lock); err != nil {
		return false, false
	}
	return lock.Type != unix.F_UNLCK, true
}
