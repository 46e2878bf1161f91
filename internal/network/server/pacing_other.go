//go:build !linux

package server

import "net"

// stopLocalPacing does nothing outside Linux.
func stopLocalPacing(*net.TCPConn) {}
