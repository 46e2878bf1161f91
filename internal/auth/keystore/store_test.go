package keystore

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/pemfile"
)

func corpusPath(name string) string { return filepath.Join("testdata", "corpus", name) }

func corpusFile(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(corpusPath(name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func wantError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("the error is %v, want %q", err, part)
	}
}

// Go rejects certificates with negative serial numbers unless GODEBUG allows them. gregor's go.mod
// does so, but that has no effect in a program that embeds a broker. Key stores with such
// certificates must load there too.
func TestNegativeSerialIsReadWithoutGODEBUG(t *testing.T) {
	t.Setenv("GODEBUG", "x509negativeserial=0")
	s := Store{Path: corpusPath("key-negative-serial.pem")}
	pairs, _, err := s.Keys()
	if err != nil {
		t.Fatal(err)
	}
	leaf := pairs[0].Leaf
	if _, err := x509.ParseCertificate(leaf.Raw); err == nil {
		t.Fatal("crypto/x509 accepts the certificate, so this test shows nothing")
	}
	if leaf.SerialNumber.Int64() != -300 || !bytes.Equal(leaf.Raw, pairs[0].Certificate[0]) {
		t.Errorf("the certificate with the serial number %d is not the one in the file", leaf.SerialNumber)
	}
	certs, _, err := s.Trusted(x509.ExtKeyUsageServerAuth)
	if err != nil {
		t.Fatal(err)
	}
	if err := leaf.CheckSignatureFrom(certs[1]); err != nil {
		t.Errorf("the signed bytes have changed: %v", err)
	}
}

// If the password is set, a modified or truncated store never yields different certificates.
func TestChangedStoreGivesNothingElse(t *testing.T) {
	for _, name := range []string{"keytool-trust.jks", "keytool-trust-plain.p12", "go-trust-pbmac1.p12"} {
		data := corpusFile(t, name)
		want, err := (&reader{Store: Store{Password: "secret"}, iterationsLeft: 1000}).parse(data)
		if err != nil {
			t.Fatal(err)
		}
		for i := range data {
			changed := bytes.Clone(data)
			changed[i] ^= 1
			for _, damaged := range [][]byte{changed, data[:i]} {
				got, err := (&reader{Store: Store{Password: "secret"}, iterationsLeft: 1000}).parse(damaged)
				// Damage may go undetected, because the PKCS12 MAC does not cover some irrelevant
				// bytes, such as the empty parameters of the hash algorithm. The certificates must
				// then be unchanged.
				if err == nil && (len(got.trusted) != len(want.trusted) || !bytes.Equal(got.trusted[0].raw, want.trusted[0].raw)) {
					t.Fatalf("%s gives other certificates after damage to byte %d", name, i)
				}
			}
		}
	}
}

// Go cannot parse a BER-encoded certificate. A trust store skips it with a warning, and its other
// certificates are still trusted.
func TestCertificateInBERIsLeftOut(t *testing.T) {
	text := corpusFile(t, "trust.pem")
	first, rest := pem.Decode(text)
	_, _, content, _ := berHeader(first.Bytes)
	first.Bytes = append(append([]byte{tagSequence, 0x80}, content...), 0, 0)
	certs, warnings, err := Store{Certificates: string(pem.EncodeToMemory(first)) + string(rest)}.Trusted(x509.ExtKeyUsageClientAuth)
	if err != nil || len(certs) != 1 || len(warnings) != 1 || !strings.Contains(warnings[0], `"CN=root" is not trusted`) {
		t.Errorf("got %d certificates, the warnings %q and the error %v; want one certificate and a warning about the other",
			len(certs), warnings, err)
	}
}

// A damaged certificate or private key in PEM text causes an error that includes the line number.
func TestDamagedPEMIsReportedWithItsLine(t *testing.T) {
	good := string(corpusFile(t, "plain.pem"))
	for _, c := range []struct{ old, new, want string }{
		{"-----BEGIN PRIVATE KEY-----", "", "PRIVATE KEY in line 5 is damaged: it has no BEGIN line"},
		{"-----END PRIVATE KEY-----", "", "PRIVATE KEY in line 1 is damaged: it has no END line"},
		{"END PRIVATE KEY", "END CERTIFICATE", "its END line is that of another block"},
		{"KEY-----\nMI", "KEY-----\nM?", "PRIVATE KEY in line 1 is damaged: it is not base64"},
		{"KEY-----\nMI", "KEY-----\nAA", "it is damaged, or not a private key"},
		{"CERTIFICATE-----\nMI", "CERTIFICATE-----\nAA", "CERTIFICATE in line 6 is damaged: it is not a certificate"},
	} {
		text := strings.Replace(good, c.old, c.new, 1)
		_, _, err := Store{Certificates: text, PrivateKey: text}.Keys()
		wantError(t, err, c.want)
	}
}

// A certificate is commented out, and not trusted, if its BEGIN marker directly follows a "#". It
// is still trusted if other text comes in between, as in "# Our root -----BEGIN".
func TestCommentedOutCertificateIsNotTrusted(t *testing.T) {
	text := string(corpusFile(t, "trust.pem"))
	for prefix, want := range map[string]int{"#": 1, "# ": 1, "# Our root ": 2, "#\n": 2} {
		certs, warnings, err := Store{Certificates: prefix + text}.Trusted(x509.ExtKeyUsageServerAuth)
		if err != nil || len(certs) != want || len(warnings) != 2-want {
			t.Errorf("after %q: %d certificates, the warnings %q and the error %v; want %d certificates",
				prefix, len(certs), warnings, err, want)
		}
	}
}

// A key store that would take too much time or memory to read is refused.
func TestNoStoreTakesUnboundedTimeOrMemory(t *testing.T) {
	large := filepath.Join(t.TempDir(), "large")
	if err := errors.Join(os.WriteFile(large, nil, 0o600), os.Truncate(large, MaxBytes+1)); err != nil {
		t.Fatal(err)
	}
	_, _, err := Store{Path: large}.Keys()
	wantError(t, err, "is larger than")
	_, _, err = Store{Certificates: strings.Repeat(" ", MaxBytes+1)}.Keys()
	wantError(t, err, "is larger than")
	_, _, err = Store{Path: t.TempDir()}.Keys()
	wantError(t, err, "not a regular file")
	_, _, err = Store{Certificates: strings.Repeat("-END X-", pemfile.MaxBlocks)}.Keys()
	wantError(t, err, "too many blocks")

	nested := append(bytes.Repeat([]byte{tagSequence, 0x80}, maxDepth+2), make([]byte, 2*(maxDepth+2))...)
	many := appendElement(nil, tagSequence, bytes.Repeat([]byte{5, 0}, maxElements))
	for _, data := range [][]byte{nested, many} {
		if _, _, err := toDER(data); err == nil {
			t.Errorf("%d bytes of BER are beyond a limit, and are accepted", len(data))
		}
	}

	r := &reader{Store: Store{Password: "secret"}, iterationsLeft: 5}
	_, err = r.parse(corpusFile(t, "openssl-default.p12"))
	wantError(t, err, "together ask for too many iterations")

	_, err = Store{}.reader(true).deriveScrypt(marshal(t, struct {
		Salt                         []byte
		Cost, BlockSize, Parallelism int
	}{[]byte("salt"), 1 << 17, 8, 1}), "secret", 16)
	wantError(t, err, "too much memory")
}

func marshal(t *testing.T, value any) []byte {
	t.Helper()
	der, err := asn1.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

// A PKCS12 file that specifies a one-byte MAC key is refused, because such a key could be guessed.
func TestShortKeyOfMACIsRefused(t *testing.T) {
	kdf := pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 12}}
	kdf.Parameters.FullBytes = marshal(t, pbkdf2Parameters{Salt: []byte("salt"), Iterations: 1, KeyBytes: 1})
	mac := pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{1, 2, 840, 113549, 2, 9}}
	_, err := Store{}.reader(true).newPBMAC1(marshal(t, struct{ KDF, MAC pkix.AlgorithmIdentifier }{kdf, mac}), "secret")
	wantError(t, err, "a key of 1 bytes")
}

// Old Java versions wrap the PBES2 parameters in a second algorithm identifier. Keys in that form
// must be decrypted too.
func TestPBES2OfOldJavaIsDecrypted(t *testing.T) {
	first, _ := pem.Decode(corpusFile(t, "encrypted-aes256-sha256.pem"))
	var key encryptedKey
	if err := unmarshalBER(first.Bytes, &key); err != nil {
		t.Fatal(err)
	}
	key.Algorithm.Parameters.FullBytes = marshal(t, key.Algorithm)
	if _, err := (Store{KeyPassword: "secret"}).reader(true).privateKey(pemfile.Block{Data: marshal(t, key)}); err != nil {
		t.Error(err)
	}
}
