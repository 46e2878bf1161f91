// Package issue generates ECDSA P-256 keys with CA or host certificates, and encodes them as PEM
// stores.
package issue

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"time"
)

// Pair is a key with its certificate.
type Pair struct {
	Cert *x509.Certificate
	Key  *ecdsa.PrivateKey
}

// Authority generates a self-signed CA that can sign host certificates.
func Authority(name string, from, until time.Time) (*Pair, error) {
	return sign(nil, &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: from, NotAfter: until,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign, IsCA: true, MaxPathLenZero: true})
}

// Host generates a certificate for a server or client with the given host names or IP addresses. If
// authority is nil, the certificate is self-signed.
func Host(authority *Pair, subject pkix.Name, names []string, from, until time.Time) (*Pair, error) {
	cert := &x509.Certificate{Subject: subject, NotBefore: from, NotAfter: until,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			cert.IPAddresses = append(cert.IPAddresses, ip)
		} else {
			cert.DNSNames = append(cert.DNSNames, name)
		}
	}
	return sign(authority, cert)
}

func sign(authority *Pair, cert *x509.Certificate) (*Pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	if authority == nil {
		authority = &Pair{cert, key}
	}
	cert.BasicConstraintsValid = true
	// CreateCertificate picks a random serial number.
	raw, err := x509.CreateCertificate(rand.Reader, cert, authority.Cert, key.Public(), authority.Key)
	if err != nil {
		return nil, err
	}
	cert, err = x509.ParseCertificate(raw)
	return &Pair{cert, key}, err
}

// CertPEM returns the certificate as PEM, which can serve as a trust store.
func (p *Pair) CertPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.Cert.Raw})
}

// KeyPEM returns the unencrypted private key as PEM.
func (p *Pair) KeyPEM() ([]byte, error) {
	raw, err := x509.MarshalPKCS8PrivateKey(p.Key)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: raw}), err
}

// KeyStore returns the private key and the certificate as a PEM key store.
func (p *Pair) KeyStore() ([]byte, error) {
	key, err := p.KeyPEM()
	return append(key, p.CertPEM()...), err
}
