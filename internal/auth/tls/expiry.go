package tls

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
)

const (
	// expiryWarning and expiryError are the remaining lifetimes at which a certificate is reported
	// as a warning and as an error.
	expiryWarning = 30 * 24 * time.Hour
	expiryError   = 7 * 24 * time.Hour

	// maxChosenAuthorities is the number of CAs in a trust store up to which all of them are
	// monitored for expiry. A larger store is presumably a public bundle, which always contains
	// some expired CAs. There, a CA is monitored only once a peer has presented a certificate from
	// it.
	maxChosenAuthorities = 20
)

// Certificate is a certificate whose expiry matters to this process.
type Certificate struct {
	*x509.Certificate
	Authority bool
	// Spare is true for a trusted CA that is not known to be in use, if another CA in the store
	// expires later. It may be left over from a CA rotation, so its expiry is only a warning.
	Spare bool
}

// Name identifies the certificate by role, subject and serial number.
func (c Certificate) Name() string {
	return fmt.Sprintf("%s %s (serial %x)", c.Role(), DN(c.RawSubject), c.SerialNumber)
}

// Role returns "certificate" or "authority".
func (c Certificate) Role() string {
	if c.Authority {
		return "authority"
	}
	return "certificate"
}

// Problem returns a health problem if the certificate has expired or expires soon. use describes
// where the certificate is used.
func (c Certificate) Problem(use string, now time.Time) (p health.Problem, found bool) {
	left := c.NotAfter.Sub(now)
	if left > expiryWarning {
		return p, false
	}
	p = health.Problem{Kind: health.CertificateExpiring, Subject: c.Name()}
	if left <= expiryError && !c.Spare {
		p.Kind = health.CertificateExpiryImminent
	}
	end := c.NotAfter.UTC().Format("2006-01-02 15:04 MST")
	switch hours := int(left.Round(time.Hour).Hours()); {
	case left < 0:
		p.Detail = "expired on " + end
	case hours < 2:
		p.Detail = "expires on " + end + ", within 2 hours"
	case hours < 48:
		p.Detail = fmt.Sprintf("expires on %s, in %d hours", end, hours)
	default:
		p.Detail = fmt.Sprintf("expires on %s, in %d days", end, hours/24)
	}
	p.Detail += "; " + use
	return p, true
}

// ChainOf converts a peer's chain, leaf first, into Certificates.
func ChainOf(certs []*x509.Certificate) (chain []Certificate) {
	for i, c := range certs {
		chain = append(chain, Certificate{Certificate: c, Authority: i > 0})
	}
	return chain
}

// expiries tracks the certificates of one loaded key store and trust store for expiry monitoring.
type expiries struct {
	own     []Certificate
	trusted []*trustedAuthority
	byRaw   map[string]*trustedAuthority
}

type trustedAuthority struct {
	cert      *x509.Certificate
	outlasted bool // another certificate in the trust store expires later
	// chosen is set if this CA's expiry is monitored even before any peer has presented a
	// certificate from it. That applies to all CAs of a trust store that is in use and small (at
	// most maxChosenAuthorities certificates).
	chosen bool
	needed atomic.Bool
}

// newExpiries selects the certificates to monitor from a key store and a trust store. checksPeers
// is false if the trust store is not used.
func newExpiries(keys []tls.Certificate, trusted []*x509.Certificate, checksPeers bool) *expiries {
	e := &expiries{byRaw: map[string]*trustedAuthority{}}
	var shown []*x509.Certificate
	for _, pair := range keys {
		if hasSuccessor(pair.Leaf, keys) {
			continue
		}
		for i, raw := range pair.Certificate {
			c, err := x509.ParseCertificate(raw)
			if err != nil || i > 0 && isRenewedIn(trusted, c) {
				continue
			}
			shown = append(shown, c)
			e.own = append(e.own, Certificate{Certificate: c, Authority: i > 0})
		}
	}
	for _, c := range trusted {
		if isRenewedIn(trusted, c) {
			continue
		}
		a := &trustedAuthority{cert: c, chosen: checksPeers && len(trusted) <= maxChosenAuthorities}
		a.outlasted = slices.ContainsFunc(trusted, func(other *x509.Certificate) bool { return other.NotAfter.After(c.NotAfter) })
		a.needed.Store(slices.ContainsFunc(shown, func(own *x509.Certificate) bool { return hasIssued(c, own) }))
		e.trusted = append(e.trusted, a)
		e.byRaw[string(c.Raw)] = a
	}
	return e
}

func hasIssued(authority, c *x509.Certificate) bool {
	if !bytes.Equal(c.RawIssuer, authority.RawSubject) {
		return false
	}
	return authority.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil
}

// isRenewedIn reports whether trusted contains a certificate with the same subject and key as c
// that expires later.
func isRenewedIn(trusted []*x509.Certificate, c *x509.Certificate) bool {
	return slices.ContainsFunc(trusted, func(other *x509.Certificate) bool {
		sameKey := bytes.Equal(other.RawSubjectPublicKeyInfo, c.RawSubjectPublicKeyInfo)
		return sameKey && bytes.Equal(other.RawSubject, c.RawSubject) && other.NotAfter.After(c.NotAfter)
	})
}

// hasSuccessor reports whether the key store contains a certificate that takes over when leaf
// expires.
func hasSuccessor(leaf *x509.Certificate, keys []tls.Certificate) bool {
	noChanges := func(string) (string, bool) { return "", false }
	return slices.ContainsFunc(keys, func(other tls.Certificate) bool {
		next := other.Leaf
		lasts := next.NotAfter.After(leaf.NotAfter) && next.NotBefore.Before(leaf.NotAfter)
		return lasts && next.PublicKeyAlgorithm == leaf.PublicKeyAlgorithm && checkSuccessor(leaf, next, noChanges) == nil
	})
}

// noteChain marks the trust anchor of a peer's chain as being in use. e may be nil.
func (e *expiries) noteChain(chain []*x509.Certificate) {
	if e == nil {
		return
	}
	if a := e.byRaw[string(chain[len(chain)-1].Raw)]; a != nil {
		a.needed.Store(true)
	}
}

func (e *expiries) certificates() []Certificate {
	all := slices.Clone(e.own)
	for _, a := range e.trusted {
		needed := a.needed.Load()
		shown := slices.ContainsFunc(e.own, func(own Certificate) bool { return own.Equal(a.cert) })
		if !shown && (needed || a.chosen) {
			all = append(all, Certificate{Certificate: a.cert, Authority: true, Spare: !needed && a.outlasted})
		}
	}
	return all
}

// Certificates returns the client's own certificates, and the authorities that it depends on.
func (c *Client) Certificates() []Certificate { return c.latest().verifier.expiries.certificates() }
