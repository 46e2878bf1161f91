package revocation

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ocsp"
)

const (
	maxAnswerBytes = 1 << 20
	// maxAnswersBytes limits the OCSP response cache. It is enough for about 25,000 certificates.
	maxAnswersBytes = 32 << 20
	nonceBytes      = 16
)

// responders queries OCSP responders, and caches their responses.
type responders struct {
	responderPolicy
	signers []*x509.Certificate // trust store certificates that may sign responses for any issuer
	fetcher *fetcher
	answers getter[answer]
}

// findSigners returns the trust store certificates that match the ocsp.responderCert* properties.
func (p *responderPolicy) findSigners(trusted []*x509.Certificate, formatName func(raw []byte) string) (signers []*x509.Certificate) {
	is := func(raw []byte, name string) bool {
		plain := strings.NewReplacer(" ", "", `"`, "", `\`, "")
		return strings.EqualFold(plain.Replace(formatName(raw)), plain.Replace(name))
	}
	for _, c := range trusted {
		if p.subject != "" && is(c.RawSubject, p.subject) ||
			p.serial != nil && p.serial.Cmp(c.SerialNumber) == 0 && is(c.RawIssuer, p.issuer) {
			signers = append(signers, c)
		}
	}
	return signers
}

// readStaple verifies an OCSP response that a server has stapled to its certificate, and adds the
// result to f.
func (r *responders) readStaple(q *question, staple []byte, f *finding) {
	const source = "the OCSP answer in the handshake"
	a, err := r.readAnswer(q, staple, nil)
	if err != nil {
		f.addCause("%s: %v", source, err)
		return
	}
	r.apply(q, a, source, f)
}

// ask queries the configured OCSP responder, or else the responders in the certificate in order,
// until the status is known.
func (r *responders) ask(ctx context.Context, q *question, f *finding) {
	addresses := q.cert.OCSPServer
	if r.address != "" {
		addresses = []string{r.address}
	}
	if !slices.ContainsFunc(addresses, isHTTP) {
		f.addCause("it names no OCSP responder, and %s is not set", responderKey)
	}
	for _, address := range addresses {
		if f.settled() || !isHTTP(address) {
			continue
		}
		if q.maxAge == offline {
			f.covered = allReasons
			return
		}
		source := "the OCSP responder " + redacted(address)
		key := q.cacheKey(address) + q.cert.SerialNumber.Text(16)
		a, err := r.answers.get(ctx, key, q.maxAge, func(ctx context.Context, before *answer) (*answer, error) {
			return r.request(ctx, q, address, before)
		})
		if err != nil {
			f.addCause("no usable answer from %s: %v", source, err)
		}
		if a != nil {
			f.addFetched(err, func() { r.apply(q, a, source, f) })
		}
	}
}

// apply adds a verified OCSP response to f. A revocation other than certificateHold is permanent,
// so it counts even if the response has expired.
func (r *responders) apply(q *question, a *answer, source string, f *finding) {
	now := time.Now()
	unusable := cmp.Or(a.checkTime(now, r.skew), q.checkAlgorithm(a.algorithm, q.issuer))
	revoked := a.status == ocsp.Revoked && inEffect(a.revokedAt, now)
	switch {
	case revoked && (unusable == nil || a.reason != reasonHold):
		f.revoked = &RevokedError{Certificate: q.cert, At: a.revokedAt, Reason: a.reason, Source: source}
	case unusable != nil:
		f.addCause("%s: %v", source, unusable)
	case a.status == ocsp.Unknown:
		f.addCause("%s does not know it", source)
	default:
		f.covered = allReasons
	}
}

func (r *responders) request(ctx context.Context, q *question, address string, before *answer) (*answer, error) {
	body, nonce, err := r.encodeRequest(q)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/ocsp-request")
	encoded, _, err := r.fetcher.do(req)
	if err != nil {
		return nil, err
	}
	a, err := r.readAnswer(q, encoded, nonce)
	if err != nil || before == nil {
		return a, err
	}
	return a, a.checkReplaces(before, time.Now().Add(r.skew))
}

// checkReplaces returns an error if this OCSP response must not replace the cached response, which
// is the first argument. An attacker on the network can replay old responses, so only a newer
// response can lift a revocation.
//
// The second argument is the current time plus the allowed clock skew. A cached response with a
// later date comes from a wrong clock, so its date is ignored.
func (a *answer) checkReplaces(before *answer, latest time.Time) error {
	wasRevoked := before.status == ocsp.Revoked
	switch {
	case a.status == ocsp.Revoked && !wasRevoked:
		return nil
	case a.status == ocsp.Unknown && wasRevoked:
		return errors.New("it no longer knows the certificate")
	case before.thisUpdate.After(latest):
		return nil
	case a.thisUpdate.Before(before.thisUpdate), a.thisUpdate.Equal(before.thisUpdate) && a.status == ocsp.Good && wasRevoked:
		return errors.New("its answer is not later than the one before")
	}
	return nil
}

func nonceID() asn1.ObjectIdentifier { return asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 48, 1, 2} }

// encodeRequest returns an OCSP request, and its nonce if nonces are enabled. It adds the nonce
// itself, because package ocsp does not support nonces.
func (r *responders) encodeRequest(q *question) (encoded, nonce []byte, err error) {
	encoded, err = ocsp.CreateRequest(q.cert, q.issuer, nil)
	if err != nil || !r.nonce {
		return encoded, nil, err
	}
	var request struct {
		Content struct {
			Certificates asn1.RawValue
			Extensions   []pkix.Extension `asn1:"explicit,tag:2,optional"`
		}
	}
	if _, err := asn1.Unmarshal(encoded, &request); err != nil {
		return nil, nil, fmt.Errorf("adding a nonce: %w", err)
	}
	nonce = make([]byte, 2+nonceBytes)
	nonce[0], nonce[1] = asn1.TagOctetString, nonceBytes
	_, _ = rand.Read(nonce[2:]) // rand.Read never fails
	request.Content.Extensions = []pkix.Extension{{Id: nonceID(), Value: nonce}}
	encoded, err = asn1.Marshal(request)
	return encoded, nonce, err
}
