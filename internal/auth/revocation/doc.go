// Package revocation checks whether a peer's certificate is revoked, using certificate revocation
// lists (CRLs, RFC 5280) and OCSP (RFC 6960). In this package a list is a CRL, an answer is an OCSP
// response, and a point is a CRL distribution point.
//
// A certificate is good, revoked or unknown. Soft failure is the option to accept unknown
// certificates; it never excuses a known revocation. Lists and answers usually travel over plain
// HTTP, so they count only with a valid signature, and an older version cannot undo a revocation.
//
// The caller must pass only verified chains, because the URLs in their certificates are fetched.
// There is no background refresh: the first caller that needs a list or answer fetches it, and
// concurrent callers wait for that fetch.
package revocation
