//go:build linux && !race

package server

import (
	"syscall"
	"unsafe"
)

// readSocket and writeSocket use RawSyscall, which is safe because the sockets are non-blocking.
// During a slow ordinary system call, Go's scheduler hands the processor to another thread. That
// would cost about 10% of the time spent on small requests.

func readSocket(fd uintptr, b []byte) (int, error)  { return direct(syscall.SYS_READ, fd, b) }
func writeSocket(fd uintptr, b []byte) (int, error) { return direct(syscall.SYS_WRITE, fd, b) }

func direct(call, fd uintptr, b []byte) (int, error) {
	n, _, errno := syscall.RawSyscall(call, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	if errno != 0 {
		return -1, errno
	}
	return int(n), nil
}
