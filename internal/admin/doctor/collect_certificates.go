package doctor

import (
	"context"
	cryptotls "crypto/tls"
	"slices"
	"time"

	"gregor/internal/auth/tls"
	"gregor/internal/base/health"
)

// certificates checks the certificates that the brokers present, and the client's certificates from
// --command-config. This needs no permission, and also works with Apache Kafka. Problems that a
// broker has already reported are skipped.
func (c *collector) certificates(ctx context.Context, visits []*visit) {
	if !c.CheckCertificates {
		return
	}
	own, err := c.TLS()
	if c.recordGap("", err, checkProblems) {
		return
	}
	inParallel(visits, func(v *visit) {
		if v.conn.failed != nil {
			return
		}
		shown, err := v.shownCertificates(ctx, own)
		if !v.failed(err, checkProblems) {
			v.broker.Problems = append(v.broker.Problems, expiring(shown, "shown at "+v.broker.Address, v.broker.Problems)...)
		}
	})
	c.facts.OwnProblems = expiring(own.Certificates(), "used by this client", nil)
}

func (v *visit) shownCertificates(ctx context.Context, own *tls.Client) ([]tls.Certificate, error) {
	conn, err := v.connectTLS(ctx, own, v.broker.Address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	secured := conn.(interface {
		ConnectionState() cryptotls.ConnectionState
	})
	return tls.ChainOf(secured.ConnectionState().PeerCertificates), nil
}

// expiring checks the certificates, and returns their problems. It skips a certificate that is
// already named in one of the known problems.
func expiring(certificates []tls.Certificate, use string, known []health.Tally) []health.Tally {
	now := time.Now()
	var problems []health.Problem
	for _, c := range certificates {
		p, found := c.Problem(use, now)
		names := func(t health.Tally) bool {
			return slices.ContainsFunc(t.Examples, func(e health.Example) bool { return e.Subject == p.Subject })
		}
		if found && !slices.ContainsFunc(known, names) {
			problems = append(problems, p)
		}
	}
	return slices.DeleteFunc(health.Summarize(health.Kinds(), problems, now), func(t health.Tally) bool { return t.Count == 0 })
}
