//go:build linux && !race

package server

import (
	"syscall"
	"unsafe"
)

// Reads and writes use RawSyscall, because the sockets are non-blocking. With a normal system call,
// Go's scheduler would hand the processor to another thread whenever the call is slow, which costs
// a tenth of the time of small requests.

func readSocket(fd uintptr, b []byte) (int, error)  { return direct(syscall.SYS_READ, fd, b) }
func writeSocket(fd uintptr, b []byte) (int, error) { return direct(syscall.SYS_WRITE, fd, b) }

func direct(call, fd uintptr, b []byte) (int, error) {
	n, _, errno := syscall.RawSyscall(call, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	if errno != 0 {
		return -1, errno
	}
	return int(n), nil
}
