//go:build !linux

package server

// poller is a stub on this system, so readers are never suspended and keep their goroutines.
type poller struct{}

func (*poller) add(*Conn) bool    { return false }
func (*poller) remove(*Conn) bool { return false }
func (*poller) close()            {}
