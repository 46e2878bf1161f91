package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"gregor/internal/base/neterr"
)

// Anonymous is the principal of a connection that did not authenticate.
const Anonymous = "User:ANONYMOUS"

// Authenticator is a connection that needs a handshake before its first request, such as TLS. The
// connections that a listener accepts may implement it.
type Authenticator interface {
	// Authenticate does the handshake and returns the principal of the client, "" if it has none.
	// It fails when ctx ends.
	Authenticate(ctx context.Context) (principal string, err error)
}

// tlsConn is a TLS connection that lets the server replace the reader of its encrypted bytes.
type tlsConn interface {
	NetConn() net.Conn
	ReadFromSocket(io.Reader)
	// OnRevoked sets the function that closes the connection when the client's certificate is
	// revoked. Closing only the socket is not enough, because the server would not notice while it
	// has paused reading from it.
	OnRevoked(closeConn func())
}

// handshakeTimeout limits the time for a connection's TLS handshake, and for its first SASL login.
const handshakeTimeout = 30 * time.Second

// authenticate performs the TLS handshake if the connection implements [Authenticator].
func (c *Conn) authenticate() error {
	a, ok := c.net.(Authenticator)
	if !ok {
		return nil
	}
	if secure, ok := c.net.(tlsConn); ok {
		secure.OnRevoked(func() { c.close("the certificate is revoked") })
	}
	ctx, cancel := context.WithTimeout(c.ctx, handshakeTimeout)
	defer cancel()
	defer c.chargeHandshake()()
	principal, err := a.Authenticate(ctx)
	if err != nil {
		// Do not report a plain disconnect as a failed login, because TCP health checks cause
		// those.
		if !isDisconnect(err) {
			c.reportLogin(LoginResult{Mechanism: CertificateMechanism, Claimed: certificateSubject(err), Err: err})
		}
		return &handshakeError{err}
	}
	if principal != "" {
		c.principal = principal
		c.reportLogin(LoginResult{Mechanism: CertificateMechanism})
	}
	return nil
}

// explainedError is an [Authenticator] error that can describe its cause to an operator.
type explainedError interface {
	error
	// Explanation says what is wrong and what to change.
	Explanation() string
	// Subject returns the unverified subject of the client's certificate, or "" if the client sent
	// no certificate.
	Subject() string
}

// certificateSubject returns the subject of the certificate that an error is about, or "".
func certificateSubject(err error) string {
	if explained, ok := errors.AsType[explainedError](err); ok {
		return clip(explained.Subject())
	}
	return ""
}

// handshakeError is the error of a failed handshake.
type handshakeError struct{ err error }

func (e *handshakeError) Error() string { return e.err.Error() }
func (e *handshakeError) Unwrap() error { return e.err }

// explain returns a log message with the cause of the failure and advice.
func (e *handshakeError) explain() string {
	if explained, ok := errors.AsType[explainedError](e.err); ok && explained.Explanation() != "" {
		return explained.Explanation()
	}
	switch alert := neterr.TLSAlert(e.err); {
	case errors.As(e.err, new(tls.RecordHeaderError)):
		return "the client does not speak TLS, but this listener does; set security.protocol=SSL or SASL_SSL in the client"
	case alert != nil:
		return fmt.Sprintf("the client refuses the TLS connection (%v); it must trust the certificate in ssl.keystore", alert)
	}
	return "TLS handshake with the client failed"
}
