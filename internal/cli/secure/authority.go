package secure

import (
	"crypto/ecdsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"gregor/internal/auth/tls/issue"
	"gregor/internal/base/pemfile"
)

// nodeName is the common name in the certificates of all nodes. That one principal is a super user,
// so super.users need not change when a node is added.
const nodeName = "kafka-node"

// authorityDays is the minimum lifetime of the CA certificate.
const authorityDays = 7300

// authority signs the certificates of a cluster.
type authority struct{ *issue.Pair }

func newAuthority(days int, now time.Time) (*authority, error) {
	pair, err := issue.Authority("Kafka cluster CA", now.Add(-clockSkew), now.AddDate(0, 0, max(days, authorityDays)))
	return &authority{pair}, err
}

// clockSkew is how far certificates are backdated, so that machines with a slow clock accept them.
const clockSkew = time.Hour

// readAuthority loads the CA certificate and key from dir.
func readAuthority(dir string) (*authority, error) {
	cert, err := readCertificate(filepath.Join(dir, "ca.pem"))
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "ca.key")
	der, err := readBlock(file, "PRIVATE KEY")
	if err != nil {
		return nil, err
	}
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	own, ok := key.(*ecdsa.PrivateKey)
	if !ok || !own.PublicKey.Equal(cert.PublicKey) {
		return nil, fmt.Errorf("%s is not the key of ca.pem", file)
	}
	return &authority{&issue.Pair{Cert: cert, Key: own}}, nil
}

// readCertificate reads the first certificate in a file.
func readCertificate(file string) (*x509.Certificate, error) {
	der, err := readBlock(file, "CERTIFICATE")
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

// readBlock returns the first PEM block with a label in a file.
func readBlock(file, label string) ([]byte, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	contents, err := pemfile.Contents(text, label)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if len(contents) == 0 {
		return nil, fmt.Errorf("%s has no %s in PEM", file, strings.ToLower(label))
	}
	return contents[0], nil
}

// issue creates a node's key and certificate, and returns them as a PEM key store.
func (a *authority) issue(names []string, days int, now time.Time) ([]byte, error) {
	until := now.AddDate(0, 0, days)
	if until.After(a.Cert.NotAfter) {
		return nil, fmt.Errorf("--days %d: the authority ends before that, on %s", days, a.Cert.NotAfter.Format(time.DateOnly))
	}
	if len(names) == 0 {
		return nil, errors.New("a certificate needs a host name")
	}
	node, err := issue.Host(a.Pair, pkix.Name{CommonName: nodeName}, names, now.Add(-clockSkew), until)
	if err != nil {
		return nil, err
	}
	return node.KeyStore()
}

// namesOf returns the DNS names and IP addresses in a certificate.
func namesOf(cert *x509.Certificate) []string {
	names := append([]string{}, cert.DNSNames...)
	for _, ip := range cert.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}
