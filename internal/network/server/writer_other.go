//go:build !linux

package server

import "syscall"

// cork does nothing, because TCP_CORK exists only on Linux.
type cork struct{}

func (cork) set(syscall.RawConn, bool) {}
