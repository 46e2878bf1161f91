// Package revocation tells whether the certificate of a peer is revoked, by revocation lists (RFC 5280) and by OCSP (RFC 6960).
//
// The caller passes only chains that it has verified, because the addresses in their certificates are fetched. The package has no
// goroutine of its own: whoever needs a list or an answer fetches it, and others who need the same wait for that.
//
//	settings.go  gregor's settings and Java's properties
//	checker.go   the decision about a peer, from all sources
//	errors.go    why a peer is refused
//	watch.go     checks of a connection that is open
//	list.go      one revocation list: its form and its entries
//	scope.go     which certificates and reasons a list covers
//	lists.go     what several lists say together
//	files.go     the lists of ssl.crl.location
//	points.go    the lists of distribution points
//	ocsp.go      questions to an OCSP responder
//	answer.go    the form and the signature of its answers
//	cache.go     what was fetched, and who fetches it again
//	fetch.go     HTTP with limits
package revocation
