package revocation_test

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"io"
	"log/slog"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/auth/revocation"
	"gregor/internal/auth/tls"
	"gregor/test/kit"

	"golang.org/x/crypto/ocsp"
)

// Requests to these URLs open no connection. The fake network of these tests answers them in
// memory.
const (
	listURL      = "http://127.0.0.1:1/ca.crl"
	otherURL     = "http://127.0.0.1:1/other.crl"
	responderURL = "http://127.0.0.1:1/ocsp"
)

// identity is a certificate with its key and its chain.
type identity struct {
	cert  *x509.Certificate
	key   crypto.Signer
	chain []*x509.Certificate
}

func asAuthority(c *x509.Certificate) {
	c.IsCA = true
	c.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
}

func newAuthority(name string) *identity { return (*identity)(nil).issue(name, asAuthority) }

// issue creates a certificate whose CRL is at listURL, and whose OCSP responder is at responderURL.
// If the receiver is nil, the certificate is self-signed.
func (by *identity) issue(name string, changes ...func(*x509.Certificate)) *identity {
	return by.certify(kit.MustGet(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)), name, changes...)
}

func (by *identity) certify(key crypto.Signer, name string, changes ...func(*x509.Certificate)) *identity {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(1000 * time.Hour),
		CRLDistributionPoints: []string{listURL}, OCSPServer: []string{responderURL},
	}
	for _, change := range changes {
		change(template)
	}
	if by == nil {
		by = &identity{cert: template, key: key}
	}
	cert := kit.MustGet(x509.ParseCertificate(kit.MustGet(x509.CreateCertificate(rand.Reader, template, by.cert, key.Public(), by.key))))
	return &identity{cert, key, append([]*x509.Certificate{cert}, by.chain...)}
}

type listChange = func(*x509.RevocationList)

// list returns a signed certificate revocation list (CRL) that is valid for the next 24 hours.
func (by *identity) list(changes ...listChange) []byte {
	template := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(24 * time.Hour)}
	for _, change := range changes {
		change(template)
	}
	signer := *by.cert
	signer.KeyUsage = x509.KeyUsageCRLSign
	return kit.MustGet(x509.CreateRevocationList(rand.Reader, template, &signer, by.key))
}

func revoking(who *identity, extensions ...pkix.Extension) listChange {
	return func(l *x509.RevocationList) {
		l.RevokedCertificateEntries = append(l.RevokedCertificateEntries, x509.RevocationListEntry{
			SerialNumber: who.cert.SerialNumber, RevocationTime: time.Now(), ReasonCode: ocsp.KeyCompromise, ExtraExtensions: extensions,
		})
	}
}

func issuedIn(d time.Duration) listChange {
	return func(l *x509.RevocationList) { l.ThisUpdate, l.NextUpdate = l.ThisUpdate.Add(d), l.NextUpdate.Add(d) }
}

func critical(last int, value []byte) pkix.Extension {
	return pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, last}, Critical: true, Value: value}
}

func withExtension(last int, value []byte) listChange {
	return func(l *x509.RevocationList) { l.ExtraExtensions = append(l.ExtraExtensions, critical(last, value)) }
}

// element encodes a short DER element.
func element(tag byte, content ...[]byte) []byte {
	joined := bytes.Join(content, nil)
	return append([]byte{tag, byte(len(joined))}, joined...)
}

func pointName(url string) []byte { return element(0xa0, element(0xa0, element(0x86, []byte(url)))) }

// scoped adds an issuing distribution point extension to a CRL.
func scoped(fields ...[]byte) listChange { return withExtension(28, element(0x30, fields...)) }

func asPEM(list []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: list}) }

// answer returns a signed OCSP response that is valid for the next hour.
func (signer *identity) answer(about *identity, status int, changes ...func(*ocsp.Response)) []byte {
	r := ocsp.Response{
		SerialNumber: about.cert.SerialNumber, Status: status, RevokedAt: time.Now(),
		ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour), Certificate: signer.cert,
	}
	for _, change := range changes {
		change(&r)
	}
	return kit.MustGet(ocsp.CreateResponse(about.chain[1], signer.cert, r, signer.key))
}

// network is a fake HTTP transport that answers requests in memory. Requests without a handler
// fail.
type network struct {
	mu       sync.Mutex
	handlers map[string]http.HandlerFunc
	requests int
}

func (n *network) handle(url string, h http.HandlerFunc) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.handlers[url] = h
}

func (n *network) serve(url string, body []byte) {
	n.handle(url, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(body) })
}

func (n *network) count() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.requests
}

func (n *network) RoundTrip(req *http.Request) (*http.Response, error) {
	n.mu.Lock()
	h := n.handlers[req.URL.String()]
	n.requests++
	n.mu.Unlock()
	if h == nil {
		return nil, errors.New("connection refused")
	}
	w := httptest.NewRecorder()
	h(w, req)
	if err := req.Context().Err(); err != nil {
		return nil, err
	}
	return w.Result(), nil
}

// rig is a test fixture: a Checker with a fake network and captured log output.
type rig struct {
	*revocation.Checker
	network
	t   *testing.T
	log strings.Builder
}

func newChecker(log io.Writer, o revocation.Options, settings ...string) (*revocation.Checker, error) {
	props := map[string]string{}
	for _, line := range settings {
		key, value, _ := strings.Cut(line, "=")
		props[key] = value
	}
	o.Log = slog.New(slog.NewTextHandler(log, nil))
	o.FormatName = tls.DN
	if o.CheckAlgorithm == nil {
		o.CheckAlgorithm = forbidSHA384
	}
	return revocation.New(tls.Properties(props), o)
}

func forbidSHA384(algorithm x509.SignatureAlgorithm, _ *x509.Certificate) error {
	if algorithm == x509.ECDSAWithSHA384 {
		return errors.New("the test forbids SHA-384")
	}
	return nil
}

func newRig(t *testing.T, settings ...string) *rig {
	return newRigWith(t, revocation.Options{}, settings...)
}

func newRigWith(t *testing.T, o revocation.Options, settings ...string) *rig {
	t.Helper()
	r := &rig{t: t, network: network{handlers: map[string]http.HandlerFunc{}}}
	var err error
	r.Checker, err = newChecker(&r.log, o, settings...)
	if err != nil {
		t.Fatal(err)
	}
	r.UseTransport(&r.network)
	return r
}

// The prefixes of the possible results of a check.
const (
	good    = "good"
	revoked = "revoked: "
	unknown = "unknown: "
)

func verdict(err error) string {
	switch err.(type) {
	case nil:
		return good
	case *revocation.RevokedError:
		return revoked + err.Error()
	case *revocation.UnknownError:
		return unknown + err.Error()
	}
	return "unfinished: " + err.Error()
}

func peer(chains ...*identity) (p revocation.Peer) {
	for _, one := range chains {
		p.Chains = append(p.Chains, one.chain)
	}
	return p
}

// expect checks the revocation status of a certificate. The expected result is a prefix such as
// "revoked: ", followed by a substring of the error.
func (r *rig) expect(who *identity, want string) {
	r.t.Helper()
	r.expectPeer(peer(who), want)
}

func (r *rig) expectPeer(p revocation.Peer, want string) {
	r.t.Helper()
	_, err := r.Check(r.t.Context(), p)
	got := verdict(err)
	kind, part, _ := strings.Cut(want, ": ")
	if !strings.HasPrefix(got, kind) || !strings.Contains(got, part) {
		r.t.Errorf("%s is %s\nwant %s", p.Chains[0][0].Subject, got, want)
	}
}

func (r *rig) expectRequests(want int) {
	r.t.Helper()
	if got := r.count(); got != want {
		r.t.Errorf("there were %d requests, want %d", got, want)
	}
}

func (r *rig) expectLogged(part string, times int) {
	r.t.Helper()
	if got := strings.Count(r.log.String(), part); got != times {
		r.t.Errorf("the log has %q %d times, want %d:\n%s", part, got, times, r.log.String())
	}
}

// save writes a new file and renames it to path. A reader can then detect the change even if the
// modification time is the same.
func save(t *testing.T, path string, content ...[]byte) string {
	t.Helper()
	if err := errors.Join(os.WriteFile(path+".new", bytes.Join(content, nil), 0o600), os.Rename(path+".new", path)); err != nil {
		t.Fatal(err)
	}
	return path
}

func tempFile(t *testing.T, content ...[]byte) string {
	return save(t, filepath.Join(t.TempDir(), "ca.crl"), content...)
}

func at(path string) string { return "ssl.crl.location=" + path }
