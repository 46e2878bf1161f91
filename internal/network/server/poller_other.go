//go:build !linux

package server

// poller is a stub outside Linux. An idle connection therefore keeps its reading goroutine.
type poller struct{}

type pollState struct{}

func (*poller) add(*Conn) bool    { return false }
func (*poller) forget(*Conn) bool { return false }
func (*poller) close()            {}
