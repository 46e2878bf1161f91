//go:build unix && (!linux || race)

package server

import "syscall"

// These versions of readSocket and writeSocket use syscall.Read and syscall.Write. Unlike raw
// system calls, those functions tell the race detector that a read happens after the write that
// sent its data.

func readSocket(fd uintptr, b []byte) (int, error)  { return syscall.Read(int(fd), b) }
func writeSocket(fd uintptr, b []byte) (int, error) { return syscall.Write(int(fd), b) }
