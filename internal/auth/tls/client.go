package tls

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"syscall"
)

// Client is the settings of connections that this process makes. New connections use the settings and stores as they are now.
type Client struct {
	settings Settings
	log      *slog.Logger
	mu       sync.Mutex
	tried    state // of the last attempt to read them
	current  *clientConfig
}

type clientConfig struct {
	*tls.Config
	checkHost bool
	verifier  *verifier
	warnings  warnings
}

// NewClient reads a client's settings, and the stores that they name. With a key store it shows its certificate to servers that ask. It
// calls s again for each connection.
func NewClient(s Settings) (*Client, error) {
	return NewLoggingClient(s, slog.New(slog.DiscardHandler))
}

// NewLoggingClient is NewClient with a log for what the revocation checks notice later.
func NewLoggingClient(s Settings, log *slog.Logger) (*Client, error) {
	c := &Client{settings: s, log: log, tried: s.state()}
	var err error
	c.current, err = readClient(s, revocationHistory{log: log})
	return c, err
}

// Warnings says what is wrong with the settings and stores, although they can be used. The caller shows each once.
func (c *Client) Warnings() []string { return c.latest().warnings.texts }

// latest is the settings and stores as they are now, or as they were when they could last be used.
func (c *Client) latest() *clientConfig {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := c.settings.state(); now != c.tried {
		c.tried = now
		if read, err := readClient(c.settings, revocationHistory{c.log, c.current.verifier.revocation}); err == nil {
			c.current = read
		}
	}
	return c.current
}

func readClient(s Settings, h revocationHistory) (*clientConfig, error) {
	c, err := s.base()
	if err != nil {
		return nil, err
	}
	read := &clientConfig{Config: c}
	if read.verifier, err = newVerifier(s, x509.ExtKeyUsageServerAuth, h, &read.warnings); err != nil {
		return nil, err
	}
	if store := s.keyStore(); store.given() {
		pairs, err := store.keyPairs()
		if err != nil {
			return nil, err
		}
		read.warnings.addAll(store.warnings)
		// A server names the authorities that it trusts. Java sends nothing to one that does not know the certificate's; this one sends
		// it, and the server says what is wrong with it.
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pairs[0], nil }
	}
	algorithm, set := s("ssl.endpoint.identification.algorithm")
	algorithm = strings.TrimSpace(algorithm)
	if set && algorithm != "" && !strings.EqualFold(algorithm, "https") {
		return nil, fmt.Errorf("ssl.endpoint.identification.algorithm=%s is not supported; use https, or leave it empty to accept a certificate of another host", algorithm)
	}
	// The certificate is checked by verify, because Java also accepts one that has the host's name only as its common name.
	c.InsecureSkipVerify = true
	read.checkHost = !set || algorithm != ""
	return read, nil
}

// verify checks the certificate of a server, and that it is for the host.
func (c *clientConfig) verify(ctx context.Context, certs []*x509.Certificate, staple []byte, host string) error {
	if _, err := c.verifier.verify(ctx, peer{certs: certs, staple: staple}); err != nil || !c.checkHost {
		return err
	}
	return verifyHost(certs[0], host)
}

// Connect does the handshake over a connection to host. The caller closes conn after an error.
func (c *Client) Connect(ctx context.Context, conn net.Conn, host string) (net.Conn, error) {
	latest := c.latest()
	config := latest.Clone()
	config.ServerName = host
	config.VerifyConnection = func(state tls.ConnectionState) error {
		return latest.verify(ctx, state.PeerCertificates, state.OCSPResponse, host)
	}
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, &HandshakeError{Host: host, Err: err}
	}
	return c.watchRevocation(secure)
}

// clientConn closes without a close_notify: see [Conn.Close].
type clientConn struct {
	*tls.Conn
	watch revocationWatch
}

func (c *clientConn) Close() error {
	c.watch.end()
	return c.NetConn().Close()
}

// HandshakeError says why a TLS connection was not made.
type HandshakeError struct {
	Host string
	Err  error
}

func (e *HandshakeError) Unwrap() error { return e.Err }

func (e *HandshakeError) Error() string {
	return fmt.Sprintf("TLS handshake with %s failed: %s", e.Host, explain(e.Err))
}

// explain adds to an error of crypto/tls what to do about it.
func explain(err error) string {
	var (
		unknown  x509.UnknownAuthorityError
		invalid  x509.CertificateInvalidError
		noTLS    tls.RecordHeaderError
		hostname x509.HostnameError
		remote   *net.OpError
	)
	switch {
	case errors.As(err, &unknown):
		return "its certificate is signed by an authority that ssl.truststore does not have"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return fmt.Sprintf("its certificate has expired or is not valid yet: it is valid from %s to %s, and not now", invalid.Cert.NotBefore.Format("2006-01-02 15:04"), invalid.Cert.NotAfter.Format("2006-01-02 15:04"))
	case errors.As(err, &hostname):
		return err.Error() + "; connect to a name that is in the certificate"
	case errors.As(err, &noTLS):
		return "it does not speak TLS at this port; use security.protocol=PLAINTEXT or another port"
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		return "it closed the connection; probably this port does not use TLS: use security.protocol=PLAINTEXT (SASL_PLAINTEXT with a login) or another port"
	case errors.As(err, &remote) && remote.Op == "remote error": // an alert
		return "it refuses the connection: " + strings.TrimPrefix(remote.Err.Error(), "tls: ") + "; it may want a certificate from ssl.keystore that it trusts"
	}
	return err.Error()
}

// verifyHost checks that a certificate is for a host. One without alternative names may have it as its common name.
func verifyHost(c *x509.Certificate, host string) error {
	if len(c.DNSNames) > 0 || net.ParseIP(host) != nil || !matchesHost(c.Subject.CommonName, host) {
		return c.VerifyHostname(host)
	}
	return nil
}

// matchesHost compares a name, whose first label may be "*", with a host.
func matchesHost(name, host string) bool {
	name, host = strings.ToLower(name), strings.ToLower(strings.TrimSuffix(host, "."))
	if rest, ok := strings.CutPrefix(name, "*."); ok {
		_, parent, _ := strings.Cut(host, ".")
		return parent != "" && rest == parent && strings.Contains(rest, ".")
	}
	return name != "" && name == host
}
