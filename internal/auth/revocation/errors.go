package revocation

import (
	"crypto/x509"
	"fmt"
	"strings"
	"time"
)

// RevokedError says that a certificate of a peer's chain is revoked.
type RevokedError struct {
	Certificate *x509.Certificate
	At          time.Time
	Reason      int    // as in RFC 5280, 5.3.1
	Source      string // the CRL or OCSP response that reports the revocation
}

func (e *RevokedError) Error() string {
	return fmt.Sprintf("%s was revoked at %s (%s), says %s", describe(e.Certificate), formatTime(e.At), reasonName(e.Reason), e.Source)
}

// UnknownError means that no CRL or OCSP responder could tell whether a certificate in the peer's
// chain is revoked.
type UnknownError struct {
	Certificate *x509.Certificate
	// Causes says why each CRL or OCSP responder could not tell whether the certificate is revoked.
	Causes []string
}

func (e *UnknownError) Error() string {
	advice := softFailKey + "=true accepts a certificate that cannot be checked"
	if e.Certificate.IsCA {
		advice = scopeKey + "=leaf leaves authorities unchecked, and " + advice
	}
	return fmt.Sprintf("cannot check whether %s is revoked: %s; %s", describe(e.Certificate), strings.Join(e.Causes, "; "), advice)
}

// Revocation reason codes that need special handling.
const (
	reasonHold    = 6 // certificateHold: the revocation may be lifted later
	reasonRemoved = 8 // removeFromCRL: a delta CRL lifts an earlier revocation
)

func reasonName(reason int) string {
	names := [...]string{
		"no reason given", "key compromise", "authority compromise", "affiliation changed", "superseded", "cessation of operation",
		"on hold", "reason 7", "removed from the list", "privilege withdrawn", "attribute authority compromise",
	}
	if reason < 0 || reason >= len(names) {
		return fmt.Sprintf("reason %d", reason)
	}
	return names[reason]
}

// describe identifies a certificate in a message, with the serial number in openssl's format.
func describe(c *x509.Certificate) string {
	return fmt.Sprintf("the certificate %q with serial number %X", c.Subject, c.SerialNumber.Bytes())
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }
