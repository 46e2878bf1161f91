package disabled

import (
	"crypto/tls"
	"strings"
	"testing"
)

func TestEntryForbidsOnlyMatchingUses(t *testing.T) {
	const cbc, chacha = "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA", "TLS_CHACHA20_POLY1305_SHA256"
	sha1 := func(usage string, public bool) Use {
		use := Signature("rsa_pkcs1_sha1", "RSA", "SHA1")
		use.Usages, use.PublicAuthority = []string{usage}, func() bool { return public }
		return use
	}
	for _, c := range []struct {
		use             Use
		forbids, allows string // list entries that must forbid this use, and entries that must not
	}{
		{Suite(cbc), cbc + ", ECDHE_RSA, ECDHE, rsa, AES_128_CBC, CBC, AES, SHA1, HmacSHA1, TLS_ECDHE_*_SHA",
			"ECDH, DH, DES, NULL, anon, TLS_RSA_*, AES_128_GCM, RSA keySize < 2048"},
		{Suite(chacha), "ChaCha20-Poly1305, SHA-256, HmacSHA256", "SHA1, AES, RSA"},
		{Curve(256),
			"EC, secp256r1, NIST P-256, X9.62 prime256v1, EC keySize < 384, EC keySize <= 256, EC keySize == 256, EC keySize != 384, EC keySize >= 256, EC keySize > 224",
			"ECDH, secp256k1, EC keySize < 256, EC keySize != 256, EC keySize > 256, EC keySize == 384, RSA keySize < 2048"},
		{sha1(TLSServer, true), "SHA1, SHA-1, SHA1withRSA, RSA, SHA1 jdkCA & usage TLSServer, SHA1 denyAfter 2019-01-01",
			"SHA1withDSA, SHA1 denyAfter 2999-01-01, RSA keySize < 9000"},
		{sha1(TLSClient, true), "SHA1 usage tlsclient SignedJAR",
			"SHA1 jdkCA & usage TLSServer, SHA1 usage SignedJAR & denyAfter 2019-01-01"},
		{sha1(CertificateSignature, false), "rsa_pkcs1_sha1 usage CertificateSignature",
			"SHA1 jdkCA, rsa_pkcs1_sha1 usage HandshakeSignature"},
	} {
		for want, entries := range map[bool]string{true: c.forbids, false: c.allows} {
			for _, entry := range Split(entries) {
				list, err := Parse("property", entry)
				if got := list.Check(c.use) != nil; err != nil || got != want {
					t.Errorf("%q forbids %s: %v (%v), want %v", entry, c.use.Names[0], got, err, want)
				}
			}
		}
	}
}

// An invalid entry in the list of disabled algorithms is an error, as in Java. Ignoring it could
// leave an unwanted algorithm enabled.
func TestInvalidEntriesAreRefused(t *testing.T) {
	for _, entry := range []string{
		"TLSv1 TLSv1.1", "RSA keySize<2048", "RSA keySize = 2048", "RSA keySize < many",
		"SHA1 denyAfter 2019-13-01", "SHA1 jdkCA &", "*_CBC_*", "include other",
	} {
		if _, err := Parse("property", "MD5, "+entry); err == nil || !strings.Contains(err.Error(), entry) {
			t.Errorf("%q: the error is %v, want one with the entry", entry, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(`"SHA1 jdkCA & usage TLSServer, RSA keySize < 1024, TLS_RSA_*, include jdk.disabled.namedCurves, SHA1 denyAfter 2019-01-01"`)
	f.Fuzz(func(t *testing.T, value string) {
		list, err := Parse("property", value)
		longer, longerErr := Parse("property", "AES, ChaCha20-Poly1305, "+strings.Trim(value, `" `))
		for _, suite := range tls.CipherSuites() {
			_ = list.Check(Suite(suite.Name))
			if err == nil && longerErr == nil && longer.Check(Suite(suite.Name)) == nil {
				t.Errorf("%q allows %s again", value, suite.Name)
			}
		}
	})
}
