package web

import (
	"crypto/tls"
	"net"
	"net/http"
	"sync"
)

// connections keeps the number of connections at maxConnections, by closing an old one for each new one. If new ones had to wait
// instead, any 100 clients could make the health checks fail, and a supervisor would restart a healthy node.
type connections struct {
	mu      sync.Mutex
	open    map[net.Conn]*connection
	changes uint64 // counts the changes of all connections, as a clock
}

type connection struct {
	host    string
	idle    bool   // it is between two requests
	changed uint64 // when it was accepted, or its last request began or ended
}

// track is the server's ConnState function. The server calls it with each new connection before it accepts the next.
func (c *connections) track(conn net.Conn, state http.ConnState) {
	excess := c.note(conn, state)
	if secure, ok := excess.(*tls.Conn); ok {
		excess = secure.NetConn() // the Close of TLS waits for a client that does not read
	}
	if excess != nil {
		_ = excess.Close()
	}
}

// note returns the connection to close, or nil.
func (c *connections) note(conn net.Conn, state http.ConnState) (excess net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changes++
	switch state {
	case http.StateNew:
		if len(c.open) >= maxConnections {
			excess = c.leastNeeded()
			delete(c.open, excess)
		}
		host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
		c.open[conn] = &connection{host: host, changed: c.changes}
	case http.StateActive, http.StateIdle:
		if known := c.open[conn]; known != nil {
			known.idle = state == http.StateIdle
			known.changed = c.changes
		}
	default:
		delete(c.open, conn)
	}
	return excess
}

// leastNeeded chooses among the connections of the host that has the most, so that one host cannot push out the others. It takes an
// idle one if there is any, and the one that has not changed for longest.
func (c *connections) leastNeeded() (chosen net.Conn) {
	count := map[string]int{}
	for _, it := range c.open {
		count[it.host]++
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
	for conn, it := range c.open {
		if chosen == nil || before(it, c.open[chosen]) {
			chosen = conn
		}
	}
	return chosen
}
