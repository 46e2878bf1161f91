//go:build unix

package vfs

import (
	"io"

	"golang.org/x/sys/unix"
)

// isDescriptorLocked asks whether the file could be locked. The answer includes the locks that Lock takes: those of an open file
// on Linux, and those of flock(2) on macOS and the BSDs.
func isDescriptorLocked(fd uintptr) (locked, known bool) {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart}
	if err := unix.FcntlFlock(fd, unix.F_GETLK, &lock); err != nil {
		return false, false
	}
	return lock.Type != unix.F_UNLCK, true
}
