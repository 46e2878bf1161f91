package tls

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"strings"
)

// HTTPS returns the TLS configuration for an HTTP server, with support for HTTP/2. Each new
// connection uses the current settings, key store and trust store.
func (s *Server) HTTPS() *tls.Config {
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		current, err := s.outer.GetConfigForClient(hello)
		if err != nil {
			return nil, err
		}
		config := current.Clone()
		// HTTP/2 forbids some cipher suites, and closes connections that use them. If
		// ssl.cipher.suites contains one of them, offer only HTTP/1.1.
		if !slices.ContainsFunc(config.CipherSuites, forbiddenInHTTP2) && slices.Contains(hello.SupportedProtos, "h2") {
			config.NextProtos = []string{"h2"}
		}
		return config, nil
	}}
}

// HTTP1 is like HTTPS, but does not offer HTTP/2.
func (s *Server) HTTP1() *tls.Config { return s.outer }

// VerifyClient verifies a client's certificates against this server's current settings. The client
// must already have proved, in a handshake with any server, that it has the private key of
// certs[0].
func (s *Server) VerifyClient(ctx context.Context, certs []*x509.Certificate) error {
	if err := s.Ready(); err != nil {
		return err
	}
	_, err := s.current.Load().verifier.verify(ctx, peer{certs: certs, keyUsage: x509.KeyUsageDigitalSignature})
	return err
}

// UserOf applies ssl.principal.mapping.rules to a verified certificate.
func (s *Server) UserOf(cert *x509.Certificate) (string, error) {
	return s.current.Load().rules.Name(cert)
}

// PortForHTTPS wraps the TCP listener of an HTTP server that uses [Server.HTTPS]. Without the
// wrapper, a handshake with a HelloRetryRequest fails if the TLS 1.3 suites are restricted; see
// hideSuites.
func PortForHTTPS(l net.Listener) net.Listener { return httpsPort{l} }

type httpsPort struct{ net.Listener }

func (p httpsPort) Accept() (net.Conn, error) {
	conn, err := p.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &batchingConn{Conn: conn, in: conn}, nil
}

// forbiddenInHTTP2 reports whether a TLS 1.2 cipher suite lacks an ephemeral key or authenticated
// encryption (RFC 9113, 9.2.2).
func forbiddenInHTTP2(suite uint16) bool {
	name := tls.CipherSuiteName(suite)
	authenticated := strings.Contains(name, "_GCM_") || strings.Contains(name, "_CHACHA20_")
	return !strings.HasPrefix(name, "TLS_ECDHE_") || !authenticated
}
