//go:build !linux

package server

import (
	"net"
	"syscall"
)

// queuedBytes returns 0, which stands for an unknown number.
func queuedBytes(net.Conn) int { return 0 }

// cork does nothing, because TCP_CORK exists only on Linux.
type cork struct{}

func (cork) set(syscall.RawConn, bool) {}
