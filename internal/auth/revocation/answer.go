package revocation

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"

	"golang.org/x/crypto/ocsp"
)

// maxEnclosed limits how many certificates in an OCSP response are tried as its signer.
const maxEnclosed = 10

// answer is the status of one certificate, from an OCSP response whose signature has been verified.
type answer struct {
	status                 int // ocsp.Good, ocsp.Revoked or ocsp.Unknown
	thisUpdate, nextUpdate time.Time
	revokedAt              time.Time
	reason                 int
	algorithm              x509.SignatureAlgorithm // kept because changed settings may forbid the algorithm later
}

func (a *answer) checkTime(now time.Time, skew time.Duration) error {
	until := a.nextUpdate
	if until.IsZero() {
		// An OCSP response without nextUpdate is valid only within the allowed clock skew of
		// thisUpdate. Extend its validity to at least handshakeMaxAge, so that the response does
		// not expire while it is cached.
		until = a.thisUpdate.Add(max(handshakeMaxAge-skew, 0))
	}
	if a.thisUpdate.After(now.Add(skew)) || now.After(until.Add(skew)) {
		return fmt.Errorf("the answer is valid from %s to %s, but not now", formatTime(a.thisUpdate), formatTime(until))
	}
	return nil
}

// The parts of an OCSP response (RFC 6960, 4.2.1) that package ocsp does not expose.
type (
	envelope struct {
		Status asn1.Enumerated
		Body   struct {
			Type  asn1.ObjectIdentifier
			Basic []byte
		} `asn1:"explicit,tag:0,optional"`
	}
	basicResponse struct {
		Data, Algorithm, Signature asn1.RawValue
		Certificates               []asn1.RawValue `asn1:"explicit,tag:0,optional"`
	}
	responseData struct {
		Version               int `asn1:"explicit,tag:0,optional"`
		Responder, ProducedAt asn1.RawValue
		Responses             []struct{ ID certificateID }
		Extensions            []pkix.Extension `asn1:"explicit,tag:1,optional"`
	}
	certificateID struct {
		Hash              pkix.AlgorithmIdentifier
		NameHash, KeyHash []byte
		Serial            *big.Int
	}
)

var errMalformedAnswer = errors.New("the answer is damaged, or is not an OCSP response")

// readAnswer parses an OCSP response. It verifies that the response is about q.cert, and is signed
// by the issuer or an authorized responder.
func (r *responders) readAnswer(q *question, encoded, nonce []byte) (*answer, error) {
	bare, enclosed, err := takeCertificates(encoded)
	if err != nil {
		return nil, err
	}
	response, err := ocsp.ParseResponseForCert(bare, q.cert, nil)
	if err != nil {
		return nil, fmt.Errorf("the answer cannot be used (%v)", err)
	}
	algorithm, err := r.checkSigner(q, response, enclosed)
	if err != nil {
		return nil, err
	}
	var data responseData
	if _, err := asn1.Unmarshal(response.TBSResponseData, &data); err != nil {
		return nil, errMalformedAnswer
	}
	if !data.isAbout(q, response) {
		return nil, errors.New("the answer is about a certificate of another authority")
	}
	for _, e := range data.Extensions {
		isNonce := e.Id.Equal(nonceID())
		// As in Java, an OCSP response may lack the nonce, because many responders sign their
		// responses in advance.
		if isNonce && nonce != nil && !bytes.Equal(e.Value, nonce) {
			return nil, errors.New("the answer has the nonce of another request")
		}
		if e.Critical && !isNonce {
			return nil, fmt.Errorf("the answer has the unknown critical extension %s", e.Id)
		}
	}
	return &answer{response.Status, response.ThisUpdate, response.NextUpdate, response.RevokedAt, response.RevocationReason, algorithm}, nil
}

// takeCertificates removes the embedded certificates from an OCSP response, and returns them
// separately. Otherwise package ocsp would assume that the first certificate is the signer.
func takeCertificates(encoded []byte) (bare []byte, enclosed []*x509.Certificate, err error) {
	var outer envelope
	if _, err := asn1.Unmarshal(encoded, &outer); err != nil {
		return nil, nil, errMalformedAnswer
	}
	if status := ocsp.ResponseStatus(outer.Status); status != ocsp.Success {
		return nil, nil, fmt.Errorf("it answers %q", status)
	}
	var basic basicResponse
	if _, err := asn1.Unmarshal(outer.Body.Basic, &basic); err != nil {
		return nil, nil, errMalformedAnswer
	}
	for _, raw := range basic.Certificates[:min(len(basic.Certificates), maxEnclosed)] {
		if c, err := x509.ParseCertificate(raw.FullBytes); err == nil {
			enclosed = append(enclosed, c)
		}
	}
	basic.Certificates = nil
	outer.Body.Basic, err = asn1.Marshal(basic)
	if err != nil {
		return nil, nil, err
	}
	bare, err = asn1.Marshal(outer)
	return bare, enclosed, err
}

// isAbout reports whether an OCSP response refers to the issuer of q.cert. Package ocsp picks the
// first response with a matching serial number, but serial numbers are unique only within one
// issuer.
func (d *responseData) isAbout(q *question, chosen *ocsp.Response) bool {
	encoded, err := ocsp.CreateRequest(q.cert, q.issuer, &ocsp.RequestOptions{Hash: chosen.IssuerHash})
	if err != nil {
		return false
	}
	want, err := ocsp.ParseRequest(encoded)
	if err != nil {
		return false
	}
	for _, r := range d.Responses {
		if r.ID.Serial.Cmp(q.cert.SerialNumber) == 0 {
			return bytes.Equal(r.ID.NameHash, want.IssuerNameHash) && bytes.Equal(r.ID.KeyHash, want.IssuerKeyHash)
		}
	}
	return false
}

// checkSigner verifies that the response is signed by the issuer, by a responder from the settings,
// or by a responder that the issuer has delegated to.
func (r *responders) checkSigner(q *question, response *ocsp.Response, enclosed []*x509.Certificate) (x509.SignatureAlgorithm, error) {
	trusted := append([]*x509.Certificate{q.issuer}, r.signers...)
	err := fmt.Errorf("the answer has no valid signature of %q or of its responder", q.cert.Issuer)
	for i, signer := range append(trusted, enclosed...) {
		algorithm, signed := signedWith(response, signer)
		if !signed {
			continue
		}
		err = q.checkAlgorithm(algorithm, signer)
		if err == nil && i >= len(trusted) {
			err = q.checkDelegated(signer)
		}
		if err == nil {
			return algorithm, nil
		}
	}
	return x509.UnknownSignatureAlgorithm, err
}

// signedWith reports whether signer has signed the response, and with which algorithm. If package
// ocsp does not recognize the algorithm, it tries RSA-PSS and Ed25519.
func signedWith(response *ocsp.Response, signer *x509.Certificate) (x509.SignatureAlgorithm, bool) {
	algorithms := []x509.SignatureAlgorithm{response.SignatureAlgorithm}
	if response.SignatureAlgorithm == x509.UnknownSignatureAlgorithm {
		algorithms = []x509.SignatureAlgorithm{x509.SHA256WithRSAPSS, x509.SHA384WithRSAPSS, x509.SHA512WithRSAPSS, x509.PureEd25519}
	}
	for _, algorithm := range algorithms {
		if signer.CheckSignature(algorithm, response.TBSResponseData, response.Signature) == nil {
			return algorithm, true
		}
	}
	return x509.UnknownSignatureAlgorithm, false
}

// checkDelegated returns an error unless the issuer has delegated OCSP signing to responder.
func (q *question) checkDelegated(responder *x509.Certificate) error {
	now := time.Now()
	switch {
	case q.issuer.CheckSignature(responder.SignatureAlgorithm, responder.RawTBSCertificate, responder.Signature) != nil:
		return fmt.Errorf("the answer is signed by %q, which has no certificate of %q", responder.Subject, q.cert.Issuer)
	// Without this check, any holder of a certificate from the same CA could sign a response that
	// declares its own revoked certificate good.
	case !slices.Contains(responder.ExtKeyUsage, x509.ExtKeyUsageOCSPSigning):
		return fmt.Errorf("the answer is signed by %q, whose certificate lacks the extended key usage OCSPSigning", responder.Subject)
	case now.Before(responder.NotBefore) || now.After(responder.NotAfter):
		return fmt.Errorf("the answer is signed by %q, whose certificate is valid from %s to %s, but not now",
			responder.Subject, formatTime(responder.NotBefore), formatTime(responder.NotAfter))
	}
	return q.checkAlgorithm(responder.SignatureAlgorithm, q.issuer)
}
