//go:build unix

package cub

import "syscall"

func access(path string, bits uint32) error { return syscall.Access(path, bits) }
