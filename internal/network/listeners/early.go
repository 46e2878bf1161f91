package listeners

import (
	"net"
	"sync"

	"gregor/internal/auth/tls"
	"gregor/internal/protocol/wire"
)

// Early maps listener names to the connections that were accepted before the broker's server
// started.
type Early map[string][]*wire.EarlyConn

// Close closes all connections in e.
func (e Early) Close() {
	for _, conns := range e {
		for _, c := range conns {
			_ = c.Close()
		}
	}
}

// withEarly returns a listener whose Accept first returns conns, and then new connections from b's
// socket. The conns were accepted while the node was starting. Those that the current security
// settings might refuse are closed instead.
func (s *Set) withEarly(b *Bound, conns []*wire.EarlyConn) net.Listener {
	l := &earlyListener{Listener: b.Socket}
	for _, c := range conns {
		// The connection was accepted before the dynamic settings in the metadata were known, and
		// these may be stricter: for example, a trust store from which a CA was removed. Make the
		// client reconnect, so that it is checked against the current settings.
		if s.isBlocked(b.Listener) || hasOutdatedTLS(c.Conn) {
			_ = c.Close()
		} else {
			l.conns = append(l.conns, c)
		}
	}
	return l
}

func hasOutdatedTLS(c net.Conn) bool {
	switch c := c.(type) {
	case *tls.Conn:
		return c.IsOutdated()
	case interface{ NetConn() net.Conn }:
		return hasOutdatedTLS(c.NetConn())
	}
	return false
}

// earlyListener is a listener whose Accept first returns the connections that were accepted while
// the node was starting.
type earlyListener struct {
	net.Listener

	mu    sync.Mutex
	conns []*wire.EarlyConn
}

func (l *earlyListener) Accept() (net.Conn, error) {
	if c := l.next(); c != nil {
		return c, nil
	}
	return l.Listener.Accept()
}

func (l *earlyListener) Close() error {
	for c := l.next(); c != nil; c = l.next() {
		_ = c.Close()
	}
	return l.Listener.Close()
}

// next removes and returns one of the connections that were accepted while the node was starting,
// or nil if none is left.
func (l *earlyListener) next() *wire.EarlyConn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.conns) == 0 {
		l.conns = nil // release the array, which still refers to the returned connections
		return nil
	}
	c := l.conns[0]
	l.conns = l.conns[1:]
	return c
}
