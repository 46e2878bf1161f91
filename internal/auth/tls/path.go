package tls

import (
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"slices"
	"strings"
	"time"
)

// This file handles the certificates that x509.Verify has rejected. It finds the additional chains
// that Java accepts, which may have:
//   - SHA-1 signatures, if a setting allows them;
//   - an issuer name whose case or encoding differs from the subject in the issuer's certificate;
//   - an expired trust anchor, because the trust store vouches for the key regardless of dates;
//   - critical extensions that this package checks, but crypto/x509 does not.
//
// If there is no such chain, it finds the precise cause, where crypto/x509 mostly reports just an
// unknown authority.

// maxSignatureChecks limits the signature checks of one path search, because a peer can send many
// certificates with the same name.
const maxSignatureChecks = 20

// pathSearch is a depth-first search for a chain from a peer's certificate to a trust anchor.
type pathSearch struct {
	verifier *verifier
	sent     map[string][]*x509.Certificate // the peer's other certificates, by nameKey
	checks   int
	cause    error // why the longest path so far was rejected
	longest  int
}

// search looks for a valid chain for certificates that x509.Verify has rejected with the given
// error. If there is no such chain, it returns an error that explains why.
func (v *verifier) search(certs []*x509.Certificate, refused error) ([]*x509.Certificate, error) {
	leaf := certs[0]
	if !validAt(leaf, time.Now()) {
		return nil, refuseDates(leaf, "its certificate")
	}
	if slices.ContainsFunc(v.anchors[nameKey(leaf.RawSubject)], leaf.Equal) {
		return certs[:1], nil // the leaf itself is in the trust store
	}
	s := &pathSearch{verifier: v, sent: bySubject(certs[1:])}
	if chain := s.extend(certs[:1]); chain != nil {
		return chain, nil
	}
	if s.cause != nil {
		return nil, s.cause
	}
	if v.roots == nil && !errors.As(refused, new(x509.UnknownAuthorityError)) {
		return nil, explainChain(leaf, v.usage, refused)
	}
	return nil, refuse("its certificate is signed by an authority that "+v.trustStore+
		" does not have; add the authority there, or its intermediate "+
		"certificates to the key store of the other side", "%s, issued by %s",
		shortName(leaf.RawSubject), shortName(leaf.RawIssuer)).because(refused)
}

func bySubject(certs []*x509.Certificate) map[string][]*x509.Certificate {
	index := map[string][]*x509.Certificate{}
	for _, c := range certs {
		key := nameKey(c.RawSubject)
		index[key] = append(index[key], c)
	}
	return index
}

// extend returns a valid chain that begins with path, or nil. Each certificate of path is signed by
// the next.
func (s *pathSearch) extend(path []*x509.Certificate) []*x509.Certificate {
	last := path[len(path)-1]
	issuer := nameKey(last.RawIssuer)
	anchors := s.verifier.anchors[issuer]
	if s.verifier.roots == nil && usesSHA1(last) && issuer != nameKey(last.RawSubject) {
		s.note(path, refuseCertificate(last,
			"its certificate or that of an intermediate authority is signed with SHA-1, which is not secure; "+
				"issue a new one, or put the authority into ssl.truststore and set "+allowSHA1+"=true"))
	}
	for i, parent := range slices.Concat(anchors, s.sent[issuer]) {
		if slices.ContainsFunc(path, parent.Equal) || s.checks == maxSignatureChecks {
			continue
		}
		s.checks++
		if err := checkSignature(last, parent); err != nil {
			s.note(path, err)
			continue
		}
		longer := append(slices.Clone(path), parent)
		if i >= len(anchors) {
			if chain := s.extend(longer); chain != nil {
				return chain
			}
			continue
		}
		err := s.verifier.validate(longer)
		if err == nil {
			return longer
		}
		s.note(longer, err)
	}
	return nil
}

func (s *pathSearch) note(path []*x509.Certificate, err error) {
	if len(path) > s.longest {
		s.cause, s.longest = err, len(path)
	}
}

func usesSHA1(c *x509.Certificate) bool {
	s, _ := schemeOf(c)
	return s.hash == "SHA1"
}

// checkSignature checks only that the key of parent has signed c. It accepts SHA-1.
func checkSignature(c, parent *x509.Certificate) error {
	if _, ok := schemeOf(c); !ok {
		return refuse(
			"its certificate or that of an intermediate authority is signed with an algorithm that is not secure or not supported; "+
				"issue a new one with SHA-256 and RSA or ECDSA", "%s: %v", shortName(c.RawSubject), c.SignatureAlgorithm)
	}
	if err := checkRSASize(parent); err != nil {
		return err
	}
	if err := parent.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature); err != nil {
		return refuse("its certificate is signed by an authority that is not trusted, although one of the same name is known; "+
			"probably the authority was recreated: give both sides the same one",
			"%s, issued by %s: %v", shortName(c.RawSubject), shortName(c.RawIssuer), err).
			because(x509.UnknownAuthorityError{Cert: c})
	}
	return nil
}

// checkRSASize returns a descriptive error for an RSA key below 1024 bits, which both Go and Java
// reject.
func checkRSASize(c *x509.Certificate) error {
	key, ok := c.PublicKey.(*rsa.PublicKey)
	if ok && key.N.BitLen() < 1024 {
		return refuse(
			"its certificate or that of an authority has an RSA key that is too short to be secure; issue one with 2048 bits or more",
			"%s: %d bits", shortName(c.RawSubject), key.N.BitLen())
	}
	return nil
}

// validate checks a chain that ends at a trust anchor, and whose signatures the caller has
// verified.
func (v *verifier) validate(chain []*x509.Certificate) error {
	now := time.Now()
	for i, c := range chain {
		isAnchor := i == len(chain)-1
		switch {
		case !isAnchor && usesSHA1(c) && !v.allowSHA1:
			return refuseCertificate(c, "its certificate or that of an intermediate authority is signed with SHA-1, which is not secure; "+
				"issue a new one, or set "+allowSHA1+"=true")
		case i == 0:
		case !isAnchor && !validAt(c, now):
			return refuseDates(c, "the certificate of an intermediate authority")
		case !isAnchor && !isAuthority(c):
			return refuseCertificate(c,
				"its certificate is signed by a certificate that is no authority: the signer needs basicConstraints with CA:TRUE, and the key usage keyCertSign")
		case isAnchor && c.Version >= 3 && !isAuthority(c) && !v.allowNonCAAnchor:
			return refuseCertificate(c,
				"its certificate is signed by a trusted one that is no authority; issue that one again with the same key, "+
					"basicConstraints with CA:TRUE and the key usage keyCertSign, or set jdk.security.allowNonCaAnchor=true")
		}
	}
	if err := verifyStandIns(chain, v.usage, now); err != nil {
		return explainChain(chain[0], v.usage, err)
	}
	return nil
}

func isAuthority(c *x509.Certificate) bool {
	return c.BasicConstraintsValid && c.IsCA && (c.KeyUsage == 0 || c.KeyUsage&x509.KeyUsageCertSign != 0)
}

// verifyStandIns runs all checks of x509.Verify on a chain except for the signatures, which the
// caller has verified.
//
// It passes Verify copies of the certificates that all have the same throwaway key and a signature
// by that key. So crypto/x509 still checks dates, path length, usages, name constraints, policies,
// critical extensions, and anything that it adds in future.
func verifyStandIns(chain []*x509.Certificate, usage x509.ExtKeyUsage, now time.Time) error {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	signature := ed25519.Sign(key, nil)
	options := x509.VerifyOptions{
		Roots:         x509.NewCertPool(),
		Intermediates: x509.NewCertPool(),
		KeyUsages:     []x509.ExtKeyUsage{usage},
		CurrentTime:   now,
	}
	copies := make([]x509.Certificate, len(chain))
	for i, original := range chain {
		copies[i] = *original
		c := &copies[i]
		c.PublicKeyAlgorithm, c.PublicKey = x509.Ed25519, key.Public()
		c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature = x509.PureEd25519, nil, signature
		// All the copied certificates have the same key, so Verify could link any two whose names
		// match. Replace the names by positions in the chain, so that the given chain is the only
		// one that Verify can build.
		c.RawSubject, c.RawIssuer = []byte{byte(i)}, []byte{byte(i + 1)}
		c.UnhandledCriticalExtensions = uncheckedExtensions(original, i == 0)
		// The last certificate is the trust anchor, which has already been accepted as a signer.
		// Make its copy a valid CA, so that Verify does not reject it.
		if i == len(chain)-1 {
			c.NotBefore, c.NotAfter, c.KeyUsage = now, now, x509.KeyUsageCertSign
			if !c.IsCA {
				c.BasicConstraintsValid, c.IsCA, c.MaxPathLen = true, true, -1
			}
			options.Roots.AddCert(c)
		} else if i > 0 {
			options.Intermediates.AddCert(c)
		}
	}
	_, err := copies[0].Verify(options)
	return err
}

// uncheckedExtensions returns the critical extensions of c that neither crypto/x509 nor this
// package checks.
func uncheckedExtensions(c *x509.Certificate, isLeaf bool) (ids []asn1.ObjectIdentifier) {
	for _, id := range c.UnhandledCriticalExtensions {
		checked := isLeaf && id.Equal(oidNetscapeType)
		if id.Equal(oidNameConstraints) {
			constraints, ok := parseSubjectConstraints(extension(c, id).Value)
			checked = ok && constraints.complete
		}
		if !checked {
			ids = append(ids, id)
		}
	}
	return ids
}

// explainChain converts an error from x509.Verify into a refusal with advice.
func explainChain(leaf *x509.Certificate, usage x509.ExtKeyUsage, err error) error {
	var invalid x509.CertificateInvalidError
	if errors.As(err, &invalid) && invalid.Reason == x509.IncompatibleUsage {
		if err := checkUsage(leaf, usage, x509.KeyUsageDigitalSignature); err != nil {
			return err
		}
		return refuseCertificate(leaf,
			"the extended key usage of its authority does not allow this side of TLS; issue the authority's certificate with serverAuth and clientAuth")
	}
	var unknown x509.UnknownAuthorityError
	text := err.Error()
	// The CA is known at this point. Drop the misleading "unknown authority" prefix, and keep the
	// real cause that follows it.
	if errors.As(err, &unknown) {
		text = strings.TrimPrefix(text, x509.UnknownAuthorityError{}.Error()+" ")
	}
	return refuse("its certificate breaks a rule of its authority, or has a critical extension that is not supported",
		"%s: %s", shortName(leaf.RawSubject), text)
}
