package tls

import (
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"sync"

	"gregor/internal/auth/revocation"
)

// revocationHistory is the state that survives a reload of the TLS configuration: the logger, and
// the previous revocation checker with its caches.
type revocationHistory struct {
	log      *slog.Logger
	previous *revocation.Checker
}

// readRevocation sets v.revocation, which stays nil if revocation checks are disabled.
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

// checkOwnRevocation checks new settings for an inter-broker or controller listener. It returns an
// error if this node's own certificate would fail the revocation check under these settings.
//
// Call it only to validate a request that alters settings, not when applying stored settings.
// Rejecting stored settings could leave revocation checks off although the operator has enabled
// them.
func checkOwnRevocation(old, next *serverConfig) error {
	err := tryRevocation(next)
	if err == nil || tryRevocation(old) != nil {
		return nil
	}
	return fmt.Errorf("nodes connect to each other at this listener, and with the new settings they could not: %w", err)
}

// tryRevocation tests a TLS configuration with an in-memory handshake. It includes the revocation
// checks that need no network.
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

// OnRevoked sets the function that closes the connection when the client's certificate is revoked.
// If the certificate is already revoked, OnRevoked calls the function immediately.
func (c *Conn) OnRevoked(closeConn func()) {
	c.watch.mu.Lock()
	c.watch.closeConn = closeConn
	revoked := c.watch.revoked
	c.watch.mu.Unlock()
	if revoked {
		closeConn()
	}
}

// watchRevocation starts periodic checks that close the connection if the client's certificate is
// revoked.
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

// revocationWatch closes a TLS connection if the peer's certificate is revoked after the handshake.
type revocationWatch struct {
	mu        sync.Mutex
	closeConn func() // called on revocation; if nil, the socket is closed directly
	revoked   bool
	ended     bool
	stop      func() // stops the periodic checks; nil if they were not started
}

// begin starts watching the peer's certificates. It does nothing if revocation checks are disabled.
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
		log.Warn("connection closed, because the certificate of the peer is revoked",
			"address", conn.RemoteAddr().String(), "error", err.Error())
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
