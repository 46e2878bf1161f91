package zookeeper

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"time"

	"gregor/internal/auth/tls"
	"gregor/internal/base/neterr"
)

// secureConn is a connection to a port that accepts TLS. Until [secureConn.begin] returns, only the
// goroutine that reads requests may use it, but any goroutine may call Close.
type secureConn struct {
	net.Conn // the underlying TCP connection
	port     *port
	secured  *tls.Conn // nil: without TLS
	// stream carries the ZooKeeper protocol. With TLS it is the TLS connection. Without TLS it
	// wraps the TCP connection, and replays the first byte, which was consumed to detect TLS.
	stream net.Conn
}

// secured wraps a new connection in a secureConn if the port accepts TLS.
func (p *port) secured(nc net.Conn) net.Conn {
	if p.tls == nil {
		return nc
	}
	return &secureConn{Conn: nc, port: p}
}

// firstTLSByte is the first byte of a TLS handshake. No plaintext ZooKeeper request starts with it,
// because its length would exceed 350 MiB.
const firstTLSByte = 22

var errNoTLS = errors.New("the client does not use TLS")

// begin performs the TLS handshake, and returns the subject of the client's certificate, or "" if
// the client sent no certificate.
func (c *secureConn) begin() (subject string, err error) {
	_ = c.SetDeadline(time.Now().Add(c.port.firstByte))
	first := make([]byte, 1)
	if _, err := io.ReadFull(c.Conn, first); err != nil {
		return "", err
	}
	if first[0] != firstTLSByte {
		c.stream = (&replay{c.Conn, first})
		if c.port.optional {
			return "", c.SetDeadline(time.Time{})
		}
		return "", errNoTLS
	}
	// If the handshake rejects a certificate, it sends a TLS alert and closes the connection.
	// keptOpen ignores that Close, so that c.linger can drain the socket first. Closing with unread
	// data would send a TCP reset, and the client could miss the alert.
	secured := c.port.tls.Accept(&replay{keptOpen{c.Conn}, first})
	_ = c.SetDeadline(time.Now().Add(handshakeTimeout))
	if err := secured.HandshakeContext(context.Background()); err != nil {
		return "", err
	}
	c.secured, c.stream = secured, secured
	if certs := secured.ConnectionState().PeerCertificates; len(certs) > 0 {
		subject = tls.DN(certs[0].RawSubject)
	}
	return subject, c.SetDeadline(time.Time{})
}

func (c *secureConn) Read(b []byte) (int, error) { return c.stream.Read(b) }

func (c *secureConn) Write(b []byte) (int, error) { return c.stream.Write(b) }

// CloseWrite tells the client that no more data follows.
func (c *secureConn) CloseWrite() error {
	if c.secured != nil {
		if err := c.secured.CloseWrite(); err != nil {
			return err
		}
	}
	if tcp, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return tcp.CloseWrite()
	}
	return errors.ErrUnsupported
}

// keptOpen is a connection that ignores Close, because its owner closes the socket.
type keptOpen struct{ net.Conn }

func (keptOpen) Close() error { return nil }

// replay is a connection that first returns the bytes that were already read from it.
type replay struct {
	net.Conn
	first []byte
}

func (r *replay) Read(b []byte) (int, error) {
	if len(r.first) == 0 {
		return r.Conn.Read(b)
	}
	n := copy(b, r.first)
	r.first = r.first[n:]
	return n, nil
}

// secure performs the TLS handshake if the connection's port accepts TLS. If the client is refused,
// it logs the reason.
func (c *conn) secure() (err error) {
	s, ok := c.net.(*secureConn)
	if !ok {
		return nil
	}
	c.subject, err = s.begin()
	// Do not log a client that just connects and disconnects, such as a health check.
	if err == nil || errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) {
		return err
	}
	c.s.counters.authFailed.Add(1)
	why := explainTLS(err)
	cause := why
	var refused interface{ Explanation() string }
	if errors.As(err, &refused) && refused.Explanation() != "" {
		// Repeated warnings with the same cause are suppressed. Use a text without the
		// certificate's names, or a client could flood the log by varying them.
		cause = refused.Explanation()
	}
	if c.s.refused.shouldLog(c.remote.Addr(), cause, time.Now()) {
		c.s.log.Warn("closing a connection: no TLS", "client", c.String(), "error", why)
	}
	s.linger()
	return err
}

// linger discards the client's input for a short time before the connection is closed. Closing a
// socket with unread data sends a TCP reset, and the client could then miss the message that says
// why it was refused.
func (c *secureConn) linger() {
	if tcp, ok := c.Conn.(interface{ CloseWrite() error }); ok && tcp.CloseWrite() == nil {
		_ = c.SetReadDeadline(time.Now().Add(lingerTimeout))
		_, _ = io.Copy(io.Discard, c.Conn)
	}
}

// explainTLS says why a client could not connect with TLS, and what to do.
func explainTLS(err error) string {
	var (
		unknown x509.UnknownAuthorityError
		timeout net.Error
	)
	switch {
	case errors.Is(err, errNoTLS):
		return "the client does not use TLS; it must do so at secureClientPort, or connect to clientPort"
	case errors.As(err, &unknown):
		return "the client's certificate is signed by an authority that ssl.trustStore does not have"
	case neterr.TLSAlert(err) != nil:
		return "the client refuses the connection, perhaps because it does not trust the certificate in ssl.keyStore: " + err.Error()
	case errors.As(err, &timeout) && timeout.Timeout():
		return "the client did not finish the handshake in time"
	}
	return err.Error()
}
