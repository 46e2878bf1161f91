package tls

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// checkEvery is how often a server looks whether its settings or stores have changed. It looks when a client connects.
const checkEvery = time.Second

// Server is the TLS side of a listener. New connections use the settings and stores as they are now.
type Server struct {
	buffers  buffers
	settings Settings
	outer    *tls.Config
	current  atomic.Pointer[serverConfig]
	log      *slog.Logger

	mu      sync.Mutex                // held while stores are read
	tried   state                     // of the last attempt to read them
	checked atomic.Pointer[time.Time] // nil before the first connection
}

// serverConfig is what was read at one time.
type serverConfig struct {
	config   *tls.Config
	leaf     *x509.Certificate
	rules    *PrincipalRules
	verifier *verifier
	warnings warnings
}

// NewServer reads the settings of a listener, and the stores that they name. It calls s again from time to time, on any goroutine.
func NewServer(s Settings, log *slog.Logger) (*Server, error) {
	server := &Server{settings: s, log: log, tried: s.state()}
	read, err := readServer(s, server.revocationHistory())
	if err != nil {
		return nil, err
	}
	read.warnings.log(log, warnings{})
	server.current.Store(read)
	server.outer = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		server.refresh(time.Now())
		return server.current.Load().forClient(hello), nil
	}}
	return server, nil
}

func readServer(s Settings, h revocationHistory) (*serverConfig, error) {
	keys, read := s.keyStore(), &serverConfig{}
	if !keys.given() {
		return nil, errors.New("ssl.keystore.location is not set: a TLS listener needs a certificate")
	}
	c, err := s.base()
	if err != nil {
		return nil, err
	}
	pairs, err := keys.keyPairs()
	if err != nil {
		return nil, err
	}
	read.warnings.addAll(keys.warnings)
	c.Certificates, read.leaf = pairs, pairs[0].Leaf
	if read.verifier, err = newVerifier(s, x509.ExtKeyUsageClientAuth, h, &read.warnings); err != nil {
		return nil, err
	}
	c.ClientCAs = read.verifier.roots
	switch auth := s.text("ssl.client.auth"); auth {
	case "", "none":
	case "requested":
		c.ClientAuth = tls.RequestClientCert
	case "required":
		c.ClientAuth = tls.RequireAnyClientCert
	default:
		return nil, fmt.Errorf("ssl.client.auth is %q, but must be none, requested or required", auth)
	}
	c.DynamicRecordSizingDisabled = true // small first records are for browsers
	read.config = c
	read.rules, err = ParsePrincipalRules(s.text("ssl.principal.mapping.rules"))
	return read, err
}

// forClient is the configuration of one handshake.
func (c *serverConfig) forClient(hello *tls.ClientHelloInfo) *tls.Config {
	if c.config.ClientAuth == tls.NoClientCert {
		return c.config
	}
	config := c.config.Clone()
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if len(state.PeerCertificates) == 0 {
			return nil // package tls has refused the client if a certificate is required
		}
		_, err := c.verifier.verify(hello.Context(), peer{certs: state.PeerCertificates})
		return err
	}
	return config
}

// refresh calls Reload once a second at most. Connections that come meanwhile get the stores before.
func (s *Server) refresh(now time.Time) {
	last := s.checked.Load()
	due := last == nil || now.Sub(*last) >= checkEvery
	if due && s.checked.CompareAndSwap(last, &now) {
		s.Reload()
	}
}

// Reload reads the settings and stores again if anything has changed. If they cannot be used, the ones before stay in force.
func (s *Server) Reload() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.settings.state()
	if now == s.tried {
		return
	}
	s.tried = now
	read, err := readServer(s.settings, s.revocationHistory())
	if err == nil {
		err = s.replaces(read, s.settings)
	}
	if err != nil {
		s.log.Warn("changed TLS settings or stores cannot be used; the old ones stay in force", "error", err.Error())
		return
	}
	read.warnings.log(s.log, s.current.Swap(read).warnings)
	s.log.Info("TLS settings and stores reloaded", "subject", DN(read.leaf.RawSubject), "valid_until", read.leaf.NotAfter)
}

// Check tells whether the server could use other settings.
func (s *Server) Check(settings Settings) error {
	read, err := readServer(settings, s.revocationHistory())
	if err != nil {
		return err
	}
	return s.replaces(read, settings)
}

func (s *Server) replaces(read *serverConfig, settings Settings) error {
	return checkSuccessor(s.current.Load().leaf, read.leaf, settings)
}

// checkSuccessor is Kafka's rule for a certificate that replaces another one while the broker runs: clients must find the same names.
func checkSuccessor(old, next *x509.Certificate, s Settings) error {
	if s.text("ssl.allow.dn.changes") != "true" && !bytes.Equal(old.RawSubject, next.RawSubject) {
		return fmt.Errorf("the new certificate is for %s, and the one in use for %s; set ssl.allow.dn.changes=true, or restart the broker", DN(next.RawSubject), DN(old.RawSubject))
	}
	if s.text("ssl.allow.san.changes") == "true" {
		return nil
	}
	names := alternativeNames(next)
	for _, name := range alternativeNames(old) {
		if !slices.Contains(names, name) {
			return fmt.Errorf("the new certificate lacks the alternative name %s of the one in use; set ssl.allow.san.changes=true, or restart the broker", name)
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
