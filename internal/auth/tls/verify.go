package tls

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/auth/keystore"
	"gregor/internal/auth/revocation"
	"gregor/internal/auth/tls/disabled"
)

// allowSHA1 is the setting that accepts certificates which are signed with SHA-1.
const allowSHA1 = "ssl.allow.sha1.signatures"

// defaultDisabledInChains is the part of Java's default jdk.certpath.disabledAlgorithms that needs
// an explicit check. The other entries, such as MD5 and short keys, are always rejected.
const defaultDisabledInChains = "SHA1 jdkCA & usage TLSServer"

// verifier decides whether a peer's certificates are trusted. All servers and clients make that
// decision through it.
type verifier struct {
	usage x509.ExtKeyUsage // the extended key usage that the peer's certificate needs

	trustStore string                         // name of the trust store's setting, for messages
	roots      *x509.CertPool                 // nil means the system's CAs
	trusted    []*x509.Certificate            // the certificates in roots
	anchors    map[string][]*x509.Certificate // the certificates in roots, by nameKey of their subject
	expiries   *expiries

	policy           *policy
	disabled         disabled.List // jdk.tls.disabledAlgorithms plus jdk.certpath.disabledAlgorithms
	maxChainLength   int
	allowSHA1        bool
	allowNonCAAnchor bool
	revocation       *revocation.Checker // nil if the settings ask for no checks
	checksOwn        bool                // include offline revocation checks in a self-test
}

// newVerifier loads the trust store and the settings for verifying a peer's certificate. p.role
// says whether this side is the server or the client.
func newVerifier(s Settings, p *policy, h revocationHistory, w *warnings) (v *verifier, err error) {
	v = &verifier{usage: x509.ExtKeyUsageServerAuth, policy: p}
	if p.role == asServer {
		v.usage = x509.ExtKeyUsageClientAuth
	}
	if err := v.readTrust(s, w); err != nil {
		return nil, err
	}
	if v.allowSHA1, err = s.flag(allowSHA1, false); err != nil {
		return nil, err
	}
	_, isSet := s("jdk.security.allowNonCaAnchor") // Java treats an empty value as true
	if v.allowNonCAAnchor, err = s.flag("jdk.security.allowNonCaAnchor", isSet); err != nil {
		return nil, err
	}
	if v.maxChainLength, err = s.maxChainLength(p.role); err != nil {
		return nil, err
	}
	otherwise := ""
	if v.allowSHA1 {
		otherwise = defaultDisabledInChains
	}
	inChains, err := s.disabledAlgorithms("jdk.certpath.disabledAlgorithms", otherwise)
	if err != nil {
		return nil, err
	}
	v.disabled = slices.Concat(inChains, p.disabled)
	return v, v.readRevocation(s, h, w)
}

// readTrust loads the trusted certificates from the ssl.truststore settings, or else from
// javax.net.ssl.trustStore. If neither is set, the system's CAs are trusted.
func (v *verifier) readTrust(s Settings, w *warnings) (err error) {
	store := s.trustStore()
	v.trustStore = store.setting
	if !store.isSet() {
		if err := s.checkNoTrustStore(v.usage); err != nil {
			return err
		}
		if err := s.checkJavaStoreType(javaTrustStore); err != nil {
			return err
		}
		if s.text(javaTrustStore.path) == "" {
			return nil
		}
		store, v.trustStore = s.javaStore(javaTrustStore), javaTrustStore.path
	}
	if !store.isSet() {
		w.add("%s=NONE trusts no certificate; set ssl.truststore.location", javaTrustStore.path)
	} else if v.trusted, err = store.trusted(v.usage); err != nil {
		if s.verifiesPeers(v.usage) || !errors.As(err, new(keystore.NoTrustError)) {
			return err
		}
		// The roots below are empty, so the system's authorities do not take their place.
		w.add("the trust store is ignored, because no client is asked for a certificate: %v", err)
	}
	w.addAll(store.warnings)
	v.roots, v.anchors = x509.NewCertPool(), bySubject(v.trusted)
	for _, c := range v.trusted {
		v.roots.AddCert(c)
	}
	return nil
}

// peer describes the other side of a TLS handshake, for verifying its certificates.
type peer struct {
	certs    []*x509.Certificate // the certificates that the peer sent, leaf first
	resumed  []*x509.Certificate // the verified chain of a resumed session; nil in a full handshake
	staple   []byte              // the OCSP response that a server has stapled
	keyUsage x509.KeyUsage       // the key usage that this handshake needs of the peer's key
	// selfTest is true in a self-test, where the node tries its settings in an in-memory
	// handshake. A self-test skips online revocation checks, because its result must not depend on
	// the network, and it admits no real peer.
	selfTest bool
}

// verify verifies a peer's certificates, and returns a chain from the leaf to a trust anchor.
func (v *verifier) verify(ctx context.Context, p peer) ([]*x509.Certificate, error) {
	chains, err := v.chains(p)
	if err != nil {
		return nil, err
	}
	var first error
	var accepted [][]*x509.Certificate
	for _, chain := range chains {
		err := v.accept(chain, p.keyUsage)
		if err == nil {
			accepted = append(accepted, chain)
		}
		if first == nil {
			first = err
		}
	}
	if accepted == nil {
		return nil, first
	}
	if p.selfTest {
		return accepted[0], v.checkOwn(accepted)
	}
	// Mark the chain's CA as in use, so that its expiry is monitored. Skip this if the peer has
	// several valid chains, because it then depends on no single CA.
	if len(accepted) == 1 {
		v.expiries.noteChain(accepted[0])
	}
	// Check revocation last, because it fetches URLs from the certificates. An untrusted peer must
	// not be able to make this node send requests.
	return v.revocation.Check(ctx, revocation.Peer{Chains: accepted, Staple: p.staple})
}

// chains returns at least one certificate chain with valid signatures for the peer, or an error.
func (v *verifier) chains(p peer) ([][]*x509.Certificate, error) {
	if p.resumed != nil {
		return [][]*x509.Certificate{p.resumed}, nil
	}
	if len(p.certs) > v.maxChainLength {
		return nil, refuse("it sends more certificates than jdk.tls.maxCertificateChainLength allows",
			"%d, and the limit is %d", len(p.certs), v.maxChainLength)
	}
	options := x509.VerifyOptions{Roots: v.roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{v.usage}}
	for _, c := range p.certs[1:] {
		options.Intermediates.AddCert(c)
	}
	chains, err := p.certs[0].Verify(options)
	if err == nil {
		return chains, nil
	}
	chain, err := v.search(p.certs, err)
	if err != nil {
		return nil, err
	}
	return [][]*x509.Certificate{chain}, nil
}

// accept performs the checks that Java makes and crypto/x509 does not, on a chain from leaf to
// trust anchor. It also runs for resumed sessions.
func (v *verifier) accept(chain []*x509.Certificate, keyUsage x509.KeyUsage) error {
	if err := checkRSASize(chain[0]); err != nil {
		return err
	}
	for _, authority := range chain[1:] {
		if err := checkKeyType(authority); err != nil {
			return err
		}
	}
	// Skip the usage check if the leaf itself is in the trust store, because it is then trusted for
	// every usage.
	if len(chain) > 1 {
		if err := checkUsage(chain[0], v.usage, keyUsage); err != nil {
			return err
		}
	}
	if err := checkNameConstraints(chain); err != nil {
		return err
	}
	if len(v.disabled) == 0 && v.policy.listedSchemes == nil {
		return nil
	}
	return v.checkAlgorithms(chain)
}

// checkAlgorithms applies Java's algorithm restrictions to all keys in a chain, and to all
// signatures except the trust anchor's own.
func (v *verifier) checkAlgorithms(chain []*x509.Certificate) error {
	const reason = "its certificate or that of an authority has a key or a signature that Java's properties disable; issue a new one"
	side := disabled.TLSServer
	if v.usage == x509.ExtKeyUsageClientAuth {
		side = disabled.TLSClient
	}
	anchor := chain[len(chain)-1]
	for _, c := range chain {
		key := disabled.Key(c.PublicKey)
		key.Usages = []string{side}
		uses := []disabled.Use{key}
		if c != anchor {
			s, _ := schemeOf(c)
			if !v.policy.lists(s) {
				return refuse(reason, "%s: %s does not have %s", shortName(c.RawSubject), v.policy.role.properties().schemes, s.name)
			}
			uses = append(uses, s.use(side, disabled.CertificateSignature))
		}
		for _, use := range uses {
			use.PublicAuthority = func() bool { return v.roots == nil || trustedBySystem(anchor) }
			if err := v.disabled.Check(use); err != nil {
				return refuse(reason, "%s: %v", shortName(c.RawSubject), err)
			}
		}
	}
	return nil
}

// checkStatusSignature returns an error if a CRL or OCSP response is signed with a forbidden
// algorithm or key.
func (v *verifier) checkStatusSignature(algorithm x509.SignatureAlgorithm, signer *x509.Certificate) error {
	s, known := schemeOf(&x509.Certificate{SignatureAlgorithm: algorithm})
	if !known {
		return fmt.Errorf("it is signed with %s, which is not supported", algorithm)
	}
	if s.hash == "SHA1" && !v.allowSHA1 {
		return fmt.Errorf("it is signed with %s, which needs %s=true", algorithm, allowSHA1)
	}
	if err := v.disabled.Check(s.use()); err != nil {
		return fmt.Errorf("it is signed with %s, and %w", algorithm, err)
	}
	if err := v.disabled.Check(disabled.Key(signer.PublicKey)); err != nil {
		return fmt.Errorf("the key that has signed it is disabled: %w", err)
	}
	return nil
}

// trustedBySystem reports whether the system trusts c. It approximates Java's jdkCA condition,
// which matches the CAs that ship with the JDK.
func trustedBySystem(c *x509.Certificate) bool {
	_, err := c.Verify(x509.VerifyOptions{CurrentTime: c.NotBefore.Add(time.Second), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	return err == nil
}
