package tls

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// extendedMasterSecret is the id of the extended_master_secret extension in a ClientHello (RFC
// 7627).
const extendedMasterSecret = 23

// serverHandshake is the server's side of one handshake. Only the goroutine of the handshake uses
// it.
type serverHandshake struct {
	server *serverConfig
	ctx    context.Context
	// issuers is the client's verified certificate chain, without the leaf. It is saved in session
	// tickets, and restored when a session is resumed.
	issuers    []*x509.Certificate
	clientCert *x509.Certificate // the client's certificate, verified or not
	// checkedAfterwards is true if runHandshake will check the client's signature scheme when the
	// handshake has ended. Otherwise the VerifyConnection callback checks the scheme.
	checkedAfterwards bool
	// selfTest is true if the node is only trying its own settings in an in-memory handshake.
	selfTest bool
}

// handshakeKey is the context key under which runHandshake stores the serverHandshake.
type handshakeKey struct{}

// runHandshake performs the server's side of a TLS handshake. It then checks the client's signature
// scheme, if the client has sent a certificate.
func runHandshake(ctx context.Context, conn *tls.Conn, h *serverHandshake) error {
	h.checkedAfterwards = true
	err := conn.HandshakeContext(context.WithValue(ctx, handshakeKey{}, h))
	if err == nil && h.clientCert != nil {
		state := conn.ConnectionState()
		err = h.server.checkPeerScheme(&state)
	}
	if err == nil {
		return nil
	}
	failed := &clientError{err: err}
	if h.clientCert != nil {
		failed.subject = shortName(h.clientCert.RawSubject)
	}
	return failed
}

// forClient returns the configuration of one handshake.
func (c *serverConfig) forClient(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	h, ok := hello.Context().Value(handshakeKey{}).(*serverHandshake)
	if !ok {
		h = &serverHandshake{}
	}
	h.server, h.ctx = c, hello.Context()
	restore := c.hideSuites(hello)
	if out, ok := hello.Conn.(*batchingConn); ok {
		// hideSuites has overwritten the forbidden cipher suites in the ClientHello, so that
		// crypto/tls cannot choose them. Put them back just before the server's first write, when
		// the choice has been made.
		out.beforeNextWrite = restore
	}
	gets13 := c.config.MaxVersion == tls.VersionTLS13 && slices.Contains(hello.SupportedVersions, tls.VersionTLS13)
	legacySecret := !gets13 && !slices.Contains(hello.Extensions, extendedMasterSecret)
	if legacySecret && c.needsExtendedSecret {
		return nil, refuseLegacySecret()
	}
	noTickets := legacySecret && !c.resumesLegacySecret
	// Use the shared config if this handshake needs nothing special. That config lacks the
	// VerifyConnection callback, which is the only check of a client's certificate. So it must not
	// be used if a certificate is requested.
	if c.config.ClientAuth == tls.NoClientCert && c.suites13 == nil && !noTickets {
		return c.config, nil
	}
	config := c.config.Clone()
	config.SessionTicketsDisabled = config.SessionTicketsDisabled || noTickets
	config.VerifyConnection, config.WrapSession, config.UnwrapSession = h.verify, h.wrapSession, h.unwrapSession
	return config, nil
}

func refuseLegacySecret() error {
	return refuse("it uses TLS 1.2 without the extended master secret; update it", "jdk.tls.allowLegacyMasterSecret=false")
}

// verify checks the cipher suite and the client's certificate. It is the VerifyConnection callback,
// so it also runs when a session is resumed.
func (h *serverHandshake) verify(state tls.ConnectionState) error {
	if err := h.server.checkSuite(&state); err != nil {
		return err
	}
	// Verify every certificate that is presented, even with ssl.client.auth=requested, because its
	// subject becomes the client's principal.
	if len(state.PeerCertificates) == 0 {
		return nil // if a certificate is required, crypto/tls has already refused the client
	}
	h.clientCert = state.PeerCertificates[0]
	p := peer{certs: state.PeerCertificates, keyUsage: x509.KeyUsageDigitalSignature, selfTest: h.selfTest}
	if state.DidResume {
		p.resumed = slices.Concat(p.certs[:1], h.issuers)
	}
	chain, err := h.server.verifier.verify(h.ctx, p)
	if err != nil {
		return err
	}
	h.issuers = chain[1:]
	if h.checkedAfterwards {
		return nil
	}
	return h.server.checkPeerScheme(&state)
}

// wrapSession creates a session ticket that contains the client's verified chain.
//
// Each serverConfig has its own ticket keys. So after any change of the settings or stores, old
// tickets cannot be decrypted, and their clients must do a full handshake under the new rules.
func (h *serverHandshake) wrapSession(state tls.ConnectionState, session *tls.SessionState) ([]byte, error) {
	session.Extra = nil
	if len(state.PeerCertificates) > 0 {
		for _, c := range h.issuers {
			session.Extra = append(session.Extra, c.Raw)
		}
	}
	return h.server.config.EncryptTicket(state, session)
}

// unwrapSession decrypts a session ticket, and restores h.issuers from it. crypto/tls stops at the
// first ticket that it accepts, so h.issuers belongs to the resumed session.
func (h *serverHandshake) unwrapSession(ticket []byte, state tls.ConnectionState) (*tls.SessionState, error) {
	session, err := h.server.config.DecryptTicket(ticket, state)
	if session == nil {
		return nil, err
	}
	// Check that the client's intermediate certificates have not expired. When a session is
	// resumed, crypto/tls checks only the leaf.
	h.issuers = nil
	for i, raw := range session.Extra {
		c, err := x509.ParseCertificate(raw)
		isAnchor := i == len(session.Extra)-1
		if err != nil || !isAnchor && !validAt(c, time.Now()) {
			return nil, nil // force a full handshake, in which the client may send a newer chain
		}
		h.issuers = append(h.issuers, c)
	}
	return session, nil
}
