package listeners

import (
	"net"
	"sync"

	"gregor/internal/auth/tls"
	"gregor/internal/protocol/wire"
)

// Early has the connections that were accepted before the broker's server ran, by the name of their listener.
type Early map[string][]*wire.EarlyConn

// Close closes them all.
func (e Early) Close() {
	for _, conns := range e {
		for _, c := range conns {
			_ = c.Close()
		}
	}
}

// withEarly returns the listener with those of its early connections in front that it would accept now. They were accepted without
// the settings in the metadata, which may let fewer clients in.
func (s *Set) withEarly(b *Bound, conns []*wire.EarlyConn) net.Listener {
	l := &earlyListener{Listener: b.Socket}
	for _, c := range conns {
		if s.o.Live.Blocked(b.Name) || hasOutdatedTLS(c.Conn) {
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

// earlyListener returns some connections before those of its port.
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

// next returns nil if no connection is left.
func (l *earlyListener) next() *wire.EarlyConn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.conns) == 0 {
		l.conns = nil // frees those that were returned
		return nil
	}
	c := l.conns[0]
	l.conns = l.conns[1:]
	return c
}
