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

// Listener wraps a TCP listener with TLS.
type Listener struct {
	wire.DeadlineListener
	// UserFromLogin is set if clients log in with SASL. A client certificate is then still
	// verified, but does not determine the principal.
	UserFromLogin bool
	server        *Server
}

// NewListener returns a listener that secures the connections of l with s.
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
	out    *batchingConn
	server *Server
	watch  revocationWatch

	accepted      *serverConfig // the server's configuration when the connection was accepted
	userFromLogin bool
}

// Accept wraps an accepted connection with TLS. The handshake runs in Authenticate, or with the
// first read or write.
func (s *Server) Accept(conn net.Conn) *Conn {
	out := &batchingConn{Conn: conn, in: conn}
	return &Conn{Conn: tls.Server(out, s.outer), out: out, server: s, accepted: s.current.Load()}
}

// IsOutdated reports whether the listener's TLS settings, key store or trust store have been
// replaced since the connection was accepted.
func (c *Conn) IsOutdated() bool { return c.accepted != c.server.current.Load() }

// HandshakeContext runs the TLS handshake. If that fails, the error has two methods for use in log
// messages: Explanation gives the likely cause, and Subject names the client's certificate.
func (c *Conn) HandshakeContext(ctx context.Context) error {
	err := runHandshake(ctx, c.Conn, &serverHandshake{})
	if errors.As(err, new(*refusal)) {
		// This package may refuse a client after crypto/tls has completed the handshake. Close the
		// connection so that it cannot be used.
		_ = c.Close()
	}
	return err
}

// Authenticate runs the handshake, and returns the principal of the client's certificate, or "" if
// there is none.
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

// Write encrypts b, and writes all resulting TLS records to the socket in one call.
func (c *Conn) Write(b []byte) (int, error) {
	pool := c.server.buffers.of(len(b))
	c.out.hold(pool)
	n, err := c.Conn.Write(b)
	ferr := c.out.flush(pool)
	if err == nil {
		err = ferr
	}
	if err != nil {
		n = 0 // the number of bytes sent is unknown, and the write cannot be resumed
	}
	return n, err
}

// NetConn returns the underlying TCP connection.
func (c *Conn) NetConn() net.Conn { return c.out.Conn }

// ReadFromSocket sets r as the source of the connection's encrypted bytes, in place of the TCP
// socket. Only the goroutine that reads from c may call it.
func (c *Conn) ReadFromSocket(r io.Reader) { c.out.in = r }

// Close closes the connection immediately. It sends no close_notify, which would block if the peer
// does not read. Truncation is still detected, because Kafka's frames have a length prefix.
func (c *Conn) Close() error {
	c.watch.end()
	return c.out.Conn.Close()
}

// batchingConn batches the TLS records of one Write into one socket write. crypto/tls would write
// each record of 16 KB separately.
type batchingConn struct {
	net.Conn
	in io.Reader

	// mu keeps outgoing TLS records in order. A Read can write a record too, for example to answer
	// a TLS key update.
	mu sync.Mutex
	// held collects TLS records for a single write to the socket. If it is nil, writes are not
	// buffered.
	held *[]byte

	beforeNextWrite func() // called once before the next write; see hideSuites
}

// buffers pools the buffers of batchingConns. Buffers for large writes have their own pool, so that
// only a few buffers grow large.
type buffers struct{ small, large sync.Pool }

func (b *buffers) of(bytes int) *sync.Pool {
	if bytes > 64<<10 {
		return &b.large
	}
	return &b.small
}

func (g *batchingConn) Read(b []byte) (int, error) { return g.in.Read(b) }

func (g *batchingConn) hold(pool *sync.Pool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held, _ = pool.Get().(*[]byte)
	if g.held == nil {
		g.held = new([]byte)
	}
}

func (g *batchingConn) Write(b []byte) (int, error) {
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

func (g *batchingConn) flush(pool *sync.Pool) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	held := g.held
	g.held = nil
	_, err := g.Conn.Write(*held)
	*held = (*held)[:0]
	pool.Put(held)
	return err
}
