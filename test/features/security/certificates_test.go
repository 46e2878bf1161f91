package security

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"testing"
	"time"
)

// identity is a certificate with its key.
type identity struct {
	cert *x509.Certificate
	key  crypto.Signer
}

// issue creates a certificate for 127.0.0.1, signed by the given CA. If the CA is nil, it creates a
// self-signed CA instead. The callbacks may modify the certificate before it is signed.
func issue(t *testing.T, by *identity, name string, changes ...func(*x509.Certificate)) *identity {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: name},
		IPAddresses:           []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().Add(time.Hour),
		BasicConstraintsValid: true,
	}
	if by == nil {
		template.IsCA = true
		template.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
		by = &identity{template, key}
	}
	for _, change := range changes {
		change(template)
	}
	raw, err := x509.CreateCertificate(rand.Reader, template, by.cert, key.Public(), by.key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(raw)
	if err != nil {
		t.Fatal(err)
	}
	return &identity{cert, key}
}

func (i *identity) certPEM() string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: i.cert.Raw}))
}

func (i *identity) keyPEM() string {
	raw, err := x509.MarshalPKCS8PrivateKey(i.key)
	if err != nil {
		panic(err) // cannot happen for a key that the test generated
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: raw}))
}

// client returns a TLS client config that presents this certificate, or none if i is nil. It does
// not verify the server.
func (i *identity) client() *tls.Config {
	config := &tls.Config{InsecureSkipVerify: true}
	if i != nil {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &tls.Certificate{Certificate: [][]byte{i.cert.Raw}, PrivateKey: i.key}, nil
		}
	}
	return config
}

// mutualTLS returns the settings of a listener that presents the first certificate, and requires a
// client certificate signed by the given authority.
func mutualTLS(t *testing.T, own, authority *identity) []string {
	t.Helper()
	return []string{
		"ssl.client.auth=required",
		"ssl.keystore.type=PEM",
		"ssl.keystore.location=" + writeFile(t, "own.pem", own.keyPEM()+own.certPEM()),
		"ssl.truststore.type=PEM",
		"ssl.truststore.location=" + writeFile(t, "ca.pem", authority.certPEM()),
	}
}
