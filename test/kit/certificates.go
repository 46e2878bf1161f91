package kit

import (
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gregor/internal/auth/tls/issue"
)

// Authority signs certificates. Its files are removed when the test ends.
type Authority struct {
	File string // the path of the authority's certificate, a PEM trust store

	t    testing.TB
	pair *issue.Pair
}

// NewAuthority creates a certificate authority that is valid from two days ago until an hour from
// now.
func NewAuthority(t testing.TB) *Authority {
	t.Helper()
	pair, err := issue.Authority("Test CA", time.Now().Add(-48*time.Hour), time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	a := &Authority{t: t, pair: pair}
	a.File = a.write("ca.pem", pair.CertPEM())
	return a
}

// Issue writes a certificate for localhost, with its key, and returns the path of the file, a key
// store of type PEM.
func (a *Authority) Issue(commonName string, until time.Time) string {
	a.t.Helper()
	return a.IssueFor(commonName, until, "localhost", "127.0.0.1")
}

// IssueFor is like Issue, but issues the certificate for the given host names or addresses.
func (a *Authority) IssueFor(commonName string, until time.Time, hosts ...string) string {
	a.t.Helper()
	pair, err := issue.Host(a.pair, pkix.Name{CommonName: commonName, Organization: []string{"Example"}},
		hosts, a.pair.Cert.NotBefore, until)
	if err != nil {
		a.t.Fatal(err)
	}
	key, err := pair.KeyPEM()
	if err != nil {
		a.t.Fatal(err)
	}
	return a.write(commonName+".pem", append(pair.CertPEM(), key...))
}

func (a *Authority) write(name string, text []byte) string {
	a.t.Helper()
	path := filepath.Join(a.t.TempDir(), name)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		a.t.Fatal(err)
	}
	return path
}
