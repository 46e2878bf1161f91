package wire

import "net"

// EarlyConn is a connection that was accepted before its server ran. Nothing has been written to it. A listener may return it from
// Accept. The server then uses Conn, and takes Received as its first bytes.
type EarlyConn struct {
	net.Conn
	Received []byte
}
