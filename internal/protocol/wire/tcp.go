package wire

import "net"

// TCP returns the TCP connection underneath c, unwrapping TLS if necessary. It returns nil if c
// does not use TCP.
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
