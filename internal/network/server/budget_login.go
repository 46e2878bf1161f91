package server

import (
	"errors"
	"io"
	"sync"
)

// Anyone who can reach a port can send bytes to it. So connections that have not finished their TLS
// handshake and SASL login share a small, separate budget, and cannot use up the
// queued.max.request.bytes of authenticated clients.
const (
	loginBudgetBytes = 16 << 20
	// freeLoginBytes is how many bytes a connection may send before its login counts against
	// loginBudgetBytes. A usual handshake and login need less, so any number of clients can
	// reconnect at once. Only max.connections limits the total of these uncounted bytes.
	freeLoginBytes = 16 << 10
	// minLoginCharge is the least number of bytes that a request counts for in the login budget.
	// Even a tiny request needs memory for its response, until the client reads it.
	minLoginCharge = 1 << 10
)

var errLoginBudget = errors.New("the clients that have not logged in have sent too much together (16 MiB), and this one has sent the most")

// loginBudget limits the memory used by connections that have not logged in yet. It counts every
// byte that they receive, because the login may retain any of it.
//
// When the total exceeds loginBudgetBytes, the connection that holds the most bytes is closed.
// Connections never wait for the budget, or an attacker could fill it and lock all other clients
// out.
type loginBudget struct {
	mu   sync.Mutex
	used int
	// holders maps each connection to the number of bytes charged to it. Only connections above
	// freeLoginBytes are listed, and the budget has room for at most 1,024 of those.
	holders map[*Conn]int
}

// hold records that c now holds n bytes. It returns the connections that must be closed to stay
// within the budget, which may include c.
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
			// In a tie, spare c and close the other connection. c has just received data, so its
			// login is making progress.
			if held > most || held == most && largest == c {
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

// mustLogIn reports whether the client has yet to finish its first login with SASL. Only the
// connection's reader goroutine calls it.
func (c *Conn) mustLogIn() bool { return c.login != nil && !c.login.done }

// chargeLogin charges n more received bytes to the memory budget for clients that have not logged
// in. Only the connection's reader goroutine calls it.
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

// endLoginCharge releases the connection's share of the memory budget for logins, after the client
// has authenticated or disconnected. Only the connection's reader goroutine calls it.
func (c *Conn) endLoginCharge() {
	if c.loginBytes > freeLoginBytes {
		c.server.loginBudget.release(c)
	}
	c.loginBytes = 0
}

// handshakeReader charges the bytes of a TLS handshake to the login budget, because crypto/tls
// buffers up to 256 KiB of them.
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

// chargeHandshake charges all bytes that a TLS connection receives to the memory budget for logins,
// until the returned function is called.
func (c *Conn) chargeHandshake() (end func()) {
	secure, ok := c.net.(tlsConn)
	if !ok {
		return func() {}
	}
	secure.ReadFromSocket(handshakeReader{c, secure.NetConn()})
	return func() { secure.ReadFromSocket(secure.NetConn()) }
}
