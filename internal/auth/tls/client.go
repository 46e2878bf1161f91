package tls

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"

	"gregor/internal/base/health"
	"gregor/internal/base/userfile"
)

// Client secures outgoing connections. Each new connection uses the current settings and stores.
type Client struct {
	log    *slog.Logger
	server *Server // if set, provides the configuration in place of the fields below

	settings Settings
	role     role
	mu       sync.Mutex
	tried    attempt
	current  atomic.Pointer[clientConfig]
	refused  atomic.Pointer[health.Problem] // the problem of the last reload, or nil if it succeeded
}

// clientConfig is one loaded version of a client's settings and stores.
type clientConfig struct {
	*policy
	verifier  *verifier
	warnings  warnings
	keys      []tls.Certificate
	checkHost bool
	// selfTest is true for the in-memory handshake with which a node tests its own TLS settings.
	selfTest bool
}

// NewClient loads a client's settings and stores. If there is a key store, the client presents its
// certificate to servers that request one. s is consulted again for each connection.
func NewClient(s Settings) (*Client, error) {
	return NewLoggingClient(s, slog.New(slog.DiscardHandler))
}

// NewLoggingClient is like NewClient, but logs warnings, failed reloads and revocations.
func NewLoggingClient(s Settings, log *slog.Logger) (*Client, error) {
	return newClient(s, asClient, log)
}

// NewHTTPSClient is like NewClient, but for connections to HTTP servers. If no key store is set, it
// uses javax.net.ssl.keyStore.
func NewHTTPSClient(s Settings) (*Client, error) {
	return newClient(s, asHTTPSClient, slog.New(slog.DiscardHandler))
}

func newClient(s Settings, r role, log *slog.Logger) (*Client, error) {
	c := &Client{settings: s, role: r, log: log, tried: newAttempt(s)}
	read, err := readClient(s, r, revocationHistory{log: log})
	if err != nil {
		return nil, err
	}
	read.warnings.log(log, warnings{})
	c.current.Store(read)
	return c, nil
}

// Warnings returns messages about settings and stores that are usable but questionable.
func (c *Client) Warnings() []string { return c.latest().warnings.texts }

// latest returns the current configuration, and reloads it first if the settings or stores have
// changed. If the reload fails or is slow, it returns the last valid configuration.
func (c *Client) latest() *clientConfig {
	if c.server != nil {
		c.server.TryReload()
		return c.server.current.Load().client
	}
	userfile.TryReload(&c.mu, func() { c.tried.repeatIfDue(c.settings, c.load) })
	return c.current.Load()
}

func (c *Client) load(s Settings, isRetry bool) error {
	current := c.current.Load()
	read, err := readClient(s, c.role, revocationHistory{c.log, current.verifier.revocation})
	c.refused.Store(refusalOf(err, c.refused.Load()))
	if err != nil {
		if !isRetry {
			c.log.Warn(keptOldSettings, "error", err.Error())
		}
		return err
	}
	read.warnings.log(c.log, current.warnings)
	c.current.Store(read)
	return nil
}

func readClient(s Settings, r role, h revocationHistory) (read *clientConfig, err error) {
	read = &clientConfig{}
	if read.policy, err = readPolicy(s, r, &read.warnings); err != nil {
		return nil, err
	}
	if read.verifier, err = newVerifier(s, read.policy, h, &read.warnings); err != nil {
		return nil, err
	}
	if err := read.readKeys(s); err != nil {
		return nil, err
	}
	read.verifier.expiries = newExpiries(read.keys, read.verifier.trusted, true)
	algorithm, set := s("ssl.endpoint.identification.algorithm")
	algorithm = strings.TrimSpace(algorithm)
	if set && algorithm != "" && !strings.EqualFold(algorithm, "https") {
		return nil, fmt.Errorf(
			"ssl.endpoint.identification.algorithm=%s is not supported; use https, or leave it empty to accept a certificate of another host",
			algorithm)
	}
	read.checkHost = !set || algorithm != ""
	read.config.NextProtos = read.suiteHints()
	// This turns off only the verification of crypto/tls. The config is used only by connect, which
	// installs clientConfig.verify in its place.
	read.config.InsecureSkipVerify = true
	return read, nil
}

// readKeys loads the client's key store, if there is one. If none is configured, an HTTPS client
// falls back to javax.net.ssl.keyStore. A Kafka client does not, as in Java. The property is often
// set for JMX, and presenting the JMX certificate would change the Kafka client's principal.
func (c *clientConfig) readKeys(s Settings) error {
	store := s.keyStore()
	isJavas := !store.isSet() && c.role == asHTTPSClient
	if isJavas {
		if err := s.checkJavaStoreType(javaKeyStore); err != nil {
			return err
		}
		store = s.javaStore(javaKeyStore)
	}
	if !store.isSet() {
		return nil
	}
	pairs, _, err := c.ownKeys(store, &c.warnings)
	if len(pairs) == 0 {
		return err
	}
	c.keys = pairs
	c.config.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair := clientKey(pairs, request)
		if isJavas && request.SupportsCertificate(pair) != nil {
			// The certificate comes from javax.net.ssl.keyStore, and this server does not accept
			// it. Send none.
			return &tls.Certificate{}, nil
		}
		return pair, nil
	}
	return nil
}

// verify checks the negotiated cipher suite, the server's certificate chain and, if enabled, its
// host name.
func (c *clientConfig) verify(ctx context.Context, state *tls.ConnectionState, host string) error {
	if err := c.checkSuite(state); err != nil {
		return err
	}
	p := peer{certs: state.PeerCertificates, staple: state.OCSPResponse, keyUsage: x509.KeyUsageDigitalSignature, selfTest: c.selfTest}
	if state.Version < tls.VersionTLS13 && strings.HasPrefix(tls.CipherSuiteName(state.CipherSuite), "TLS_RSA_") {
		p.keyUsage = x509.KeyUsageKeyEncipherment
	}
	chain, err := c.verifier.verify(ctx, p)
	if err != nil || !c.checkHost {
		return err
	}
	if err := verifyHost(chain[0], host); err != nil {
		return err
	}
	return checkHostConstraints(chain, host)
}

// Connect does the handshake over a connection to host. The caller closes conn after an error.
func (c *Client) Connect(ctx context.Context, conn net.Conn, host string) (net.Conn, error) {
	latest := c.latest()
	secure, err := latest.connect(ctx, conn, host)
	if err != nil {
		return nil, &HandshakeError{Host: host, Err: explainAlert(err, latest.keys)}
	}
	return c.watchRevocation(&clientConn{Conn: secure, keys: latest.keys})
}

func (c *clientConfig) connect(ctx context.Context, conn net.Conn, host string) (*tls.Conn, error) {
	config := c.config.Clone()
	config.ServerName = host
	config.VerifyConnection = func(state tls.ConnectionState) error { return c.verify(ctx, &state, host) }
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	state := secure.ConnectionState()
	if c.needsExtendedSecret {
		// crypto/tls does not report whether the extended master secret was used, but it refuses to
		// export keys without one.
		if _, err := state.ExportKeyingMaterial("EXPERIMENTAL", nil, 1); err != nil {
			return nil, refuseLegacySecret()
		}
	}
	return secure, c.checkPeerScheme(&state)
}

// clientConn is the client's end of a connection. It closes without a close_notify; see
// [Conn.Close].
type clientConn struct {
	*tls.Conn
	keys  []tls.Certificate // the client's certificates, used only in error messages
	watch revocationWatch
}

// Read reads from the connection, and adds an explanation if the server has rejected the client's
// certificate. In TLS 1.3 that alert arrives after the handshake.
func (c *clientConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		err = explainAlert(err, c.keys)
	}
	return n, err
}

func (c *clientConn) Close() error {
	c.watch.end()
	return c.NetConn().Close()
}
