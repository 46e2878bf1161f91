package server

import (
	"errors"
	"io"
	"sync"
)

// Everybody who reaches a port can send bytes to it. So the connections that have not finished their TLS handshake and their login
// share a small budget of their own, and take nothing from queued.max.request.bytes.
const (
	loginBudgetBytes = 16 << 20
	// freeLoginBytes is what each connection may use outside the budget. A usual handshake and login need less, so any number of
	// clients can reconnect at once. max.connections limits this memory.
	freeLoginBytes = 16 << 10
	// leastLoginBytes is the minimum charge for a request, because its answer needs memory until the client reads it.
	leastLoginBytes = 1 << 10
)

var errLoginBudget = errors.New("the clients that have not logged in have sent too much together (16 MiB), and this one has sent the most")

// loginBudget counts all that a connection receives until it is logged in, because a login can keep any part of it.
//
// Nobody waits for this budget: whoever had filled it would keep all others out. When it is used up, the connection that has the most
// is closed instead. So a login is interrupted only if it is the largest, and all logins together exceed loginBudgetBytes.
type loginBudget struct {
	mu      sync.Mutex
	used    int
	holders map[*Conn]int // more than freeLoginBytes each, so there are at most 1,024
}

// hold notes that a connection has n bytes now, and returns the connections to close. It may be among them.
func (b *loginBudget) hold(c *Conn, n int) (excess []*Conn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.holders == nil {
		b.holders = map[*Conn]int{}
	}
	b.used += n - b.holders[c]
	b.holders[c] = n
	for b.used > loginBudgetBytes {
		largest, most := c, b.holders[c]
		for other, held := range b.holders {
			if held > most || held == most && largest == c { // in a tie, the connection that makes progress stays open
				largest, most = other, held
			}
		}
		b.used -= most
		delete(b.holders, largest)
		excess = append(excess, largest)
	}
	return excess
}

func (b *loginBudget) release(c *Conn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= b.holders[c]
	delete(b.holders, c)
}

// mustLogIn reports whether the client has yet to finish its first login with SASL. Only the reader calls it.
func (c *Conn) mustLogIn() bool { return c.login != nil && !c.login.done }

// chargeLogin counts n more bytes of a client that has not logged in. Only the reader calls it.
func (c *Conn) chargeLogin(n int) error {
	c.loginBytes += n
	if c.loginBytes <= freeLoginBytes {
		return nil
	}
	for _, excess := range c.server.loginBudget.hold(c, c.loginBytes) {
		excess.Refuse(errLoginBudget)
	}
	if c.ctx.Err() != nil {
		return errConnClosing
	}
	return nil
}

// endLoginCharge returns the connection's share, when the client is known or has gone. Only the reader calls it.
func (c *Conn) endLoginCharge() {
	if c.loginBytes > freeLoginBytes {
		c.server.loginBudget.release(c)
	}
	c.loginBytes = 0
}

// handshakeReader charges the bytes of a TLS handshake, of which package tls keeps up to 256 KiB.
type handshakeReader struct {
	conn   *Conn
	socket io.Reader
}

func (r handshakeReader) Read(p []byte) (int, error) {
	n, err := r.socket.Read(p)
	if err != nil {
		return n, err
	}
	return n, r.conn.chargeLogin(n)
}

// chargeHandshake charges what a TLS connection receives, until the caller calls end.
func (c *Conn) chargeHandshake() (end func()) {
	secure, ok := c.net.(tlsConn)
	if !ok {
		return func() {}
	}
	secure.ReadFromSocket(handshakeReader{c, secure.NetConn()})
	return func() { secure.ReadFromSocket(secure.NetConn()) }
}
