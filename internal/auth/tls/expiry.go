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
	// expiryWarning and expiryError are how long before its end a certificate is a problem.
	expiryWarning = 30 * 24 * time.Hour
	expiryError   = 7 * 24 * time.Hour

	// maxChosenAuthorities is the size of the largest trust store whose authorities were presumably chosen for this cluster. A larger
	// one is a public bundle, in which some have always expired. Of those only the ones count that are seen in use.
	maxChosenAuthorities = 20
)

// Certificate is a certificate whose expiry matters to this process.
type Certificate struct {
	*x509.Certificate
	Authority bool
	// Spare is true for an authority of a trust store that nothing is known to depend on, and that another one outlasts. It may be
	// left from a change of authorities, so its expiry is never more than a warning.
	Spare bool
}

// Name tells the certificate from all others.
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

// Problem returns the problem of a certificate that has expired or soon will. use says who has it.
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

// ChainOf returns the certificates of a chain that begins with the certificate of a peer.
func ChainOf(certs []*x509.Certificate) (chain []Certificate) {
	for i, c := range certs {
		chain = append(chain, Certificate{Certificate: c, Authority: i > 0})
	}
	return chain
}

// expiries knows the certificates of one reading of the stores.
type expiries struct {
	own     []Certificate
	trusted []*trustedAuthority
	byRaw   map[string]*trustedAuthority
}

type trustedAuthority struct {
	cert      *x509.Certificate
	outlasted bool // by another one of its store
	chosen    bool // see maxChosenAuthorities
	needed    atomic.Bool
}

// newExpiries sorts out the certificates of a key store and a trust store. checksPeers is false if the trust store is not used.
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

// isRenewedIn reports whether the same name and key are trusted for longer.
func isRenewedIn(trusted []*x509.Certificate, c *x509.Certificate) bool {
	return slices.ContainsFunc(trusted, func(other *x509.Certificate) bool {
		sameKey := bytes.Equal(other.RawSubjectPublicKeyInfo, c.RawSubjectPublicKeyInfo)
		return sameKey && bytes.Equal(other.RawSubject, c.RawSubject) && other.NotAfter.After(c.NotAfter)
	})
}

// hasSuccessor reports whether the key store has a certificate that is shown in place of this one when it has expired.
func hasSuccessor(leaf *x509.Certificate, keys []tls.Certificate) bool {
	noChanges := func(string) (string, bool) { return "", false }
	return slices.ContainsFunc(keys, func(other tls.Certificate) bool {
		next := other.Leaf
		lasts := next.NotAfter.After(leaf.NotAfter) && next.NotBefore.Before(leaf.NotAfter)
		return lasts && next.PublicKeyAlgorithm == leaf.PublicKeyAlgorithm && checkSuccessor(leaf, next, noChanges) == nil
	})
}

// noteChain notes the authority that has vouched for a peer. e may be nil.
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
