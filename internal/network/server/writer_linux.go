package server

import "syscall"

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
