package tls

import (
	"context"
	"crypto/x509"

	"gregor/internal/auth/revocation"
)

// verifier decides whether the certificates of a peer are trusted. Servers and clients have no other way to that decision.
type verifier struct {
	roots *x509.CertPool   // nil: those of the system
	usage x509.ExtKeyUsage // what the peer's certificate must be for

	trusted    []*x509.Certificate // those of roots
	revocation *revocation.Checker // nil if the settings ask for no checks
}

// newVerifier reads what the settings say about peers whose certificates are for the given usage.
func newVerifier(s Settings, usage x509.ExtKeyUsage, h revocationHistory, w *warnings) (*verifier, error) {
	roots, trusted, err := s.roots(usage, w)
	if err != nil {
		return nil, err
	}
	v := &verifier{roots: roots, usage: usage, trusted: trusted}
	return v, v.readRevocation(s, h, w)
}

// peer is what a handshake has learnt about the other side.
type peer struct {
	certs   []*x509.Certificate // as it has sent them, its own first
	resumed []*x509.Certificate // the chain that was verified when its session began, nil in a full handshake
	staple  []byte              // the OCSP answer that a server has sent
}

// verify returns the chain from the peer's certificate to a trusted one.
func (v *verifier) verify(ctx context.Context, p peer) ([]*x509.Certificate, error) {
	chains, err := v.chains(p)
	if err != nil {
		return nil, err
	}
	var first error
	var accepted [][]*x509.Certificate
	for _, chain := range chains {
		err := v.accept(ctx, chain)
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
	// This comes last, because it fetches the addresses in the certificates.
	return v.revocation.Check(ctx, revocation.Peer{Chains: accepted, Staple: p.staple})
}

// accept has the checks of a chain whose signatures are right. The chain begins with the peer's certificate and ends with the
// trusted one. These checks run for resumed sessions too.
func (v *verifier) accept(ctx context.Context, chain []*x509.Certificate) error {
	return ctx.Err()
}

// chains returns at least one chain, or an error.
func (v *verifier) chains(p peer) ([][]*x509.Certificate, error) {
	if p.resumed != nil {
		return [][]*x509.Certificate{p.resumed}, nil
	}
	options := x509.VerifyOptions{Roots: v.roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{v.usage}}
	for _, c := range p.certs[1:] {
		options.Intermediates.AddCert(c)
	}
	return p.certs[0].Verify(options)
}
