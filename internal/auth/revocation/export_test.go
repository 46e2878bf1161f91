package revocation

import (
	"net/http"
	"slices"
)

// UseTransport replaces the network, so that a test can run on a simulated clock.
func (c *Checker) UseTransport(t http.RoundTripper) {
	c.listFetcher.client.Transport = t
	c.responders.fetcher.client.Transport = t
}

// PointsAreSound parses a CRL distribution points extension, and reports whether the result
// contains only known revocation reasons.
func PointsAreSound(extension []byte) bool {
	return !slices.ContainsFunc(parsePoints(extension), func(p point) bool { return p.reasons&^allReasons != 0 })
}
