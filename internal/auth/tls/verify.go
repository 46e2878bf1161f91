package tls

import (
	"context"
	"crypto/x509"
)

// verifier decides whether the certificates of a peer are trusted. Servers and clients have no other way to that decision.
type verifier struct {
	roots *x509.CertPool   // nil: those of the system
	usage x509.ExtKeyUsage // what the peer's certificate must be for
}

// newVerifier reads what the settings say about peers whose certificates are for the given usage.
func newVerifier(s Settings, usage x509.ExtKeyUsage, w *warnings) (*verifier, error) {
	roots, err := s.roots(usage, w)
	if err != nil {
		return nil, err
	}
	return &verifier{roots: roots, usage: usage}, nil
}

// peer is what a handshake has learnt about the other side.
type peer struct {
	certs   []*x509.Certificate // as it has sent them, its own first
	resumed []*x509.Certificate // the chain that was verified when its session began, nil in a full handshake
}

// verify returns the chain from the peer's certificate to a trusted one.
func (v *verifier) verify(ctx context.Context, p peer) ([]*x509.Certificate, error) {
	chains, err := v.chains(p)
	if err != nil {
		return nil, err
	}
	var first error
	for _, chain := range chains {
		err := v.accept(ctx, chain)
		if err == nil {
			return chain, nil
		}
		if first == nil {
			first = err
		}
	}
	return nil, first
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
