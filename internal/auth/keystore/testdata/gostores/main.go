// Command gostores writes the stores of the corpus that Go's libraries make, as cert-manager and Kubernetes operators do. make.sh runs
// it with the directory of the keys and certificates, and that of the corpus.
package main

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"

	keystore "github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func read(name string) []byte { return must(os.ReadFile(filepath.Join(os.Args[1], name))) }

func der(name string) []byte {
	block, _ := pem.Decode(read(name))
	return block.Bytes
}

func write(name string, data []byte) {
	check(os.WriteFile(filepath.Join(os.Args[2], name), data, 0o644))
}

func certificates(names ...string) (certs []*x509.Certificate) {
	for _, name := range names {
		certs = append(certs, must(x509.ParseCertificate(der(name+".crt"))))
	}
	return certs
}

func writeJKS(name, password string, root []byte) {
	store := keystore.New()
	key := keystore.PrivateKeyEntry{PrivateKey: der("broker.key"), CertificateChain: []keystore.Certificate{{Type: "X509", Content: der("broker.crt")}}}
	check(store.SetPrivateKeyEntry("certificate", key, []byte(password)))
	check(store.SetTrustedCertificateEntry("ca", keystore.TrustedCertificateEntry{Certificate: keystore.Certificate{Type: "X509", Content: root}}))
	var out bytes.Buffer
	check(store.Store(&out, []byte(password)))
	write(name, out.Bytes())
}

func main() {
	key := must(x509.ParsePKCS8PrivateKey(der("broker.key")))
	chain := certificates("broker", "issuing", "root")
	for name, encoder := range map[string]*pkcs12.Encoder{
		"rc2": pkcs12.LegacyRC2, "des": pkcs12.LegacyDES, "modern": pkcs12.Modern2023, "pbmac1": pkcs12.Modern2026,
	} {
		encoder = encoder.WithIterations(3)
		write("go-"+name+".p12", must(encoder.Encode(key, chain[0], chain[1:], "secret")))
		write("go-trust-"+name+".p12", must(encoder.EncodeTrustStore(certificates("root", "other"), "secret")))
	}
	write("go-passwordless.p12", must(pkcs12.Passwordless.Encode(key, chain[0], chain[1:], "")))
	write("go-trust-passwordless.p12", must(pkcs12.Passwordless.EncodeTrustStore(certificates("root"), "")))
	write("go-trust-empty-password.p12", must(pkcs12.Modern2023.EncodeTrustStore(certificates("root"), "")))
	write("go-trust-one-alias.p12", must(pkcs12.Modern2023.EncodeTrustStore(certificates("root", "renewed-root"), "secret")))
	write("go-many-iterations.p12", must(pkcs12.Modern2023.WithIterations(5_000_001).EncodeTrustStore(certificates("root"), "secret")))

	writeJKS("go.jks", "secret", der("root.crt"))
	writeJKS("go-umlaut.jks", "gehäim", der("root.crt"))
	writeJKS("go-with-pem.jks", "secret", read("root.crt"))

	options := &pkcs8.Opts{Cipher: pkcs8.AES128CBC, KDFOpts: pkcs8.PBKDF2Opts{SaltSize: 16, IterationCount: 3, HMACHash: crypto.SHA256}}
	encrypted := &pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: must(pkcs8.MarshalPrivateKey(key, []byte("secret"), options))}
	write("go-encrypted.pem", append(pem.EncodeToMemory(encrypted), read("broker.crt")...))
}
