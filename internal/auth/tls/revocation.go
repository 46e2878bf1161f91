package tls

import (
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"

	"gregor/internal/auth/revocation"
)

// revocationHistory is what the revocation checks of new settings take over from those before.
type revocationHistory struct {
	log      *slog.Logger
	previous *revocation.Checker
}

// revocationState changes when a setting of the revocation checks does. They follow their files by themselves.
func (s Settings) revocationState() string {
	var state strings.Builder
	for _, key := range revocation.Keys() {
		if value, ok := s(key); ok {
			fmt.Fprintf(&state, "%s=%q", key, value)
		}
	}
	return state.String()
}

// readRevocation gives the verifier the revocation checks that the settings ask for, if any.
func (v *verifier) readRevocation(s Settings, h revocationHistory, w *warnings) (err error) {
	v.revocation, err = revocation.New(s, revocation.Options{
		Log: h.log, Previous: h.previous, Trusted: v.trusted, FormatName: DN,
		CheckAlgorithm: v.checkStatusSignature,
	})
	w.addAll(v.revocation.Warnings())
	return err
}

func (s *Server) revocationHistory() revocationHistory {
	h := revocationHistory{log: s.log}
	if current := s.current.Load(); current != nil {
		h.previous = current.verifier.revocation
	}
	return h
}

// checkOwnRevocation refuses settings of a listener between nodes under which this node's own certificate is revoked, or can never be
// checked. It is only for requests. To refuse settings that are stored already would leave their checks out.
func checkOwnRevocation(old, next *serverConfig) error {
	err := tryRevocation(next)
	if err == nil || tryRevocation(old) != nil {
		return nil
	}
	return fmt.Errorf("nodes connect to each other at this listener, and with the new settings they could not: %w", err)
}

// tryRevocation is tryHandshake with those checks for revocation that need no network.
func tryRevocation(c *serverConfig) error {
	checking := func(v verifier) *verifier {
		v.checksOwn = true
		return &v
	}
	server, client := *c, *c.client
	server.verifier, client.verifier = checking(*server.verifier), checking(*client.verifier)
	return tryHandshake(&client, &server)
}

func (v *verifier) checkOwn(chains [][]*x509.Certificate) error {
	if !v.checksOwn {
		return nil
	}
	if err := v.revocation.CheckOffline(chains); err != nil {
		return refuse("its certificate does not pass the check for revocation", "%v", err)
	}
	return nil
}

// OnRevoked names the function that closes the connection when the client's certificate is revoked. If that has happened already,
// it calls the function at once.
func (c *Conn) OnRevoked(closeConn func()) {
	c.watch.mu.Lock()
	c.watch.closeConn = closeConn
	revoked := c.watch.revoked
	c.watch.mu.Unlock()
	if revoked {
		closeConn()
	}
}

// watchRevocation has the connection closed when the client's certificate is revoked.
func (c *Conn) watchRevocation(certs []*x509.Certificate) error {
	return c.watch.begin(c.NetConn(), certs, func() *verifier { return c.server.current.Load().verifier }, c.server.log)
}

// watchRevocation returns a connection that is closed when the server's certificate is revoked.
func (c *Client) watchRevocation(conn *clientConn) (net.Conn, error) {
	certs := conn.ConnectionState().PeerCertificates
	if err := conn.watch.begin(conn.NetConn(), certs, func() *verifier { return c.latest().verifier }, c.log); err != nil {
		return nil, err
	}
	return conn, nil
}

// revocationWatch checks the peer of a connection from its handshake until it is closed.
type revocationWatch struct {
	mu        sync.Mutex
	closeConn func() // nil: the watch closes the socket
	revoked   bool
	ended     bool
	stop      func() // nil if there is nothing to stop
}

// begin does nothing if the settings ask for no checks.
func (w *revocationWatch) begin(conn net.Conn, certs []*x509.Certificate, current func() *verifier, log *slog.Logger) error {
	v := current()
	if v.revocation == nil {
		return nil
	}
	chains, err := v.chains(peer{certs: certs})
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended || w.stop != nil {
		return nil
	}
	checker := func() *revocation.Checker { return current().revocation }
	w.stop = revocation.Watch(checker, chains, func(err *revocation.RevokedError) {
		log.Warn("connection closed, because the certificate of the peer is revoked", "address", conn.RemoteAddr().String(), "error", err.Error())
		w.closeRevoked(conn)
	})
	return nil
}

func (w *revocationWatch) closeRevoked(socket net.Conn) {
	w.mu.Lock()
	w.revoked = true
	closeConn := w.closeConn
	w.mu.Unlock()
	if closeConn != nil {
		closeConn()
		return
	}
	_ = socket.Close()
}

func (w *revocationWatch) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ended = true
	if w.stop != nil {
		w.stop()
	}
}
