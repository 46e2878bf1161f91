package tls

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
)

// Server provides TLS for the connections of a listener. Each new connection uses the current
// settings, key store and trust store.
type Server struct {
	buffers      buffers
	settings     Settings
	betweenNodes bool
	outer        *tls.Config
	current      atomic.Pointer[serverConfig]
	refused      atomic.Pointer[health.Problem] // the problem of the last reload, or nil if it succeeded
	log          *slog.Logger

	isStrict, isStarting, isForControllers atomic.Bool // see mustRefuseAll
	// settled has the settings that need no new attempt: they are in force, or current stands in
	// for them. It is nil while the server refuses all clients.
	settled atomic.Pointer[values]

	// mu is held while the key store and trust store are read.
	mu      sync.Mutex
	tried   attempt
	checked atomic.Pointer[time.Time] // the time of the last check for changes; nil at first
}

// serverConfig is one loaded version of a server's settings and stores.
type serverConfig struct {
	*policy
	values   values // the setting values that this config was loaded from
	pairs    []tls.Certificate
	leaves   []*x509.Certificate
	rules    *PrincipalRules
	verifier *verifier
	warnings warnings
	// resumesLegacySecret allows tickets for TLS 1.2 without the extended master secret.
	resumesLegacySecret bool
	client              *clientConfig // nil unless the server comes from NewNodeServer
}

// NewServer reads a listener's TLS settings, key store and trust store. The Server calls s again
// from time to time, on any goroutine, to detect changed settings.
func NewServer(s Settings, log *slog.Logger) (*Server, error) { return newServer(s, log, false) }

func newServer(s Settings, log *slog.Logger, betweenNodes bool) (*Server, error) {
	server := &Server{settings: s, log: log, betweenNodes: betweenNodes, tried: newAttempt(s)}
	read, err := server.read(s)
	if err != nil {
		return nil, err
	}
	read.warnings.log(log, warnings{})
	server.current.Store(read)
	server.settled.Store(new(server.tried.values))
	server.outer = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if err := server.Ready(); err != nil {
			return nil, err
		}
		return server.current.Load().forClient(hello)
	}}
	return server, nil
}

// read reads settings, and checks that they may replace the current ones.
func (s *Server) read(settings Settings) (*serverConfig, error) {
	next, err := readServer(settings, s.revocationHistory())
	if err != nil {
		return nil, err
	}
	if s.betweenNodes {
		history := revocationHistory{s.log, next.verifier.revocation}
		if next.client, err = readClient(settings, asClient, history); err != nil {
			return nil, err
		}
		next.warnings.addAll(next.client.warnings.texts)
	}
	old := s.current.Load()
	if old == nil {
		return next, nil
	}
	if !s.isStarting.Load() {
		err = checkSuccessors(old.leaves, next.leaves, settings)
	}
	if err != nil || !s.betweenNodes {
		return next, err
	}
	return next, checkAmongNew(old, next)
}

func readServer(s Settings, h revocationHistory) (read *serverConfig, err error) {
	if !s.HasKeyStore() && s.text(javaKeyStore.path) != "" {
		return nil, fmt.Errorf("ssl.keystore.location is not set: a TLS listener needs a certificate, and as in Kafka it does not use %s",
			javaKeyStore.path)
	}
	if !s.HasKeyStore() {
		return nil, errors.New("ssl.keystore.location is not set: a TLS listener needs a certificate")
	}
	read = &serverConfig{values: s.values()}
	if read.policy, err = readPolicy(s, asServer, &read.warnings); err != nil {
		return nil, err
	}
	if err := read.readKeys(s); err != nil {
		return nil, err
	}
	if read.verifier, err = newVerifier(s, read.policy, h, &read.warnings); err != nil {
		return nil, err
	}
	c := read.config
	c.ClientCAs = read.verifier.roots // only advertised to clients; serverHandshake.verify does the checks
	switch auth := s.text("ssl.client.auth"); strings.ToLower(auth) {
	case "", "none":
	case "requested":
		c.ClientAuth = tls.RequestClientCert
	case "required":
		c.ClientAuth = tls.RequireAnyClientCert
	default:
		return nil, fmt.Errorf("ssl.client.auth is %q, but must be none, requested or required", auth)
	}
	read.verifier.expiries = newExpiries(read.pairs, read.verifier.trusted, c.ClientAuth != tls.NoClientCert)
	// Use full-size TLS records from the start. Small first records help only browsers.
	c.DynamicRecordSizingDisabled = true
	if err := read.readResumption(s); err != nil {
		return nil, err
	}
	read.rules, err = ParsePrincipalRules(s.text("ssl.principal.mapping.rules"))
	return read, err
}

func (c *serverConfig) readKeys(s Settings) error {
	pairs, forbidden, err := c.ownKeys(s.keyStore(), &c.warnings)
	if len(pairs) == 0 {
		return errors.Join(err, forbidden)
	}
	c.pairs = pairs
	for _, pair := range pairs {
		c.leaves = append(c.leaves, pair.Leaf)
	}
	if len(pairs) == 1 {
		c.config.Certificates = pairs
		return nil
	}
	c.config.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) { return serverKey(pairs, hello), nil }
	return nil
}

// readResumption reads the settings for TLS session resumption. It also disables session tickets in
// two cases:
//   - A ticket lifetime is configured. crypto/tls cannot enforce it.
//   - The clients' signature schemes are restricted. crypto/tls would send the ticket before the
//     scheme is checked.
func (c *serverConfig) readResumption(s Settings) error {
	tickets, err := s.flag("jdk.tls.server.enableSessionTicketExtension", true)
	if err != nil {
		return err
	}
	limitsClients := c.schemes != nil && c.config.ClientAuth != tls.NoClientCert
	c.config.SessionTicketsDisabled = !tickets || limitsClients || s.text("jdk.tls.server.sessionTicketTimeout") != ""
	c.resumesLegacySecret, err = s.flag("jdk.tls.allowLegacyResumption", true)
	return err
}

// Check validates new settings without applying them.
func (s *Server) Check(settings Settings) error {
	// Pick up any changed store files first, so that the comparison below is up to date.
	s.Reload()
	next, err := s.read(settings)
	if err != nil || !s.betweenNodes {
		return err
	}
	old := s.current.Load()
	if err := checkWithOld(old, next); err != nil {
		return err
	}
	return checkOwnRevocation(old, next)
}

// checkSuccessors enforces Kafka's rule for replacing certificates at run time: each old
// certificate needs a successor with the same subject and at least the same alternative names.
func checkSuccessors(old, next []*x509.Certificate, s Settings) error {
	for _, c := range old {
		follows := func(successor *x509.Certificate) bool { return checkSuccessor(c, successor, s) == nil }
		if !slices.ContainsFunc(next, follows) {
			return checkSuccessor(c, next[0], s)
		}
	}
	return nil
}

func checkSuccessor(old, next *x509.Certificate, s Settings) error {
	if !strings.EqualFold(s.text("ssl.allow.dn.changes"), "true") && !sameName(old.RawSubject, next.RawSubject) {
		return fmt.Errorf("the new certificate is for %s, and the one in use for %s; set ssl.allow.dn.changes=true, or restart the broker",
			DN(next.RawSubject), DN(old.RawSubject))
	}
	if strings.EqualFold(s.text("ssl.allow.san.changes"), "true") {
		return nil
	}
	names := alternativeNames(next)
	for _, name := range alternativeNames(old) {
		if !slices.Contains(names, name) {
			return fmt.Errorf(
				"the new certificate lacks the alternative name %s of the one in use; set ssl.allow.san.changes=true, or restart the broker",
				name)
		}
	}
	return nil
}

func alternativeNames(c *x509.Certificate) []string {
	names := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	for _, uri := range c.URIs {
		names = append(names, uri.String())
	}
	return append(names, c.EmailAddresses...)
}
