package revocation_test

import (
	"io"
	"net/http"
	"testing"

	"gregor/internal/auth/revocation"
	"gregor/test/kit"

	"golang.org/x/crypto/ocsp"
)

// FuzzLists checks that a revoked certificate is rejected, whatever bytes are served as its CRL.
func FuzzLists(f *testing.F) {
	ca := newAuthority("ca")
	ann := ca.issue("ann")
	f.Add(ca.list(revoking(ann), scoped(pointName(listURL), element(0x81, []byte{0xff}), element(0x83, []byte{6, 0x40}))))
	f.Add(asPEM(ca.list(revoking(ann, critical(99, nil)))))
	f.Add(ca.version1(ca.cert.NotAfter, ann.cert.SerialNumber))
	f.Fuzz(func(t *testing.T, data []byte) { expectKeptOut(t, ann, fetchLists, listURL, data) })
}

// FuzzAnswer checks that a revoked certificate is rejected, whatever bytes are served as its OCSP
// response.
func FuzzAnswer(f *testing.F) {
	ca := newAuthority("ca")
	ann := ca.issue("ann")
	f.Add(ca.answer(ann, ocsp.Revoked))
	f.Add(ann.answer(ann, ocsp.Good))
	f.Fuzz(func(t *testing.T, data []byte) { expectKeptOut(t, ann, askResponders, responderURL, data) })
}

func expectKeptOut(t *testing.T, who *identity, setting, url string, answer []byte) {
	n := &network{handlers: map[string]http.HandlerFunc{}}
	n.serve(url, answer)
	c := kit.MustGet(newChecker(io.Discard, revocation.Options{}, setting))
	c.UseTransport(n)
	if _, err := c.Check(t.Context(), peer(who)); err == nil {
		t.Error("the certificate counts as good")
	}
}

// FuzzPoints checks that the parsed CRL distribution points of a certificate never contain
// undefined revocation reasons.
func FuzzPoints(f *testing.F) {
	f.Add(element(0x30, element(0x30, pointName(listURL), element(0x81, []byte{6, 0x40}))))
	f.Fuzz(func(t *testing.T, data []byte) {
		if !revocation.PointsAreSound(data) {
			t.Error("a point has reasons that do not exist")
		}
	})
}
