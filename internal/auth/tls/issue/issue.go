// Package issue makes keys and their certificates.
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

// Authority makes a pair that signs itself, and can sign those of hosts.
func Authority(name string, from, until time.Time) (*Pair, error) {
	return sign(nil, &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: from, NotAfter: until,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign, IsCA: true, MaxPathLenZero: true})
}

// Host makes a pair for a server or a client with these names or addresses. With a nil authority it signs itself.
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
	raw, err := x509.CreateCertificate(rand.Reader, cert, authority.Cert, key.Public(), authority.Key) // with a random serial number
	if err != nil {
		return nil, err
	}
	cert, err = x509.ParseCertificate(raw)
	return &Pair{cert, key}, err
}

// CertPEM returns the certificate: the content of a trust store of the type PEM.
func (p *Pair) CertPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.Cert.Raw})
}

// KeyPEM returns the key, without a password.
func (p *Pair) KeyPEM() ([]byte, error) {
	raw, err := x509.MarshalPKCS8PrivateKey(p.Key)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: raw}), err
}

// KeyStore returns both: the content of a key store of the type PEM.
func (p *Pair) KeyStore() ([]byte, error) {
	key, err := p.KeyPEM()
	return append(key, p.CertPEM()...), err
}
