package keystore

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"math/big"
	"slices"
	"strings"

	"gregor/internal/base/pemfile"
)

// maxChain limits the length of a certificate chain. It is well above the ten certificates that
// Java peers accept.
const maxChain = 32

var errNoCertificate = errors.New("it is not a certificate")

// certificate is a certificate in a store. It may be one that Java accepts but crypto/x509 cannot
// parse, which can still be sent as part of a chain.
type certificate struct {
	raw             []byte
	name            string // the subject, formatted for messages
	subject, issuer string // canonical forms for comparison; see readName
	keyAlgorithm    string
	parsed          *x509.Certificate // nil if parsing failed with err
	err             error

	// An OpenSSL TRUSTED CERTIFICATE block can forbid using the certificate to verify servers or
	// clients. These fields record that.
	notForServers, notForClients bool
}

// outline contains the mandatory fields of a certificate (RFC 5280, 4.1).
type outline struct {
	Signed struct {
		Version   int `asn1:"optional,explicit,tag:0"`
		Serial    asn1.RawValue
		Algorithm asn1.RawValue
		Issuer    asn1.RawValue
		Validity  asn1.RawValue
		Subject   asn1.RawValue
		Key       struct{ Algorithm pkix.AlgorithmIdentifier }
	}
	Algorithm pkix.AlgorithmIdentifier
	Signature asn1.RawValue
}

// readCertificate reads the certificate at the beginning of data. An error means that the bytes are
// damaged.
func readCertificate(data []byte) (c *certificate, rest []byte, err error) {
	if bytes.HasPrefix(data, []byte("-----")) { // some programs put PEM into a JKS store, and Java reads it
		if contents, _ := pemfile.Contents(data, ""); len(contents) > 0 {
			data = contents[0]
		}
	}
	var parts outline
	der, rest, err := toDER(data)
	if err != nil {
		return nil, nil, errNoCertificate
	}
	if _, err := asn1.Unmarshal(der, &parts); err != nil {
		return nil, nil, errNoCertificate
	}
	c = &certificate{raw: data[:len(data)-len(rest)], keyAlgorithm: parts.Signed.Key.Algorithm.Algorithm.String()}
	c.name, c.subject = readName(parts.Signed.Subject.FullBytes)
	_, c.issuer = readName(parts.Signed.Issuer.FullBytes)
	c.parsed, c.err = parseWithAnySerial(c.raw)
	return c, rest, nil
}

// readName returns a distinguished name as display text and in canonical form. Like Java's
// comparison, the canonical form ignores case, repeated spaces and ASN.1 string types.
func readName(der []byte) (text, canonical string) {
	var name pkix.RDNSequence
	if _, err := asn1.Unmarshal(der, &name); err != nil {
		return "(a name that cannot be read)", string(der)
	}
	text = name.String()
	return text, strings.ToLower(strings.Join(strings.Fields(text), " "))
}

// parseWithAnySerial is like x509.ParseCertificate, but accepts a negative serial number.
// crypto/x509 needs GODEBUG x509negativeserial=1 for that. The gregor binary sets it, but a program
// that embeds a broker may not.
//
// It changes one byte in a copy of der to make the number positive, parses the copy, and restores
// the byte. The Raw fields of the result point into the copy, so the signature still verifies.
func parseWithAnySerial(der []byte) (*x509.Certificate, error) {
	var (
		parts  outline
		number *big.Int
	)
	der = slices.Clone(der)
	if _, err := asn1.Unmarshal(der, &parts); err != nil {
		return x509.ParseCertificate(der)
	}
	if _, err := asn1.Unmarshal(parts.Signed.Serial.FullBytes, &number); err != nil || number.Sign() >= 0 {
		return x509.ParseCertificate(der)
	}
	serial := parts.Signed.Serial.Bytes // points into der
	first := serial[0]
	serial[0] = 1
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	serial[0] = first
	c.SerialNumber = number
	return c, nil
}

// isFor reports whether the certificate's public key belongs to the private key.
func (c *certificate) isFor(key crypto.Signer) bool {
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	return ok && c.parsed != nil && public.Equal(c.parsed.PublicKey)
}

// isChain reports whether each certificate's issuer is the subject of the next one. It does not
// verify signatures. It returns false if a certificate occurs twice in a row.
func isChain(certs []*certificate) bool {
	for i := 1; i < len(certs); i++ {
		if certs[i-1].issuer != certs[i].subject || bytes.Equal(certs[i-1].raw, certs[i].raw) {
			return false
		}
	}
	return true
}

// buildChain returns leaf followed by its chain of issuers, as far as they are among the given
// certificates.
func buildChain(leaf *certificate, all []*certificate) []*certificate {
	chain := []*certificate{leaf}
	for at := leaf; !at.isSelfSigned() && len(chain) < maxChain; {
		at = at.findIssuer(all)
		if at == nil || slices.ContainsFunc(chain, func(c *certificate) bool { return bytes.Equal(c.raw, at.raw) }) {
			break
		}
		chain = append(chain, at)
	}
	return chain
}

func (c *certificate) isSelfSigned() bool {
	own, issuers := c.keyIDs()
	return c.subject == c.issuer && (issuers == nil || own == nil || bytes.Equal(own, issuers))
}

// findIssuer returns the certificate whose subject is c's issuer, or nil. Key identifiers
// distinguish the certificates of a CA that has changed its key.
func (c *certificate) findIssuer(all []*certificate) *certificate {
	_, wanted := c.keyIDs()
	var withoutID *certificate
	for _, other := range all {
		if other.subject != c.issuer {
			continue
		}
		id, _ := other.keyIDs()
		if wanted == nil || bytes.Equal(id, wanted) {
			return other
		}
		if id == nil {
			withoutID = other
		}
	}
	return withoutID
}

func (c *certificate) keyIDs() (own, issuers []byte) {
	if c.parsed == nil {
		return nil, nil
	}
	return c.parsed.SubjectKeyId, c.parsed.AuthorityKeyId
}
