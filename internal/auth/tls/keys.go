package tls

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"gregor/internal/auth/tls/disabled"
)

// ownKeys returns the key pairs in a key store, except those that the policy forbids. If it skips
// any, the second result says why it skipped the last one. err is set if the store cannot be read.
func (p *policy) ownKeys(store *store, w *warnings) (pairs []tls.Certificate, forbidden, err error) {
	all, err := store.keyPairs()
	if err != nil {
		return nil, nil, err
	}
	w.addAll(store.warnings)
	for _, pair := range all {
		if err := p.checkOwnKey(pair.Leaf.PublicKey); err != nil {
			forbidden = fmt.Errorf("%s: the key of %s %w; make another key", store.source(), DN(pair.Leaf.RawSubject), err)
			w.add("%v", forbidden)
			continue
		}
		pair.SupportedSignatureAlgorithms = p.schemes
		pairs = append(pairs, pair)
	}
	return pairs, forbidden, nil
}

func (p *policy) checkOwnKey(public any) error {
	if err := p.allowed(disabled.Key(public)); err != nil {
		return err
	}
	signs := func(s scheme) bool {
		return slices.Contains(p.schemes, s.id) && s.signsHandshakes(public, p.config.MinVersion)
	}
	if p.schemes != nil && !slices.ContainsFunc(schemes, signs) {
		return errors.New("can make no signature that " + p.role.properties().schemes + " and jdk.tls.disabledAlgorithms allow")
	}
	return nil
}

// bestKey ranks the keys by the predicates in tests, and returns the best key, or the first in a
// tie. Each predicate outweighs all later predicates together.
func bestKey(pairs []tls.Certificate, tests ...func(*tls.Certificate) bool) *tls.Certificate {
	best, bestScore := 0, -1
	for i := range pairs {
		score := 0
		for _, passes := range tests {
			score *= 2
			if passes(&pairs[i]) {
				score++
			}
		}
		if score > bestScore {
			best, bestScore = i, score
		}
	}
	return &pairs[best]
}

func isValidNow(pair *tls.Certificate) bool { return validAt(pair.Leaf, time.Now()) }

func isFor(usage x509.ExtKeyUsage) func(*tls.Certificate) bool {
	return func(pair *tls.Certificate) bool {
		return checkUsage(pair.Leaf, usage, x509.KeyUsageDigitalSignature) == nil
	}
}

// serverKey chooses the certificate to present to a client. A client that connects by IP address
// sends no server name, so the local address is matched instead.
func serverKey(pairs []tls.Certificate, hello *tls.ClientHelloInfo) *tls.Certificate {
	host := hello.ServerName
	if host == "" {
		host, _, _ = net.SplitHostPort(hello.Conn.LocalAddr().String())
		host, _, _ = strings.Cut(host, "%")
	}
	anyName := *hello
	anyName.ServerName = ""
	return bestKey(pairs,
		func(pair *tls.Certificate) bool { return anyName.SupportsCertificate(pair) == nil },
		isFor(x509.ExtKeyUsageServerAuth),
		isValidNow,
		func(pair *tls.Certificate) bool { return verifyHost(pair.Leaf, host) == nil })
}

// clientKey chooses the certificate to present to a server. If no certificate fits the server's
// request, Java sends none. This client sends one anyway, so that the server reports the problem
// instead of treating the client as anonymous.
func clientKey(pairs []tls.Certificate, request *tls.CertificateRequestInfo) *tls.Certificate {
	if len(pairs) == 1 {
		return &pairs[0]
	}
	return bestKey(pairs,
		func(pair *tls.Certificate) bool { return request.SupportsCertificate(pair) == nil },
		isFor(x509.ExtKeyUsageClientAuth),
		isValidNow)
}
