package tls

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"slices"
	"time"
)

var (
	oidKeyUsage        = asn1.ObjectIdentifier{2, 5, 29, 15}
	oidNameConstraints = asn1.ObjectIdentifier{2, 5, 29, 30}
	oidNetscapeType    = asn1.ObjectIdentifier{2, 16, 840, 1, 113730, 1, 1}
)

// extension returns an extension of a certificate, or nil.
func extension(c *x509.Certificate, id asn1.ObjectIdentifier) *pkix.Extension {
	for i := range c.Extensions {
		if c.Extensions[i].Id.Equal(id) {
			return &c.Extensions[i]
		}
	}
	return nil
}

func validAt(c *x509.Certificate, now time.Time) bool {
	return !now.Before(c.NotBefore) && !now.After(c.NotAfter)
}

// checkUsage returns an error if a certificate is not meant for its side of the handshake. Like
// Java, it checks the extended key usage, the key usage and nsCertType, whereas crypto/x509 checks
// only the first.
func checkUsage(c *x509.Certificate, usage x509.ExtKeyUsage, keyUsage x509.KeyUsage) error {
	side, name, netscapeBit := "server", "serverAuth", 1
	if usage == x509.ExtKeyUsageClientAuth {
		side, name, netscapeBit = "client", "clientAuth", 0
	}
	limited := len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) > 0
	if limited && !slices.Contains(c.ExtKeyUsage, usage) && !slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny) {
		return refuseCertificate(c, "its certificate is not for a TLS "+side+"; issue one whose extended key usage has "+name)
	}
	if c.KeyUsage&keyUsage == 0 && extension(c, oidKeyUsage) != nil {
		needed := "digitalSignature"
		if keyUsage == x509.KeyUsageKeyEncipherment {
			needed = "keyEncipherment"
		}
		return refuseCertificate(c, "the key of its certificate is not for a TLS "+side+"; issue one whose key usage has "+needed)
	}
	if e := extension(c, oidNetscapeType); e != nil {
		var kinds asn1.BitString
		if _, err := asn1.Unmarshal(e.Value, &kinds); err != nil || kinds.At(netscapeBit) == 0 {
			return refuseCertificate(c, "its certificate is not for a TLS "+side+"; issue one without the extension nsCertType")
		}
	}
	return nil
}
