//go:build unix

package vfs

import (
	"io"

	"golang.org/x/sys/unix"
)

// isDescriptorLocked tests for a lock without taking it. F_GETLK also sees the kinds of locks that
// Lock takes: open file description locks on Linux, and flock(2) locks on macOS and the BSDs.
func isDescriptorLocked(fd uintptr) (locked, known bool) {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart}
	if err := unix.FcntlFlock(fd, unix.F_GETLK, &lock); err != nil {
		return false, false
	}
	return lock.Type != unix.F_UNLCK, true
}
