package wire

import "net"

// EarlyConn is a connection that was accepted and read from before its server started. Nothing has
// been written to it. If a listener returns an EarlyConn from Accept, the server processes Received
// first, and then continues to read from Conn.
type EarlyConn struct {
	net.Conn
	Received []byte
}
