package keystore

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"testing"

	"gregor/internal/base/pemfile"
)

// fuzzStore parses arbitrary bytes as both a key store and a trust store. Each seed is also added
// with an empty password. That skips the MAC check, so mutated input reaches the parser of the
// entries.
func fuzzStore(f *testing.F, seeds ...string) {
	for _, name := range seeds {
		f.Add(corpusFile(f, name), "secret")
		f.Add(corpusFile(f, name), "")
	}
	f.Fuzz(func(t *testing.T, data []byte, password string) {
		for _, wantsKeys := range []bool{true, false} {
			r := &reader{
				Store: Store{Path: "file", Password: password, KeyPassword: "secret"}, wantsKeys: wantsKeys, iterationsLeft: 20_000,
			}
			all, err := r.parse(data)
			if err != nil {
				continue
			}
			if !wantsKeys {
				certs, err := r.trustedCertificates(all, x509.ExtKeyUsageClientAuth)
				if err == nil && len(certs) == 0 && len(r.warnings) == 0 {
					t.Error("nobody is trusted, and nothing says why")
				}
				continue
			}
			pairs, err := r.keyPairs(all)
			if (err == nil) != (len(pairs) > 0) {
				t.Errorf("%d keys come with the error %v", len(pairs), err)
			}
			for _, pair := range pairs {
				if !bytes.Equal(pair.Leaf.Raw, pair.Certificate[0]) {
					t.Error("a chain does not begin with its leaf")
				}
			}
		}
	})
}

func FuzzJKS(f *testing.F) {
	fuzzStore(f, "keytool-all.jks", "keytool-all.jceks", "go-with-pem.jks")
}

func FuzzPKCS12(f *testing.F) {
	fuzzStore(f, "keytool-all.p12", "openssl-plain.p12", "openssl-no-mac.p12",
		"openssl-legacy.p12", "go-pbmac1.p12", "keytool25-cacerts.p12", "nss.p12")
}

func FuzzPEM(f *testing.F) {
	fuzzStore(f, "key-negative-serial.pem", "traditional-ec-3des.pem",
		"trust-settings.pem", "pkcs7-chain.pem", "escaped.properties", "trust-pkcs7.der")
}

func FuzzPrivateKey(f *testing.F) {
	for _, name := range []string{
		"plain.pem", "traditional-rsa.pem", "key-explicit.pem", "key-ed25519.pem", "encrypted-md5-des.pem", "encrypted-sha1-rc4-40.pem",
		"encrypted-sha1-rc2-40.pem", "encrypted-aes256-sha1.pem", "encrypted-scrypt.pem",
	} {
		first, _ := pem.Decode(corpusFile(f, name))
		f.Add(first.Bytes)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		r := &reader{Store: Store{KeyPassword: "secret"}, iterationsLeft: 1000}
		key, err := r.privateKey(pemfile.Block{Data: data})
		if err == nil && key.Public() == nil {
			t.Error("the key has no public key")
		}
	})
}

func FuzzCertificate(f *testing.F) {
	for _, name := range []string{"trust-negative-serial.pem", "trust-brainpool.pem", "trust-settings.pem"} {
		first, _ := pem.Decode(corpusFile(f, name))
		f.Add(first.Bytes)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		c, rest, err := readCertificate(data)
		if err != nil {
			return
		}
		_ = c.restrict(rest) // may fail, but must not panic
		if c.parsed != nil && !bytes.Equal(c.parsed.Raw, c.raw) {
			t.Error("the parsed certificate has other bytes")
		}
	})
}

func FuzzBER(f *testing.F) {
	f.Add(corpusFile(f, "nss.p12"))
	f.Add([]byte{0x30, 0x80, 0x24, 0x80, 4, 1, 'a', 4, 0x81, 1, 'b', 0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, data []byte) {
		der, _, err := toDER(data)
		if err != nil {
			return
		}
		again, rest, err := toDER(der)
		if err != nil || len(rest) > 0 || !bytes.Equal(again, der) {
			t.Errorf("%x becomes %x, and then %x (%v)", data, der, again, err)
		}
	})
}
