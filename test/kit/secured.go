package kit

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// Trusting returns TLS settings that trust the authority in a PEM file.
func Trusting(t testing.TB, file string) *tls.Config {
	t.Helper()
	roots := x509.NewCertPool()
	if ca, err := os.ReadFile(file); err != nil || !roots.AppendCertsFromPEM(ca) {
		t.Fatalf("%s has no certificate: %v", file, err)
	}
	return &tls.Config{RootCAs: roots}
}

// AdminPassword returns the password of the user admin in a directory that gregor secure has made.
func AdminPassword(t testing.TB, dir string) string {
	t.Helper()
	settings, err := os.ReadFile(filepath.Join(dir, "clients", "admin.properties"))
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile(`password="(\w+)"`).FindStringSubmatch(string(settings))[1]
}

// Secured returns the client options for TLS and a SCRAM login. The dir argument is the output
// directory of gregor secure.
func Secured(t testing.TB, dir, user, password string) []kgo.Opt {
	t.Helper()
	return []kgo.Opt{
		kgo.DialTLSConfig(Trusting(t, filepath.Join(dir, "ca.pem"))), kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()),
	}
}

// SecureSettings returns the lines that gregor secure has written to dir for a node.
func SecureSettings(t testing.TB, dir string, id int) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, fmt.Sprintf("node-%d.properties", id)))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(text), "\n")
}
