package server

import (
	"net"
	"syscall"

	"gregor/internal/protocol/wire"

	"golang.org/x/sys/unix"
)

// queuedBytes returns how many bytes of the send buffer the client has not acknowledged, or 0 if
// that is unknown.
func queuedBytes(c net.Conn) (queued int) {
	tcp := wire.TCP(c)
	if tcp == nil {
		return 0
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { queued, _ = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
	}
	return queued
}

// cork makes the kernel send only full packets (TCP_CORK). It holds the state of set, to avoid an
// allocation per call.
type cork struct {
	value int
	apply func(fd uintptr)
}

// set switches the cork on or off. Switching it off sends the bytes that were held back. Otherwise
// they leave after 200 ms.
func (c *cork) set(raw syscall.RawConn, on bool) {
	if c.apply == nil {
		c.apply = func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_CORK, c.value) }
	}
	c.value = 0
	if on {
		c.value = 1
	}
	_ = raw.Control(c.apply)
}
