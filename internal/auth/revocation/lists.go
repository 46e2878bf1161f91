package revocation

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// finding accumulates what CRLs and OCSP responses say about one certificate.
type finding struct {
	revoked *RevokedError
	// covered holds the revocation reasons, such as keyCompromise, that have been ruled out. A CRL
	// may cover only some reasons, and the certificate is good once all are covered.
	covered reasons
	// causes explains why CRLs or OCSP responders could not tell whether the certificate is
	// revoked.
	causes []string
	// coveredBefore is like the covered field, but is based on cached CRLs and OCSP responses that
	// could not be refreshed. It counts only after the remaining CRL servers and OCSP responders
	// have been asked.
	coveredBefore reasons
}

func (f *finding) settled() bool { return f.revoked != nil || f.covered == allReasons }

// addFetched calls the read function, which adds a cached CRL or OCSP response to f. If fetchErr is
// not nil, the cached data could not be refreshed. A verdict of "revoked" then still counts. A
// verdict of "good" is kept only as a fallback, in f.coveredBefore.
func (f *finding) addFetched(fetchErr error, read func()) {
	covered := f.covered
	read()
	if fetchErr != nil {
		f.coveredBefore |= f.covered
		f.covered = covered
	}
}

func (f *finding) addCause(format string, args ...any) {
	f.causes = append(f.causes, fmt.Sprintf(format, args...))
}

// consult looks the certificate up in the CRLs, and updates f. The asked argument limits the
// revocation reasons that these CRLs can rule out.
//
// A verdict of "revoked" needs less proof than a verdict of "good":
//   - The certificate is revoked if it is listed in any CRL that the issuer has signed and not
//     superseded. The CRL may have expired, or have unsupported features. Ignoring it would leave
//     the status unknown, and soft-fail mode would then accept the certificate.
//   - The certificate is good only if it is absent from a CRL that is current, is fully supported,
//     and covers this certificate.
func (q *question) consult(lists []*list, asked reasons, f *finding) {
	now := time.Now()
	var signed []*list
	for _, l := range lists {
		if err := q.checkSigner(l); err != nil {
			f.addCause("the list %s %v", l.source, err)
			continue
		}
		signed = append(signed, l)
	}
	for _, l := range signed {
		if slices.ContainsFunc(signed, func(other *list) bool { return other.replaces(l, now) }) {
			continue
		}
		if e, listed := l.find(q.cert.SerialNumber); listed && inEffect(e.at, now) {
			f.revoked = &RevokedError{Certificate: q.cert, At: e.at, Reason: e.reason, Source: "the list " + l.source}
			return
		}
		if err := q.checkConclusive(l, now); err != nil {
			f.addCause("the list %s %v", l.source, err)
			continue
		}
		covered := l.scope.covers(q.cert) & asked
		if covered != allReasons {
			f.addCause("the list %s is only for other certificates, or for some reasons", l.source)
		}
		f.covered |= covered
	}
}

// inEffect reports whether a revocation date has been reached, allowing for clock skew.
func inEffect(revokedAt, now time.Time) bool { return !revokedAt.After(now.Add(clockSkew)) }

// checkSigner returns an error unless the certificate's issuer has signed the CRL. As in Java, the
// key usage of a trust anchor is not checked.
func (q *question) checkSigner(l *list) error {
	if l.issuer != q.issuerName {
		return fmt.Errorf("was issued by %q, not by %q", l.header.Issuer, q.cert.Issuer)
	}
	if usage := q.issuer.KeyUsage; !q.issuerIsAnchor && usage != 0 && usage&x509.KeyUsageCRLSign == 0 {
		return fmt.Errorf("was issued by %q, whose certificate lacks the key usage cRLSign", q.cert.Issuer)
	}
	if err := l.checkSignature(q.issuer); err != nil {
		return fmt.Errorf("has no valid signature of %q (%v)", q.cert.Issuer, err)
	}
	return nil
}

// checkConclusive returns an error if a certificate's absence from the CRL does not prove that the
// certificate is good.
func (q *question) checkConclusive(l *list, now time.Time) error {
	if l.unsupported != "" {
		return errors.New(l.unsupported)
	}
	if err := q.checkAlgorithm(l.header.SignatureAlgorithm, q.issuer); err != nil {
		return fmt.Errorf("cannot be used: %w", err)
	}
	return l.checkTime(now)
}

// sameSeries reports whether two CRLs have the same issuer, signing key and scope.
func (l *list) sameSeries(other *list) bool {
	return l.issuer == other.issuer && l.scope.encoded == other.scope.encoded &&
		bytes.Equal(l.header.AuthorityKeyId, other.header.AuthorityKeyId)
}

// sameKind reports whether two CRLs have the same issuer, signing key and scope, and are both full
// CRLs or both delta CRLs.
func (l *list) sameKind(other *list) bool { return l.sameSeries(other) && l.delta == other.delta }

// replaces reports whether l supersedes other and is already valid. It compares thisUpdate first,
// because CRL numbers restart when a CA is restored. The CRL number only breaks ties.
func (l *list) replaces(other *list, now time.Time) bool {
	if !l.sameSeries(other) || l.delta && !other.delta || l.postdated(now) {
		return false
	}
	byNumber := 0
	if l.header.Number != nil && other.header.Number != nil {
		byNumber = l.header.Number.Cmp(other.header.Number)
	}
	byTime := l.header.ThisUpdate.Compare(other.header.ThisUpdate)
	return byTime > 0 || byTime == 0 && byNumber > 0
}

// rolledBack compares the CRLs in use with those just read. It returns each CRL that would be
// replaced by an older version. The caller keeps using these, so that an old file cannot undo a
// revocation.
func rolledBack(inUse, read []*list, now time.Time) (kept []*list) {
	for _, old := range inUse {
		earlier, later := false, false
		for _, l := range read {
			if l.sameKind(old) {
				isEarlier := old.replaces(l, now)
				earlier = earlier || isEarlier
				later = later || !isEarlier
			}
		}
		if earlier && !later {
			kept = append(kept, old)
		}
	}
	return kept
}
