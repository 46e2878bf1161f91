package tls

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// extendedMasterSecret is the number of that extension of a ClientHello (RFC 7627).
const extendedMasterSecret = 23

// serverHandshake is the server's side of one handshake. Only the goroutine of the handshake uses it.
type serverHandshake struct {
	server *serverConfig
	ctx    context.Context
	// issuers is the client's verified chain without its own certificate: first that of the ticket that it offers, and then that of
	// this connection.
	issuers []*x509.Certificate
	shown   *x509.Certificate // the client's certificate, verified or not
	// checkedAfterwards is true if the caller of the handshake checks the client's signature scheme at the end.
	checkedAfterwards bool
	ownCertificates   bool // see peer
}

// handshakeKey finds the handshake in the context of one that shakeHands has begun.
type handshakeKey struct{}

// shakeHands does the server's side of a handshake, and the checks that are possible only at its end.
func shakeHands(ctx context.Context, conn *tls.Conn, h *serverHandshake) error {
	h.checkedAfterwards = true
	err := conn.HandshakeContext(context.WithValue(ctx, handshakeKey{}, h))
	if err == nil && h.shown != nil {
		state := conn.ConnectionState()
		err = h.server.checkPeerScheme(&state)
	}
	if err == nil {
		return nil
	}
	failed := &clientError{err: err}
	if h.shown != nil {
		failed.subject = shortName(h.shown.RawSubject)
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
	if out, ok := hello.Conn.(*gatherer); ok {
		out.beforeNextWrite = restore // the server's first message has the suite that it has chosen
	}
	gets13 := c.config.MaxVersion == tls.VersionTLS13 && slices.Contains(hello.SupportedVersions, tls.VersionTLS13)
	legacySecret := !gets13 && !slices.Contains(hello.Extensions, extendedMasterSecret)
	if legacySecret && c.needsExtendedSecret {
		return nil, refuseLegacySecret()
	}
	noTickets := legacySecret && !c.resumesLegacySecret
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

// verify is called in every handshake, also in one that resumes a session.
func (h *serverHandshake) verify(state tls.ConnectionState) error {
	if err := h.server.checkSuite(&state); err != nil {
		return err
	}
	if len(state.PeerCertificates) == 0 {
		return nil // package tls has refused the client if a certificate is required
	}
	h.shown = state.PeerCertificates[0]
	p := peer{certs: state.PeerCertificates, keyUsage: x509.KeyUsageDigitalSignature, ownCertificates: h.ownCertificates}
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

// wrapSession makes a ticket that has the client's chain.
//
// The keys of tickets belong to one serverConfig. So after any change of the settings or stores old tickets cannot be read, and their
// clients get a full handshake under the new rules.
func (h *serverHandshake) wrapSession(state tls.ConnectionState, session *tls.SessionState) ([]byte, error) {
	session.Extra = nil
	if len(state.PeerCertificates) > 0 {
		for _, c := range h.issuers {
			session.Extra = append(session.Extra, c.Raw)
		}
	}
	return h.server.config.EncryptTicket(state, session)
}

// unwrapSession reads a ticket. Go stops at the first ticket that it accepts, so h.issuers is that of the session which is resumed.
func (h *serverHandshake) unwrapSession(ticket []byte, state tls.ConnectionState) (*tls.SessionState, error) {
	session, err := h.server.config.DecryptTicket(ticket, state)
	if session == nil {
		return nil, err
	}
	h.issuers = nil // the session itself has the client's certificate, and Go checks that it has not expired
	for i, raw := range session.Extra {
		c, err := x509.ParseCertificate(raw)
		isAnchor := i == len(session.Extra)-1
		if err != nil || !isAnchor && !validAt(c, time.Now()) {
			return nil, nil // the client may have a newer chain for a full handshake
		}
		h.issuers = append(h.issuers, c)
	}
	return session, nil
}
