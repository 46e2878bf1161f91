package keystore

import (
	"encoding/asn1"
	"errors"
	"slices"
	"strings"

	"gregor/internal/base/pemfile"
)

// The key usages that can appear in the trust settings of an openssl TRUSTED CERTIFICATE block.
const (
	oidServerAuth = "1.3.6.1.5.5.7.3.1"
	oidClientAuth = "1.3.6.1.5.5.7.3.2"
	oidAnyUsage   = "2.5.29.37.0"
)

// pemEntries converts PEM blocks into store entries. It ignores blocks that are neither keys nor
// certificates, such as EC PARAMETERS.
func (r *reader) pemEntries(withCertificates, withKey []pemfile.Block) (*entries, error) {
	certs, err := r.pemCertificates(withCertificates)
	if err != nil {
		return nil, err
	}
	if !r.wantsKeys {
		return &entries{trusted: certs}, nil
	}
	all := &entries{}
	for _, b := range withKey {
		switch {
		case b.IsCommented || !strings.HasSuffix(b.Label, "PRIVATE KEY"):
		case b.Err != nil:
			return nil, r.refuseDamagedBlock(b)
		case len(certs) == 0:
			return nil, errors.New("it holds no certificate")
		case len(all.keys) == 0:
			all.keys = []keyEntry{{key: b, certificates: certs}}
		default:
			r.warn("the private key in line %d is left out: PEM has one key; use PKCS12 for several", b.FirstLine)
		}
	}
	return all, nil
}

func (r *reader) pemCertificates(blocks []pemfile.Block) ([]*certificate, error) {
	var certs, bundled []*certificate
	for _, b := range blocks {
		isBundle := b.Label == "PKCS7" || b.Label == "CMS" || b.Label == "PKCS #7 SIGNED DATA"
		if !isBundle && !strings.HasSuffix(b.Label, "CERTIFICATE") {
			continue
		}
		if b.IsCommented {
			if b.Err == nil {
				r.warn("the certificate in line %d is left out, because it is commented out with #; Apache Kafka would use it", b.FirstLine)
			}
			continue
		}
		if b.Err != nil {
			return nil, r.refuseDamagedBlock(b)
		}
		// Try PKCS7 whatever the label is, because Windows labels PKCS7 bundles as CERTIFICATE.
		if more, err := pkcs7Certificates(b.Data); err == nil {
			bundled = append(bundled, more...)
			continue
		}
		c, settings, err := readCertificate(b.Data)
		if err == nil && b.Label == "TRUSTED CERTIFICATE" {
			err = c.restrict(settings)
		}
		if err != nil {
			b.Err = err
			return nil, r.refuseDamagedBlock(b)
		}
		certs = append(certs, c)
	}
	// If a trust store has both plain certificates and PKCS7 blocks, ignore the PKCS7 blocks, as
	// Kafka does. The same file must not make gregor trust more certificates than Kafka.
	if !r.wantsKeys && len(certs) > 0 && len(bundled) > 0 {
		r.warn(
			"its PKCS7 blocks are not trusted, as in Apache Kafka; to trust them, replace them with what openssl pkcs7 -print_certs prints")
		return certs, nil
	}
	return append(certs, bundled...), nil
}

// restrict applies the trust settings that openssl appends to a certificate: a list of allowed
// usages and a list of rejected usages.
func (c *certificate) restrict(der []byte) error {
	if len(der) == 0 {
		return nil
	}
	var settings struct {
		Trusted  []asn1.ObjectIdentifier `asn1:"optional"`
		Rejected []asn1.ObjectIdentifier `asn1:"optional,tag:0"`
	}
	if err := unmarshalBER(der, &settings); err != nil {
		return err
	}
	rulesOut := func(purpose string) bool {
		covers := func(oid asn1.ObjectIdentifier) bool { return oid.String() == purpose || oid.String() == oidAnyUsage }
		return slices.ContainsFunc(settings.Rejected, covers) || len(settings.Trusted) > 0 && !slices.ContainsFunc(settings.Trusted, covers)
	}
	c.notForServers, c.notForClients = rulesOut(oidServerAuth), rulesOut(oidClientAuth)
	return nil
}

// pkcs7Certificates returns the certificates in a PKCS7 SignedData (RFC 5652, 5.1), a format in
// which CAs distribute chains.
func pkcs7Certificates(data []byte) ([]*certificate, error) {
	var (
		info   contentInfo
		signed struct {
			Version      int
			Hashes       asn1.RawValue
			Content      asn1.RawValue
			Certificates asn1.RawValue `asn1:"tag:0"`
		}
	)
	if unmarshalBER(data, &info) != nil || info.Type.String() != oidSignedData || unmarshalBER(info.Content.Bytes, &signed) != nil {
		return nil, errBER
	}
	var certs []*certificate
	for rest := signed.Certificates.Bytes; len(rest) > 0; {
		c, next, err := readCertificate(rest)
		if err != nil {
			return nil, err
		}
		certs = append(certs, c)
		rest = next
	}
	return certs, nil
}
