package revocation_test

import (
	"io"
	"strings"
	"testing"

	"golang.org/x/crypto/ocsp"

	"gregor/internal/auth/revocation"
)

const (
	javaCheck  = "com.sun.net.ssl.checkRevocation=true"
	javaPoints = "com.sun.security.enableCRLDP=true"
)

func TestSettingsThatAskForNothingMakeNoChecker(t *testing.T) {
	for _, settings := range [][]string{
		nil,
		{"ssl.revocation.fetch=", "ssl.crl.location= ", softFail},
		{"com.sun.net.ssl.checkRevocation=false", javaPoints, "ocsp.enable=true"},
		{"ocsp.responderURL=" + responderURL},
	} {
		if c, err := newChecker(io.Discard, revocation.Options{}, settings...); c != nil || err != nil {
			t.Errorf("%q: got a checker, or the error %v", settings, err)
		}
	}
}

func TestWrongSettingsAreRefusedByName(t *testing.T) {
	for _, settings := range [][]string{
		{javaCheck},
		{"com.sun.net.ssl.checkRevocation=yes", javaPoints},
		{"ocsp.enable=on"},
		{"ssl.revocation.fetch=true"},
		{"ssl.revocation.scope=all", fetchLists},
		{"ssl.revocation.soft.fail=maybe", fetchLists},
		{"ssl.ocsp.responder.url=ldap://127.0.0.1"},
		{"ocsp.responderURL=127.0.0.1", "ocsp.enable=true"},
		{"ocsp.responderCertSerialNumber=0a", askResponders},
		{"com.sun.security.crl.timeout=1m", fetchLists},
		{"http.proxyPort=squid", "http.proxyHost=127.0.0.1", fetchLists},
	} {
		key, _, _ := strings.Cut(settings[0], "=")
		if _, err := newChecker(io.Discard, revocation.Options{}, settings...); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%q: got %v, want an error that names the first", settings, err)
		}
	}
}

func TestJavasPropertiesTurnTheChecksOn(t *testing.T) {
	ca := newAuthority("ca")
	listed, answered, unlisted := ca.issue("listed"), ca.issue("answered"), ca.issue("unlisted", withPoints())
	for _, c := range []struct {
		settings                   []string
		listed, answered, unlisted string
		warnings                   int
	}{
		{[]string{javaCheck, javaPoints}, revoked, good, unknown, 0},
		{[]string{javaCheck, "ocsp.enable=TRUE"}, unknown, revoked, unknown, 0},
		{[]string{javaCheck, javaPoints, "ocsp.enable=true"}, revoked, revoked, unknown, 0},
		{[]string{javaCheck, javaPoints, "ssl.revocation.fetch="}, revoked, good, unknown, 0},
		{[]string{javaCheck, javaPoints, softFail}, revoked, good, good, 0},
		{[]string{javaCheck, at(tempFile(t, ca.list(revoking(unlisted))))}, good, good, revoked, 0},
		{[]string{javaPoints}, revoked, good, good, 1},
		{[]string{"ocsp.enable=true"}, good, revoked, good, 1},
		{[]string{"ocsp.enable=true", fetchLists}, revoked, revoked, unknown, 0},
		{[]string{"com.sun.net.ssl.checkRevocation=false", fetchLists}, revoked, good, unknown, 0},
		{[]string{askResponders, "ocsp.responderCertSubjectName=CN=nobody"}, unknown, revoked, unknown, 1},
	} {
		t.Run("", func(t *testing.T) {
			t.Log(c.settings)
			r := newRig(t, c.settings...)
			r.serve(listURL, ca.list(revoking(listed)))
			r.serve(responderURL, ca.answer(answered, ocsp.Revoked))
			r.expect(listed, c.listed)
			r.expect(answered, c.answered)
			r.expect(unlisted, c.unlisted)
			if got := r.Warnings(); len(got) != c.warnings {
				t.Errorf("got the warnings %q, want %d", got, c.warnings)
			}
		})
	}
}
