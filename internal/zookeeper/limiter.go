package zookeeper

import (
	"sync"

	"gregor/internal/base/wake"
)

// requestLimiter implements ZooKeeper's globalOutstandingLimit: the server stops reading from
// connections while too many requests are unanswered. Each connection may always have one request
// in flight, so that no client can block the others.
type requestLimiter struct {
	mu       sync.Mutex
	limit    int // the maximum of unanswered requests over all connections
	share    int // the maximum of unanswered requests for one connection
	maxBytes int64
	requests int
	bytes    int64
	blocked  map[*connLimit]struct{}
}

// connLimit is the state of one connection in the requestLimiter.
type connLimit struct {
	requests int
	wake     chan struct{} // signals the blocked reader to check the limits again
	closed   bool
}

func newRequestLimiter(limit int, maxBytes int64) *requestLimiter {
	return &requestLimiter{limit: limit, share: max(limit/4, 16), maxBytes: maxBytes, blocked: map[*connLimit]struct{}{}}
}

func newConnLimit() *connLimit { return &connLimit{wake: make(chan struct{}, 1)} }

func (g *requestLimiter) mayEnter(p *connLimit, n int) bool {
	return p.requests == 0 || p.requests < g.share && g.requests < g.limit && g.bytes+int64(n) <= g.maxBytes
}

// enter waits until a request of n bytes may be handled. It returns false if the connection was
// closed.
func (g *requestLimiter) enter(p *connLimit, n int) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for !p.closed && !g.mayEnter(p, n) {
		g.blocked[p] = struct{}{}
		g.mu.Unlock()
		<-p.wake
		g.mu.Lock()
		delete(g.blocked, p)
	}
	if p.closed {
		return false
	}
	p.requests++
	g.requests++
	g.bytes += int64(n)
	return true
}

// leave releases the capacity of a finished request of n bytes. To avoid frequent wakeups, it wakes
// this connection only when half of its own limit is free. It wakes all blocked connections when a
// quarter of the global limit becomes free.
func (g *requestLimiter) leave(p *connLimit, n int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	full := g.full()
	p.requests--
	g.requests--
	g.bytes -= int64(n)
	if len(g.blocked) == 0 {
		return
	}
	if p.requests <= g.share/2 {
		wake.Up(p.wake)
	}
	if full && !g.full() {
		for b := range g.blocked {
			wake.Up(b.wake)
		}
	}
}

func (g *requestLimiter) full() bool { return g.requests > g.limit*3/4 || g.bytes > g.maxBytes*3/4 }

// close refuses all further requests of a connection.
func (g *requestLimiter) close(p *connLimit) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p.closed = true
	wake.Up(p.wake)
}

// waiting returns the number of requests that wait for an answer.
func (g *requestLimiter) waiting() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.requests
}

func (g *requestLimiter) waitingOf(p *connLimit) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return p.requests
}
