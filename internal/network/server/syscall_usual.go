//go:build unix && (!linux || race)

package server

import "syscall"

// The race detector learns from these functions that a read comes after a write.

func readSocket(fd uintptr, b []byte) (int, error)  { return syscall.Read(int(fd), b) }
func writeSocket(fd uintptr, b []byte) (int, error) { return syscall.Write(int(fd), b) }
