package revocation_test

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/auth/revocation"
	"gregor/test/kit"
)

func TestFilesAreReadAsPeopleSaveThem(t *testing.T) {
	ca := newAuthority("ca")
	ann := ca.issue("ann")
	list, other := ca.list(revoking(ann)), asPEM(newAuthority("other").list())
	text := asPEM(list)
	utf16 := []byte{0xff, 0xfe}
	for _, b := range text {
		utf16 = append(utf16, b, 0)
	}
	const mark = "\ufeff"
	for name, content := range map[string][][]byte{
		"DER with a line end":  {list, []byte("\n")},
		"PEM":                  {text},
		"CRLF":                 {bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n"))},
		"CR":                   {bytes.ReplaceAll(text, []byte("\n"), []byte("\r"))},
		"UTF-16":               {utf16},
		"indented":             {bytes.ReplaceAll(text, []byte("\n"), []byte(" \n\t  "))},
		"joined with marks":    {[]byte(mark), other, []byte(mark), text},
		"joined without a gap": {bytes.TrimSpace(other), text},
		"after its text":       {[]byte("0 Certificate Revocation List (CRL):\n"), text},
		"after a certificate":  {pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.cert.Raw}), text},
	} {
		t.Run(name, func(t *testing.T) { newRig(t, at(tempFile(t, content...))).expect(ann, revoked) })
	}
}

func TestFilesThatCannotBeUsedAreRefused(t *testing.T) {
	ca := newAuthority("ca")
	list := ca.list()
	huge := tempFile(t)
	if err := os.Truncate(huge, 200<<20); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		filepath.Join(t.TempDir(), "none"):                     kit.NotFound,
		t.TempDir():                                            "has no revocation list",
		tempFile(t):                                            "has no revocation list",
		tempFile(t, ca.cert.Raw):                               "has no revocation list",
		tempFile(t, list[:len(list)-1]):                        "damaged",
		tempFile(t, asPEM(list), asPEM(list)[:100]):            "damaged",
		filepath.Dir(tempFile(t, []byte("<html>"))):            "ca.crl",
		tempFile(t, asPEM(list)[100:], asPEM(list)):            "damaged",
		tempFile(t, asPEM(list), []byte("\xff\xfe-\x00-\x00")): "zero byte",
		huge: "128 MB",
	} {
		_, err := newChecker(io.Discard, revocation.Options{}, at(path))
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "ssl.crl.location: ") {
			t.Errorf("%s: got %v, want %q", path, err, want)
		}
	}
}

func TestADirectoryIsFollowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second, third := newAuthority("first"), newAuthority("second"), newAuthority("third")
		dir := t.TempDir()
		save(t, filepath.Join(dir, "1a2b3c4d.r0"), asPEM(first.list()))
		save(t, filepath.Join(dir, "ca.der"), first.cert.Raw)
		save(t, filepath.Join(dir, "key.der"), kit.MustGet(x509.MarshalPKCS8PrivateKey(first.key)))
		save(t, filepath.Join(dir, "crlnumber"), []byte("01\n"))
		save(t, filepath.Join(dir, ".ca.crl"), []byte("of an editor"))
		if err := os.Mkdir(filepath.Join(dir, "old"), 0o700); err != nil {
			t.Fatal(err)
		}
		r := newRig(t, at(dir+", "+tempFile(t, third.list())))
		r.expect(first.issue("ann"), good)
		r.expect(third.issue("cyd"), good)
		bob := second.issue("bob")
		r.expect(bob, unknown)

		added := save(t, filepath.Join(dir, "second.crl"), second.list())
		time.Sleep(time.Second)
		r.expect(bob, good)
		if err := os.Remove(added); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		r.expect(bob, unknown)
	})
}

func TestABadFileNeverTakesARevocationBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newAuthority("ca")
		ann, bob := ca.issue("ann"), ca.issue("bob")
		before := ca.list()
		path := tempFile(t, before)
		r := newRig(t, at(path))
		r.expect(ann, good)
		holds := func() {
			t.Helper()
			for range 2 {
				time.Sleep(time.Second)
				r.expect(ann, revoked)
				r.expect(bob, good)
			}
		}

		time.Sleep(time.Second)
		save(t, path, ca.list(revoking(ann)))
		holds()
		save(t, path, before[:50])
		holds()
		r.expectLogged("damaged", 1)
		// While the CRL file is damaged, a change of other TLS settings creates a new checker. It
		// must keep using the last valid CRL.
		newRigWith(t, revocation.Options{Previous: r.Checker}, at(path)).expect(ann, revoked)
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		holds()
		r.expectLogged(kit.NotFound, 1)
		save(t, path, before)
		holds()
		r.expectLogged("replaced by an older one", 1)

		time.Sleep(25 * time.Hour)
		r.expect(ann, revoked)
		r.expect(bob, unknown+"has expired")
		r.expectLogged("out of date", 1)
		save(t, path, ca.list(revoking(ann)))
		holds()
	})
}

func TestAListIsWarnedOfBeforeItExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newAuthority("ca")
		ann := ca.issue("ann")
		r := newRig(t, at(tempFile(t, ca.list())))
		for _, warnings := range []int{0, 0, 1} {
			time.Sleep(7*time.Hour + 30*time.Minute)
			r.expect(ann, good)
			r.expectLogged("expires soon", warnings)
		}
	})
}
