package server

import (
	"time"

	"gregor/internal/protocol/wire"
)

// CloseStuck closes the connections that owe a response, and have had neither a request nor a response for some time. It returns their
// number, and does not wait.
//
// It is for a disk that hangs. A handler that waits for that disk holds up all requests behind it, also those for other disks, and
// the client would notice only after its own timeout. A long poll looks the same, and its client connects again.
func (s *Server) CloseStuck(silence time.Duration) (closed int) {
	before := int64(time.Since(s.began) - silence)
	return s.closeWhere("a disk does not answer", func(c *Conn) bool { return !c.replies.allSent() && c.active.Load() <= before })
}

// CloseConnections closes the connections that are open now, without their pending responses. It does not wait.
func (s *Server) CloseConnections(reason string) {
	s.closeWhere(reason, func(*Conn) bool { return true })
}

func (s *Server) closeWhere(reason string, selects func(*Conn) bool) (closed int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if !selects(c) {
			continue
		}
		closed++
		go func() {
			c.budget.writeOff()
			if tcp := wire.TCP(c.net); tcp != nil {
				_ = tcp.CloseWrite() // Close tells the client nothing until a running sendfile has returned
			}
			c.close(reason)
		}()
	}
	return closed
}
