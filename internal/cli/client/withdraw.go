package client

import (
	"net"
	"sync/atomic"
)

// withdrawingConn is reset instead of closed if nothing has arrived since its last request.
//
// After a normal close, the kernel goes on sending for minutes. A request that a tool has given up
// during an outage of the network could then take effect after the tool's later requests, or after
// the tool has ended. A reset discards what the broker's machine has not yet received.
type withdrawingConn struct {
	net.Conn
	tcp       *net.TCPConn // tcp is Conn, or the connection below its TLS.
	isWaiting atomic.Bool
}

func (c *withdrawingConn) Write(p []byte) (int, error) {
	c.isWaiting.Store(true)
	return c.Conn.Write(p)
}

func (c *withdrawingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.isWaiting.Store(false)
	}
	return n, err
}

func (c *withdrawingConn) Close() error {
	if c.isWaiting.Load() {
		_ = c.tcp.SetLinger(0) // This fails only for a connection that is closed already.
	}
	return c.Conn.Close()
}
