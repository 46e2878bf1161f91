package keystore

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"math/big"
	"slices"
	"strings"
)

// maxChain is the length of the longest chain that is built. Java's peers accept ten certificates.
const maxChain = 32

var errNoCertificate = errors.New("it is not a certificate")

// certificate is a certificate of a store. Java reads some that crypto/x509 refuses; those can still be shown as part of a chain.
type certificate struct {
	raw             []byte
	name            string // the subject, for people
	subject, issuer string // in a form that can be compared
	keyAlgorithm    string
	parsed          *x509.Certificate // nil if err says why
	err             error

	// What openssl's settings in a block TRUSTED CERTIFICATE rule out.
	notForServers, notForClients bool
}

// outline is the parts that every certificate has (RFC 5280, 4.1).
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

// readCertificate reads the certificate at the beginning of data. An error means that the bytes are damaged.
func readCertificate(data []byte) (c *certificate, rest []byte, err error) {
	if bytes.HasPrefix(data, []byte("-----")) { // some programs put PEM into a JKS store, and Java reads it
		if b, _ := pem.Decode(data); b != nil {
			data = b.Bytes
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

// readName returns a name as text, and in a form that ignores case, blanks and the types of strings, as Java's comparison does.
func readName(der []byte) (text, canonical string) {
	var name pkix.RDNSequence
	if _, err := asn1.Unmarshal(der, &name); err != nil {
		return "(a name that cannot be read)", string(der)
	}
	text = name.String()
	return text, strings.ToLower(strings.Join(strings.Fields(text), " "))
}

// parseWithAnySerial parses a certificate whose serial number may be negative. crypto/x509 refuses those unless the main module has
// the setting x509negativeserial=1, as ours has, but a program that embeds a broker may not.
//
// It parses a copy with a positive number, and then restores the byte. The Raw fields of the result are parts of that copy, so they
// have the signed bytes again.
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
	serial := parts.Signed.Serial.Bytes // a part of der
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

// isFor reports whether the certificate has the public key of a private key.
func (c *certificate) isFor(key crypto.Signer) bool {
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	return ok && c.parsed != nil && public.Equal(c.parsed.PublicKey)
}

// isChain reports whether each certificate is followed by one with the name of its issuer, and none by itself.
func isChain(certs []*certificate) bool {
	for i := 1; i < len(certs); i++ {
		if certs[i-1].issuer != certs[i].subject || bytes.Equal(certs[i-1].raw, certs[i].raw) {
			return false
		}
	}
	return true
}

// buildChain returns the leaf and then each issuer that is among all.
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

// findIssuer goes by the name. Key identifiers tell apart the certificates of an authority that has changed its key.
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
