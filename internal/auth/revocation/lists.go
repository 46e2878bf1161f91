package revocation

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// finding is what the sources have said about one certificate so far.
type finding struct {
	revoked *RevokedError
	covered reasons  // it is not revoked for any of these
	causes  []string // why sources could not tell
	// coveredBefore is what a source has said that now fails. It counts only when all others have been asked.
	coveredBefore reasons
}

func (f *finding) settled() bool { return f.revoked != nil || f.covered == allReasons }

// addFetched has read add what was last fetched from a source. fetchErr is the error of the last attempt.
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

// consult adds what lists of the certificate's issuer say, for some reasons.
//
// The two answers need different proof. An entry counts in every list that the issuer has signed and not replaced, even if that
// list has expired or is not fully understood: otherwise soft failure would let a revoked certificate in. The lack of an entry
// counts only in a list that is current, fully understood, and meant for this certificate.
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

// inEffect is false for a revocation that an authority has announced for later.
func inEffect(revokedAt, now time.Time) bool { return !revokedAt.After(now.Add(clockSkew)) }

// checkSigner returns why a list is not the word of the certificate's issuer. As in Java, the key usage of a trust anchor is not asked.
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

// checkConclusive returns why a certificate that is not in a list may still be revoked.
func (q *question) checkConclusive(l *list, now time.Time) error {
	if l.unsupported != "" {
		return errors.New(l.unsupported)
	}
	if err := q.checkAlgorithm(l.header.SignatureAlgorithm, q.issuer); err != nil {
		return fmt.Errorf("cannot be used: %w", err)
	}
	return l.checkTime(now)
}

// sameSeries reports whether two lists are editions of the same list.
func (l *list) sameSeries(other *list) bool {
	return l.issuer == other.issuer && l.scope.encoded == other.scope.encoded && bytes.Equal(l.header.AuthorityKeyId, other.header.AuthorityKeyId)
}

// sameKind is sameSeries for two complete lists, or two delta lists.
func (l *list) sameKind(other *list) bool { return l.sameSeries(other) && l.delta == other.delta }

// replaces reports whether l is a later edition of another list, and in force. A later time is enough, because the numbers begin
// again when an authority is restored. The number decides within one second.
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

// rolledBack returns those of the lists in use for which a source now has only earlier editions. They stay in use.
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
