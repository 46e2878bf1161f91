package revocation_test

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ocsp"

	"gregor/internal/auth/revocation"
	"gregor/test/kit"
)

const askResponders = "ssl.revocation.fetch=ocsp"

func asResponder(c *x509.Certificate) {
	c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageOCSPSigning}
}

func madeIn(d time.Duration) func(*ocsp.Response) {
	return func(r *ocsp.Response) { r.ThisUpdate, r.NextUpdate = r.ThisUpdate.Add(d), r.NextUpdate.Add(d) }
}

func TestAnswerDecidesBetweenGoodRevokedAndUnknown(t *testing.T) {
	ca, other := newAuthority("ca"), newAuthority("other")
	ann := ca.issue("ann")
	namesake := other.issue("ann", func(c *x509.Certificate) { c.SerialNumber = ann.cert.SerialNumber })
	expired := ca.issue("responder", asResponder, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) })
	endless := func(r *ocsp.Response) { r.NextUpdate = time.Time{} }
	alone := func(r *ocsp.Response) { r.Certificate = nil }
	for name, c := range map[string]struct {
		answer []byte
		want   string
	}{
		"good":                 {ca.answer(ann, ocsp.Good), good},
		"without certificates": {ca.answer(ann, ocsp.Good, alone), good},
		"with another's":       {ca.answer(ann, ocsp.Good, func(r *ocsp.Response) { r.Certificate = other.cert }), good},
		"by SHA-256 of issuer": {ca.answer(ann, ocsp.Good, func(r *ocsp.Response) { r.IssuerHash = crypto.SHA256 }), good},
		"revoked":              {ca.answer(ann, ocsp.Revoked), revoked + "says the OCSP responder " + responderURL},
		"unknown":              {ca.answer(ann, ocsp.Unknown), unknown + "does not know it"},
		"try later":            {ocsp.TryLaterErrorResponse, unknown + "try later"},
		"no answer":            {[]byte("<html>"), unknown + "damaged"},

		"of an appointed responder": {ca.issue("responder", asResponder).answer(ann, ocsp.Good), good},
		"of the client itself":      {ann.answer(ann, ocsp.Good), unknown + "OCSPSigning"},
		"of an expired responder":   {expired.answer(ann, ocsp.Good), unknown + "but not now"},
		"of another's responder":    {other.issue("responder", asResponder).answer(ann, ocsp.Good), unknown + "has no certificate of"},
		"of another key":            {newAuthority("ca").answer(ann, ocsp.Good, alone), unknown + "no valid signature"},
		"with a weak signature": {
			ca.answer(ann, ocsp.Good, func(r *ocsp.Response) { r.SignatureAlgorithm = x509.ECDSAWithSHA384 }), unknown + "SHA-384",
		},
		"about another serial number": {ca.answer(ca.issue("bob"), ocsp.Good), unknown + "no response matching"},
		"about another issuer":        {ca.answer(namesake, ocsp.Good), unknown + "another authority"},

		"expired":             {ca.answer(ann, ocsp.Good, madeIn(-2*time.Hour)), unknown + "but not now"},
		"expired, revoked":    {ca.answer(ann, ocsp.Revoked, madeIn(-2*time.Hour)), revoked},
		"not valid yet":       {ca.answer(ann, ocsp.Good, madeIn(time.Hour)), unknown + "but not now"},
		"without an end":      {ca.answer(ann, ocsp.Good, madeIn(-time.Minute), endless), good},
		"old, without an end": {ca.answer(ann, ocsp.Good, madeIn(-time.Hour), endless), unknown},
		"an unknown extension": {
			ca.answer(ann, ocsp.Good, func(r *ocsp.Response) {
				r.ExtraExtensions = []pkix.Extension{critical(99, nil)}
			}), unknown + "critical",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, askResponders)
			r.serve(responderURL, c.answer)
			r.expect(ann, c.want)

			// The same OCSP response gives the same result when it is stapled to the TLS handshake.
			stapled := peer(ann)
			stapled.Staple = c.answer
			kind, _, _ := bytes.Cut([]byte(c.want), []byte(": "))
			newRig(t, askResponders).expectPeer(stapled, string(kind))
			newRig(t, askResponders, "jdk.tls.client.enableStatusRequestExtension=false").expectPeer(stapled, unknown)
		})
	}
}

func TestListsAreAskedWhenTheResponderCannotTell(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newAuthority("ca")
		ann, bob := ca.issue("ann"), ca.issue("bob")
		r := newRig(t, "ssl.revocation.fetch=ocsp,crl")
		r.serve(responderURL, ca.answer(ann, ocsp.Good))
		r.expect(ann, good)
		r.expect(ann, good)
		r.expectRequests(1)

		// While neither the OCSP responder nor the CRL is available, the cached OCSP response
		// applies.
		r.handle(responderURL, nil)
		time.Sleep(time.Minute)
		r.expect(ann, good)
		r.serve(listURL, ca.list(revoking(ann)))
		time.Sleep(time.Minute)
		r.expect(ann, revoked+"says the list")
		r.serve(responderURL, ca.answer(bob, ocsp.Unknown))
		r.expect(bob, good)
	})
}

func TestAnEarlierAnswerDoesNotTakeARevocationBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newAuthority("ca")
		ann := ca.issue("ann")
		r := newRig(t, askResponders, softFail)
		answers := [][]byte{
			ca.answer(ann, ocsp.Revoked), ca.answer(ann, ocsp.Good), ca.answer(ann, ocsp.Unknown), nil,
			ca.answer(ann, ocsp.Revoked, madeIn(-2*time.Minute)), ca.answer(ann, ocsp.Good, madeIn(-time.Minute)),
		}
		for _, answer := range answers {
			r.serve(responderURL, answer)
			r.expect(ann, revoked)
			time.Sleep(time.Minute)
		}
		r.expectRequests(len(answers))
		r.serve(responderURL, ca.answer(ann, ocsp.Good))
		r.expect(ann, good)
	})
}

func TestTheSettingsNameAResponderAndItsCertificate(t *testing.T) {
	ann := newAuthority("ca").issue("ann")
	responder := (*identity)(nil).issue("responder", func(c *x509.Certificate) { c.Subject.Organization = []string{"Example"} })
	trusted := revocation.Options{Trusted: responder.chain}
	serial := "ocsp.responderCertSerialNumber=" + responder.cert.SerialNumber.Text(16)
	for want, settings := range map[string][][]string{
		good: {
			{"ssl.ocsp.responder.url=" + otherURL, "ocsp.responderCertSubjectName=cn=Responder, O=Example"},
			{askResponders, "ocsp.responderURL=" + otherURL, "ocsp.responderCertIssuerName=CN=responder,O=Example", serial},
		},
		unknown + "has no certificate of": {
			{"ssl.ocsp.responder.url=" + otherURL},
			{"ssl.ocsp.responder.url=" + otherURL, "ocsp.responderCertIssuerName=CN=other", serial},
		},
	} {
		for _, lines := range settings {
			r := newRigWith(t, trusted, lines...)
			r.serve(otherURL, responder.answer(ann, ocsp.Good))
			r.expect(ann, want)
		}
	}
}

func TestTheClockSkewOfAnswersCanBeSet(t *testing.T) {
	ca := newAuthority("ca")
	ann := ca.issue("ann")
	for skew, want := range map[string]string{"": good, "60": unknown} {
		r := newRig(t, askResponders, "com.sun.security.ocsp.clockSkew="+skew)
		r.serve(responderURL, ca.answer(ann, ocsp.Good, madeIn(-65*time.Minute)))
		r.expect(ann, want)
	}
}

// withNonce adds a nonce to an OCSP response, and signs the response again. It edits the ASN.1
// directly, because package ocsp cannot write response-level extensions.
func (signer *identity) withNonce(answer []byte, nonce pkix.Extension) []byte {
	var outer struct {
		Status asn1.Enumerated
		Body   struct {
			Type  asn1.ObjectIdentifier
			Basic []byte
		} `asn1:"explicit,tag:0"`
	}
	var basic struct {
		Data struct {
			Responder, ProducedAt, Responses asn1.RawValue
			Extensions                       []pkix.Extension `asn1:"explicit,tag:1,optional"`
		}
		Algorithm asn1.RawValue
		Signature asn1.BitString
	}
	kit.MustGet(asn1.Unmarshal(answer, &outer))
	kit.MustGet(asn1.Unmarshal(outer.Body.Basic, &basic))
	basic.Data.Extensions = []pkix.Extension{nonce}
	signature := kit.MustGet(crypto.SignMessage(signer.key, nil, kit.MustGet(asn1.Marshal(basic.Data)), crypto.SHA256))
	basic.Signature = asn1.BitString{Bytes: signature, BitLength: 8 * len(signature)}
	outer.Body.Basic = kit.MustGet(asn1.Marshal(basic))
	return kit.MustGet(asn1.Marshal(outer))
}

func TestAnAnswerMustNotHaveAnotherNonce(t *testing.T) {
	ca := newAuthority("ca")
	ann := ca.issue("ann")
	for change, want := range []string{good, unknown + "nonce"} {
		r := newRig(t, askResponders, "jdk.security.certpath.ocspNonce=true")
		r.handle(responderURL, func(w http.ResponseWriter, req *http.Request) {
			var request struct {
				Content struct {
					Certificates asn1.RawValue
					Extensions   []pkix.Extension `asn1:"explicit,tag:2"`
				}
			}
			kit.MustGet(asn1.Unmarshal(kit.MustGet(io.ReadAll(req.Body)), &request))
			nonce := request.Content.Extensions[0]
			nonce.Value[5] += byte(change)
			_, _ = w.Write(ca.withNonce(ca.answer(ann, ocsp.Good), nonce))
		})
		r.expect(ann, want)
	}
}

func TestAnswersOutlastAChangeOfSettings(t *testing.T) {
	ca := newAuthority("ca")
	ann, bob, cyd := ca.issue("ann"), ca.issue("bob"), ca.issue("cyd")
	responder := (*identity)(nil).issue("responder")
	const named = "ocsp.responderCertSubjectName=CN=responder"
	r := newRigWith(t, revocation.Options{Trusted: responder.chain}, askResponders, named)
	r.serve(responderURL, ca.answer(ann, ocsp.Revoked))
	r.expect(ann, revoked)
	r.serve(responderURL, responder.answer(bob, ocsp.Good))
	r.expect(bob, good)
	r.serve(responderURL, ca.answer(cyd, ocsp.Good, func(r *ocsp.Response) { r.SignatureAlgorithm = x509.ECDSAWithSHA512 }))
	r.expect(cyd, good)

	// The responder is down from here on.
	same := revocation.Options{Trusted: responder.chain, Previous: r.Checker}
	newRigWith(t, same, askResponders, named, softFail).expect(ann, revoked)
	newRigWith(t, same, askResponders, named).expect(bob, good)
	newRigWith(t, revocation.Options{Previous: r.Checker}, askResponders, named).expect(bob, unknown)
	same.CheckAlgorithm = func(x509.SignatureAlgorithm, *x509.Certificate) error { return errors.New("no longer allowed") }
	newRigWith(t, same, askResponders, named).expect(cyd, unknown+"no longer allowed")
}

func TestAnAnswerIsNotTakenForAnAuthorityOfTheSameName(t *testing.T) {
	ca, renewed := newAuthority("ca"), newAuthority("ca")
	ann := ca.issue("ann")
	namesake := renewed.issue("ann", func(c *x509.Certificate) { c.SerialNumber = ann.cert.SerialNumber })
	responder := (*identity)(nil).issue("responder")
	r := newRigWith(t, revocation.Options{Trusted: responder.chain}, askResponders, "ocsp.responderCertSubjectName=CN=responder")
	r.serve(responderURL, responder.answer(ann, ocsp.Good))
	r.expect(ann, good)
	r.expect(namesake, unknown+"another authority")
}

func TestAStapleDoesNotHideALaterRevocation(t *testing.T) {
	ca := newAuthority("ca")
	ann := ca.issue("ann")
	stapled := peer(ann)
	stapled.Staple = ca.answer(ann, ocsp.Good, madeIn(-time.Minute))
	r := newRig(t, askResponders)
	r.serve(responderURL, ca.answer(ann, ocsp.Revoked))
	r.expectPeer(stapled, revoked)
}
