package keystore

import (
	"cmp"
	"crypto"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
)

// Keys returns the private keys, sorted by alias, each with its chain and its Leaf. If err is nil,
// there is at least one key.
func (s Store) Keys() (pairs []tls.Certificate, warnings []string, err error) {
	r := s.reader(true)
	all, err := r.read()
	if err != nil {
		return nil, nil, err
	}
	pairs, err = r.keyPairs(all)
	return pairs, r.warnings, err
}

func (r *reader) keyPairs(all *entries) ([]tls.Certificate, error) {
	if all.locked {
		return nil, fmt.Errorf("it is encrypted; set %s", r.Names.Password)
	}
	if len(all.keys) == 0 {
		return nil, errors.New("it holds no private key")
	}
	slices.SortStableFunc(all.keys, func(a, b keyEntry) int { return cmp.Compare(a.alias, b.alias) })
	var (
		pairs []tls.Certificate
		first error
	)
	for _, entry := range all.keys {
		pair, err := r.keyPair(entry)
		if err == nil {
			pairs = append(pairs, pair)
			continue
		}
		name := "private key"
		if entry.alias != "" {
			name = fmt.Sprintf("private key %q", entry.alias)
		}
		err = r.withConversion(err)
		r.warn("the %s is left out: %v", name, err)
		if first == nil {
			first = fmt.Errorf("%s: %w", name, err)
		}
	}
	if len(pairs) == 0 {
		r.warnings = nil
		return nil, first
	}
	return pairs, nil
}

func (r *reader) keyPair(entry keyEntry) (tls.Certificate, error) {
	key, err := r.privateKey(entry.key)
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf, err := certificateOf(key, entry)
	if err != nil {
		return tls.Certificate{}, err
	}
	pair := tls.Certificate{PrivateKey: key, Leaf: leaf.parsed}
	for _, c := range r.chain(leaf, entry.certificates) {
		pair.Certificate = append(pair.Certificate, c.raw)
	}
	return pair, nil
}

// certificateOf returns the certificate for a key. It prefers the certificate that the store links
// to the key, and otherwise takes the first certificate with the matching public key.
func certificateOf(key crypto.Signer, entry keyEntry) (*certificate, error) {
	if len(entry.certificates) == 0 {
		return nil, errors.New("the store holds no certificate for it")
	}
	if entry.own != nil && entry.own.isFor(key) {
		return entry.own, nil
	}
	for _, c := range entry.certificates {
		if c.isFor(key) {
			return c, nil
		}
	}
	meant := cmp.Or(entry.own, entry.certificates[0])
	switch {
	case meant.parsed == nil:
		return nil, needsNewKey(fmt.Sprintf("its certificate %q cannot be read: %v", meant.name, meant.err))
	case meant.keyAlgorithm == oidRSAPSS:
		return nil, needsNewKey("its certificate is for a key of the type RSASSA-PSS, which gregor's TLS cannot use")
	}
	return nil, fmt.Errorf("it does not belong to the certificate %q", meant.name)
}

// chain returns the certificate chain to present for leaf.
//
// JKS and PEM files list certificates in order. If that list is a chain, it is used unchanged.
// Rebuilding it would stop at the first root, and drop a cross-signed certificate that follows.
// PKCS12 has no order, so its chain is always rebuilt.
func (r *reader) chain(leaf *certificate, all []*certificate) []*certificate {
	if r.form != formPKCS12 && all[0] == leaf && isChain(all) {
		return all
	}
	return buildChain(leaf, all)
}
