//go:build !linux

package server

// poller takes no connection on this system, so each reader keeps its goroutine.
type poller struct{}

func (*poller) add(*Conn) bool    { return false }
func (*poller) remove(*Conn) bool { return false }
func (*poller) close()            {}
