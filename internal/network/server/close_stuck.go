package server

import (
	"time"

	"gregor/internal/protocol/wire"
)

// CloseStuck closes the connections that have a pending response and have been inactive for the
// given time. It returns their number, and does not wait for them to close.
//
// It is called when a disk hangs. A handler that is blocked on that disk holds up all later
// requests on its connection, even requests for healthy disks, and the client would notice only
// after its own timeout. A long poll cannot be told apart from a stuck request, so its client has
// to reconnect too.
func (s *Server) CloseStuck(silence time.Duration) (closed int) {
	before := int64(time.Since(s.began) - silence)
	return s.closeWhere("a disk does not answer", func(c *Conn) bool { return !c.replies.allSent() && c.active.Load() <= before })
}

// CloseConnections closes all open connections, and discards their pending responses. It does not
// wait for them to close.
func (s *Server) CloseConnections(reason string) {
	s.closeWhere(reason, func(*Conn) bool { return true })
}

// CloseSlow closes the connection of a client that holds memory which other clients wait for. It
// does not wait for the connection to close.
func (c *Conn) CloseSlow() {
	if c.ctx.Err() != nil {
		return
	}
	c.Warn("closing connection: an old client reads converted records too slowly, and others wait for the memory")
	go c.close("client reads too slowly")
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
				// Send FIN now, because Close does not take effect until a blocked sendfile has
				// returned.
				_ = tcp.CloseWrite()
			}
			c.close(reason)
		}()
	}
	return closed
}
