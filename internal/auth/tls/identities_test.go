package tls

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

// identity is a certificate with its private key, and the rest of the chain that is sent in a
// handshake.
type identity struct {
	cert *x509.Certificate
	key  crypto.Signer
	sent []*x509.Certificate
}

type change = func(*x509.Certificate)

func curveKey(curve elliptic.Curve) crypto.Signer {
	return kit.MustGet(ecdsa.GenerateKey(curve, rand.Reader))
}

func shortRSAKey() crypto.Signer { return kit.MustGet(rsa.GenerateKey(rand.Reader, 1024)) }

// certify creates a certificate for localhost. The first argument is the issuer. If it is nil, the
// certificate is self-signed.
func certify(by *identity, name string, key crypto.Signer, changes ...change) *identity {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{"localhost"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}
	for _, change := range changes {
		change(template)
	}
	id := &identity{key: key}
	if by == nil {
		by = &identity{cert: template, key: key}
	} else if !sameName(by.cert.RawSubject, by.cert.RawIssuer) {
		id.sent = append([]*x509.Certificate{by.cert}, by.sent...)
	}
	id.cert = kit.MustGet(x509.ParseCertificate(kit.MustGet(x509.CreateCertificate(rand.Reader, template, by.cert, key.Public(), by.key))))
	return id
}

func newIdentity(by *identity, name string, changes ...change) *identity {
	return certify(by, name, curveKey(elliptic.P256()), changes...)
}

func newAuthority(by *identity, name string, changes ...change) *identity {
	return newIdentity(by, name, append([]change{asAuthority}, changes...)...)
}

func asAuthority(c *x509.Certificate) {
	c.BasicConstraintsValid, c.IsCA, c.KeyUsage, c.DNSNames = true, true, x509.KeyUsageCertSign, nil
}

func withSHA1(c *x509.Certificate) { c.SignatureAlgorithm = x509.ECDSAWithSHA1 }

func expired(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }

func (i *identity) pair() tls.Certificate {
	pair := tls.Certificate{Certificate: [][]byte{i.cert.Raw}, PrivateKey: i.key, Leaf: i.cert}
	for _, c := range i.sent {
		pair.Certificate = append(pair.Certificate, c.Raw)
	}
	return pair
}

func certificatesPEM(ids ...*identity) (text string) {
	for _, id := range ids {
		text += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: id.cert.Raw}))
	}
	return text
}

func (i *identity) storePEM() string {
	text := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: kit.MustGet(x509.MarshalPKCS8PrivateKey(i.key))}))
	for _, raw := range i.pair().Certificate {
		text += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: raw}))
	}
	return text
}

// settingsOf returns TLS settings with the first identity in the keystore and the second in the
// truststore. Either may be nil. With a truststore, the settings also require client certificates.
func settingsOf(own, authority *identity, more ...string) map[string]string {
	all := map[string]string{}
	if own != nil {
		maps.Copy(all, props("ssl.keystore.type", "PEM", "ssl.keystore.key",
			own.storePEM(), "ssl.keystore.certificate.chain", own.storePEM()))
	}
	if authority != nil {
		maps.Copy(all, props("ssl.truststore.type", "PEM", "ssl.truststore.certificates",
			certificatesPEM(authority), "ssl.client.auth", "required"))
	}
	maps.Copy(all, props(more...))
	return all
}

// showing returns a crypto/tls config for the other end of a connection. It presents the given
// identity, if that is not nil, and accepts any certificate.
func showing(own *identity) *tls.Config {
	config := &tls.Config{InsecureSkipVerify: true, ServerName: "localhost"}
	if own != nil {
		pair := own.pair()
		config.Certificates = []tls.Certificate{pair}
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	return config
}

// visit connects a plain crypto/tls client to the server. It returns the client's connection state
// and the server's error.
func visit(t *testing.T, server *Server, config *tls.Config) (tls.ConnectionState, error) {
	t.Helper()
	near, far := memoryPipe()
	done := make(chan error, 1)
	go func() {
		defer far.closeWrite()
		done <- server.Accept(far).HandshakeContext(t.Context())
	}()
	conn := tls.Client(near, config)
	if conn.Handshake() == nil {
		_, _ = conn.Read(make([]byte, 1)) // a read makes the client process the session ticket
	}
	near.closeWrite()
	return conn.ConnectionState(), <-done
}

// call connects the client to a plain crypto/tls server. It returns the server's connection state
// and the client's error.
func call(t *testing.T, client *Client, config *tls.Config, host string) (tls.ConnectionState, error) {
	t.Helper()
	near, far := memoryPipe()
	done := make(chan error, 1)
	go func() {
		defer near.closeWrite()
		_, err := client.Connect(t.Context(), near, host)
		done <- err
	}()
	conn := tls.Server(far, config)
	_ = conn.Handshake()
	far.closeWrite()
	return conn.ConnectionState(), <-done
}

func quietServer(t *testing.T, settings map[string]string) *Server {
	t.Helper()
	return mustServer(t, new(kit.Buffer), settings)
}

// wantError checks that the error's message, or its longer explanation for the log, contains the
// wanted text. If that text is empty, err must be nil.
func wantError(t *testing.T, what string, err error, want string) {
	t.Helper()
	got := ""
	if err != nil {
		got = err.Error()
	}
	if failed, ok := errors.AsType[*clientError](err); ok {
		got += "; " + failed.Explanation()
	}
	if (err == nil) != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%s: the error is %q, want %q", what, got, want)
	}
}
