package keystore

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
)

// Trusted returns the certificates to trust for servers (x509.ExtKeyUsageServerAuth) or for clients
// (x509.ExtKeyUsageClientAuth).
//
// As in Java, these are the trusted certificate entries and the leaf certificate of each private
// key, but never the CAs in a key's chain. As in Kafka, all certificates in PEM text are trusted.
//
// A store without trusted certificates is an error. The result is empty only if all certificates
// are restricted to the other usage.
func (s Store) Trusted(usage x509.ExtKeyUsage) (certs []*x509.Certificate, warnings []string, err error) {
	r := s.reader(false)
	all, err := r.read()
	if err != nil {
		return nil, nil, err
	}
	certs, err = r.trustedCertificates(all, usage)
	if err != nil {
		return nil, nil, err
	}
	return certs, r.warnings, nil
}

func (r *reader) trustedCertificates(all *entries, usage x509.ExtKeyUsage) ([]*x509.Certificate, error) {
	anchors := all.anchors()
	if len(anchors) == 0 {
		return nil, r.refuseEmptyTrust(all)
	}
	if all.locked {
		r.warn("its encrypted certificates are not trusted, because %s is not set", r.Names.Password)
	}
	r.warnOfUntrusted(all, anchors)
	var (
		certs  []*x509.Certificate
		usable bool
	)
	seen := map[string]bool{}
	for _, c := range anchors {
		if c.parsed == nil {
			r.warn("the certificate %q is not trusted, because it cannot be read: %v", c.name, c.err)
			continue
		}
		usable = usable || !c.notForServers || !c.notForClients
		switch {
		case usage == x509.ExtKeyUsageServerAuth && c.notForServers:
			r.warn("the certificate %q is not trusted for servers, as its block TRUSTED CERTIFICATE says", c.name)
		case usage == x509.ExtKeyUsageClientAuth && c.notForClients:
			r.warn("the certificate %q is not trusted for clients, as its block TRUSTED CERTIFICATE says", c.name)
		case !seen[string(c.raw)]:
			seen[string(c.raw)] = true
			certs = append(certs, c.parsed)
			if algorithm := c.parsed.PublicKeyAlgorithm; algorithm == x509.UnknownPublicKeyAlgorithm || algorithm == x509.DSA {
				r.warn("peers with a certificate signed by %q are refused: its key is of the type %s, which Go cannot verify",
					c.name, keyTypeName(c.keyAlgorithm))
			}
		}
	}
	switch first := anchors[0]; {
	case usable:
		return certs, nil
	case first.parsed == nil:
		return nil, fmt.Errorf("it holds no certificate that can be used: %q cannot be read: %w; the authority needs a new certificate",
			first.name, first.err)
	}
	return nil, r.convert("the settings in its blocks TRUSTED CERTIFICATE allow none of them for TLS",
		".pem", ", if they are to be trusted all the same",
		"openssl crl2pkcs7 -nocrl -certfile %s | openssl pkcs7 -print_certs -out %s")
}

// anchors returns the certificates that Java would use as trust anchors.
func (all *entries) anchors() []*certificate {
	anchors := slices.Clone(all.trusted)
	var ofPlainKeys []*certificate
	for _, key := range all.keys {
		switch {
		case key.own == nil:
		case key.unknownToJava:
			ofPlainKeys = append(ofPlainKeys, key.own)
		default:
			anchors = append(anchors, key.own)
		}
	}
	if len(anchors) == 0 {
		// The store has no certificate that Java would trust, so fall back to the certificates of
		// its unencrypted keys. Java cannot use such a store at all, so this adds no trust to any
		// setup that works in Java.
		return ofPlainKeys
	}
	return anchors
}

func (r *reader) refuseEmptyTrust(all *entries) error {
	switch {
	case all.locked:
		return fmt.Errorf("its certificates are encrypted; set %s", r.Names.Password)
	case len(all.unmarked) > 0:
		return NoTrustError{r.convertPKCS12(
			"none of its certificates is marked as trusted (keytool sets that mark, openssl does not), so Java too would trust nobody")}
	}
	return NoTrustError{errors.New("it holds no certificate")}
}

// NoTrustError means that a trust store can be read, but trusts nobody.
type NoTrustError struct{ error }

// warnOfUntrusted warns about certificates that are in the store but are not trusted, because users
// tend to expect that they are.
func (r *reader) warnOfUntrusted(all *entries, anchors []*certificate) {
	trusted := map[string]bool{}
	for _, c := range anchors {
		trusted[string(c.raw)] = true
	}
	isTrusted := func(c *certificate) bool { return trusted[string(c.raw)] }
	inChain := map[string]bool{}
	for _, key := range all.keys {
		if key.own == nil {
			continue
		}
		issuers := r.chain(key.own, key.certificates)[1:]
		for _, c := range issuers {
			inChain[string(c.raw)] = true
		}
		if len(issuers) > 0 && !slices.ContainsFunc(issuers, isTrusted) {
			r.warn(
				"for a private key, only its own certificate %q is trusted, as in Java; to trust its authority %q too, add that with keytool -importcert",
				key.own.name, issuers[len(issuers)-1].name)
		}
	}
	for _, c := range all.unmarked {
		if !isTrusted(c) && !inChain[string(c.raw)] {
			r.warn(
				"the certificate %q is not marked as trusted, so it is not trusted, as in Java; to trust it, add it with keytool -importcert",
				c.name)
		}
	}
}
