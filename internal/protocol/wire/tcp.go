package wire

import "net"

// TCP is the TCP connection below a connection, which may be encrypted; nil if there is none.
func TCP(c net.Conn) *net.TCPConn {
	for {
		switch below := c.(type) {
		case *net.TCPConn:
			return below
		case interface{ NetConn() net.Conn }:
			c = below.NetConn()
		default:
			return nil
		}
	}
}
