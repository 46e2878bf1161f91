//go:build unix && (!linux || race)

package server

import "syscall"

// These variants use syscall.Read and syscall.Write, from which the race detector learns that a
// read happens after the matching write.

func readSocket(fd uintptr, b []byte) (int, error)  { return syscall.Read(int(fd), b) }
func writeSocket(fd uintptr, b []byte) (int, error) { return syscall.Write(int(fd), b) }
