package web

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
)

// connections limits the number of HTTP connections. At the limit, it closes an old connection for
// each new one. If new connections had to wait instead, idle clients could lock out the health
// checks, and a supervisor would restart a healthy node.
type connections struct {
	limit int

	mu      sync.Mutex
	open    map[net.Conn]*connection
	changes uint64 // logical clock that advances with each state change of a connection
}

// maxCandidates bounds the work of choosing a connection to close. If more connections are open,
// only a random subset is compared.
const maxCandidates = 128

func newConnections(limit int) *connections {
	return &connections{limit: limit, open: map[net.Conn]*connection{}}
}

type connection struct {
	cancel  context.CancelFunc // cancels the connection's requests
	host    string
	idle    bool   // the connection is between two requests
	changed uint64 // value of connections.changes at the last state change
}

// accept is the server's ConnContext function. The server calls it with each new connection before
// it accepts the next.
func (c *connections) accept(ctx context.Context, conn net.Conn) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	excess := c.add(conn, cancel)
	if secure, ok := excess.(*tls.Conn); ok {
		// Close the socket directly, because tls.Conn.Close blocks if the client does not read.
		excess = secure.NetConn()
	}
	if excess != nil {
		_ = excess.Close()
	}
	return ctx
}

// add registers a new connection. If the limit is reached, it returns an older connection, which
// the caller must close.
func (c *connections) add(conn net.Conn, cancel context.CancelFunc) (excess net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changes++
	if len(c.open) >= c.limit {
		excess = c.chooseToClose()
		// Cancel explicitly, because a handler that has not read its request body would not notice
		// that the connection is closed.
		c.open[excess].cancel()
		delete(c.open, excess)
	}
	host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	c.open[conn] = &connection{cancel: cancel, host: host, changed: c.changes}
	return excess
}

// note is the http.Server.ConnState callback. It records a connection's activity, and forgets
// closed connections.
func (c *connections) note(conn net.Conn, state http.ConnState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.open[conn]
	if known == nil {
		return
	}
	c.changes++
	known.idle = state == http.StateIdle
	known.changed = c.changes
	if state == http.StateClosed || state == http.StateHijacked {
		known.cancel()
		delete(c.open, conn)
	}
}

// chooseToClose returns the connection to close. It picks from the host with the most connections,
// so that one host cannot push out the others. Within that host it prefers idle connections, and
// then the least recently active connection.
func (c *connections) chooseToClose() (chosen net.Conn) {
	count := map[string]int{}
	candidates := make([]net.Conn, 0, maxCandidates)
	for conn, it := range c.open {
		count[it.host]++
		candidates = append(candidates, conn)
		if len(candidates) == maxCandidates {
			break
		}
	}
	before := func(a, b *connection) bool {
		switch {
		case count[a.host] != count[b.host]:
			return count[a.host] > count[b.host]
		case a.idle != b.idle:
			return a.idle
		}
		return a.changed < b.changed
	}
	for _, conn := range candidates {
		if chosen == nil || before(c.open[conn], c.open[chosen]) {
			chosen = conn
		}
	}
	return chosen
}
