package tls

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"

	"gregor/internal/protocol/wire"
)

// Listener accepts TLS connections on a listener of TCP.
type Listener struct {
	wire.DeadlineListener
	// UserFromLogin is true if clients log in with SASL. Then a certificate only lets them in, and names no user.
	UserFromLogin bool
	server        *Server
}

// NewListener has the server secure what l accepts.
func NewListener(l net.Listener, s *Server) *Listener {
	return &Listener{DeadlineListener: wire.DeadlineListener{Listener: l}, server: s}
}

// Accept returns a [Conn]. It does not wait for the handshake.
func (l *Listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	secured := l.server.Accept(conn)
	secured.userFromLogin = l.UserFromLogin
	return secured, nil
}

// Conn is the server's end of a connection.
type Conn struct {
	*tls.Conn
	out    *gatherer
	server *Server
	watch  revocationWatch

	accepted      *serverConfig // what was in force when it was accepted
	userFromLogin bool
}

// Accept makes a connection a secure one. The handshake happens in Authenticate, or with the first read or write.
func (s *Server) Accept(conn net.Conn) *Conn {
	out := &gatherer{Conn: conn, in: conn}
	return &Conn{Conn: tls.Server(out, s.outer), out: out, server: s, accepted: s.current.Load()}
}

// IsOutdated reports whether other settings or stores have come into force since the connection was accepted.
func (c *Conn) IsOutdated() bool { return c.accepted != c.server.current.Load() }

// HandshakeContext does the handshake. Its error has the methods Explanation and Subject, for the log.
func (c *Conn) HandshakeContext(ctx context.Context) error {
	err := shakeHands(ctx, c.Conn, &serverHandshake{})
	if errors.As(err, new(*refusal)) {
		_ = c.Close() // Go may take the handshake as complete
	}
	return err
}

// Authenticate does the handshake, and returns the principal of the client's certificate, "" without one.
func (c *Conn) Authenticate(ctx context.Context) (principal string, err error) {
	if err := c.HandshakeContext(ctx); err != nil {
		return "", err
	}
	certs := c.ConnectionState().PeerCertificates
	if len(certs) == 0 {
		return "", nil
	}
	if err := c.watchRevocation(certs); err != nil {
		return "", err
	}
	if c.userFromLogin {
		return "", nil
	}
	name, err := c.server.UserOf(certs[0])
	if err != nil {
		const reason = "its certificate names no user; add a rule for it to ssl.principal.mapping.rules"
		return "", &clientError{shortName(certs[0].RawSubject), refuse(reason, "%v", err)}
	}
	return "User:" + name, nil
}

// Write encrypts b, and hands all of it to the system at once.
func (c *Conn) Write(b []byte) (int, error) {
	pool := c.server.buffers.of(len(b))
	c.out.hold(pool)
	n, err := c.Conn.Write(b)
	ferr := c.out.flush(pool)
	if err == nil {
		err = ferr
	}
	if err != nil {
		n = 0 // nobody knows what has arrived, and a connection that failed once stays failed
	}
	return n, err
}

// NetConn is the TCP connection below.
func (c *Conn) NetConn() net.Conn { return c.out.Conn }

// ReadFromSocket replaces the reader of NetConn. Only the goroutine that reads may call it.
func (c *Conn) ReadFromSocket(r io.Reader) { c.out.in = r }

// Close ends the connection at once. It sends no close_notify, which would wait for a peer that does not read: Kafka's frames have a
// length, so nobody takes half of one for a whole.
func (c *Conn) Close() error {
	c.watch.end()
	return c.out.Conn.Close()
}

// gatherer collects the records that one Write makes: package tls writes each by itself, 16 KB at a time.
type gatherer struct {
	net.Conn
	in io.Reader

	// mu keeps the order when the reader has to write too, for example when the peer changes the key.
	mu   sync.Mutex
	held *[]byte // nil: write at once

	beforeNextWrite func() // only the handshake sets it
}

// buffers hold what is encrypted and not sent. Those that have grown for a large write are kept apart, so that they stay few.
type buffers struct{ small, large sync.Pool }

func (b *buffers) of(bytes int) *sync.Pool {
	if bytes > 64<<10 {
		return &b.large
	}
	return &b.small
}

func (g *gatherer) Read(b []byte) (int, error) { return g.in.Read(b) }

func (g *gatherer) hold(pool *sync.Pool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held, _ = pool.Get().(*[]byte)
	if g.held == nil {
		g.held = new([]byte)
	}
}

func (g *gatherer) Write(b []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.beforeNextWrite != nil {
		g.beforeNextWrite()
		g.beforeNextWrite = nil
	}
	if g.held == nil {
		return g.Conn.Write(b)
	}
	*g.held = append(*g.held, b...)
	return len(b), nil
}

func (g *gatherer) flush(pool *sync.Pool) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	held := g.held
	g.held = nil
	_, err := g.Conn.Write(*held)
	*held = (*held)[:0]
	pool.Put(held)
	return err
}
