package tls

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	keystore "github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"
)

// ErrPassword is a store or a private key that the given password does not open.
var ErrPassword = errors.New("wrong password")

// store is a key store or a trust store, as its settings name it.
type store struct {
	setting     string // "ssl.keystore" or "ssl.truststore"
	kind        string // JKS, PKCS12 or PEM, in any case
	path        string
	password    string
	keyPassword string // of the private key, "" if it is the store's
	certs, key  string // in PEM form, instead of a file

	warnings []string // what keyPairs and trusted have left out, and why
}

func (s *store) given() bool { return s.path != "" || s.certs != "" || s.key != "" }

// source names where the store comes from, for errors.
func (s *store) source() string {
	if s.path == "" {
		return s.setting + " (given in the properties)"
	}
	return s.setting + ".location=" + s.path
}

func (s *store) wrong(err error) error { return fmt.Errorf("%s: %w", s.source(), err) }

// file reads the store's file and tells its form by its content: Java's own default type JKS opens PKCS12 files too.
func (s *store) file() (data []byte, form string, err error) {
	if data, err = os.ReadFile(s.path); err != nil {
		return nil, "", s.wrong(err)
	}
	switch {
	case len(data) == 0:
		return nil, "", s.wrong(errors.New("the file is empty"))
	case bytes.HasPrefix(data, []byte{0xfe, 0xed, 0xfe, 0xed}):
		form = "JKS"
	case bytes.HasPrefix(data, []byte{0xce, 0xce, 0xce, 0xce}):
		return nil, "", s.wrong(errors.New("it is a JCEKS store; convert it: keytool -importkeystore -srcstoretype JCEKS -deststoretype PKCS12"))
	case data[0] == 0x30:
		form = "PKCS12"
	case bytes.Contains(data, []byte("-----BEGIN ")):
		form = "PEM"
	default:
		return nil, "", s.wrong(errors.New("it is neither a JKS, a PKCS12 nor a PEM file"))
	}
	if isPEM := strings.EqualFold(s.kind, "PEM"); isPEM != (form == "PEM") {
		return nil, "", s.wrong(fmt.Errorf("it is a %s file, but %s.type is %s; set that to %s", form, s.setting, s.kind, form))
	}
	return data, form, nil
}

// keyPairs is the private keys of the store, each with its chain and its Leaf: at least one, in the order of their aliases.
func (s *store) keyPairs() ([]tls.Certificate, error) {
	pair, err := s.keyPair()
	if err != nil {
		return nil, err
	}
	return []tls.Certificate{pair}, nil
}

// keyPair is the first private key of the store with its certificates.
func (s *store) keyPair() (pair tls.Certificate, err error) {
	if s.path == "" {
		return s.pemPair(s.certs, s.key)
	}
	data, form, err := s.file()
	if err != nil {
		return pair, err
	}
	switch form {
	case "PEM":
		return s.pemPair(string(data), string(data))
	case "JKS":
		return s.jksPair(data)
	}
	key, leaf, chain, err := pkcs12.DecodeChain(data, s.password)
	if err != nil {
		return pair, s.wrong(pkcs12Error(err))
	}
	pair.PrivateKey, pair.Certificate = key, [][]byte{leaf.Raw}
	for _, c := range chain {
		pair.Certificate = append(pair.Certificate, c.Raw)
	}
	return pair, s.complete(&pair)
}

// complete checks that the key is the certificate's, and puts the chain in order: a store may hold it in any.
func (s *store) complete(pair *tls.Certificate) error {
	ordered, err := orderChain(pair.Certificate)
	if err != nil {
		return s.wrong(err)
	}
	pair.Certificate = ordered
	if pair.Leaf, err = x509.ParseCertificate(ordered[0]); err != nil {
		return s.wrong(err)
	}
	if !sameKey(pair.Leaf, pair.PrivateKey) {
		return s.wrong(errors.New("the private key does not belong to the certificate"))
	}
	return nil
}

func pkcs12Error(err error) error {
	if errors.Is(err, pkcs12.ErrIncorrectPassword) || errors.Is(err, pkcs12.ErrDecryption) {
		return ErrPassword
	}
	return err
}

func (s *store) jks(data []byte) (keystore.KeyStore, error) {
	ks := keystore.New(keystore.WithOrderedAliases())
	if err := ks.Load(bytes.NewReader(data), []byte(s.password)); err != nil {
		if !strings.Contains(err.Error(), "invalid digest") {
			return ks, s.wrong(err)
		}
		if s.password != "" { // without one Java reads the store and does not check it
			return ks, s.wrong(ErrPassword)
		}
	}
	return ks, nil
}

func (s *store) jksPair(data []byte) (pair tls.Certificate, err error) {
	ks, err := s.jks(data)
	if err != nil {
		return pair, err
	}
	password := s.keyPassword
	if password == "" {
		password = s.password
	}
	for _, alias := range ks.Aliases() {
		if !ks.IsPrivateKeyEntry(alias) {
			continue
		}
		entry, err := ks.GetPrivateKeyEntry(alias, []byte(password))
		if err != nil {
			return pair, s.wrong(fmt.Errorf("private key %s: %w; see ssl.key.password", alias, ErrPassword))
		}
		if pair.PrivateKey, err = x509.ParsePKCS8PrivateKey(entry.PrivateKey); err != nil {
			return pair, s.wrong(fmt.Errorf("private key %s: %w", alias, err))
		}
		for _, c := range entry.CertificateChain {
			pair.Certificate = append(pair.Certificate, c.Content)
		}
		return pair, s.complete(&pair)
	}
	return pair, s.wrong(errors.New("it holds no private key"))
}

// pemPair reads certificates and a private key in PEM form, which may be one text.
func (s *store) pemPair(certs, key string) (pair tls.Certificate, err error) {
	for _, b := range blocks(certs) {
		if b.Type == "CERTIFICATE" {
			pair.Certificate = append(pair.Certificate, b.Bytes)
		}
	}
	if len(pair.Certificate) == 0 {
		return pair, s.wrong(errors.New("it holds no certificate"))
	}
	for _, b := range blocks(key) {
		if !strings.HasSuffix(b.Type, "PRIVATE KEY") {
			continue
		}
		if pair.PrivateKey, err = parseKey(b, s.keyPassword); err != nil {
			return pair, s.wrong(err)
		}
		return pair, s.complete(&pair)
	}
	return pair, s.wrong(errors.New("it holds no private key"))
}

// parseKey reads a private key in PKCS8 form, as Kafka does, or in the older forms that openssl writes.
func parseKey(b *pem.Block, password string) (any, error) {
	switch b.Type {
	case "PRIVATE KEY":
		return x509.ParsePKCS8PrivateKey(b.Bytes)
	case "ENCRYPTED PRIVATE KEY":
		if password == "" {
			return nil, errors.New("the private key is encrypted; set ssl.key.password")
		}
		key, err := pkcs8.ParsePKCS8PrivateKey(b.Bytes, []byte(password))
		if err != nil {
			return nil, fmt.Errorf("private key: %w; see ssl.key.password", ErrPassword)
		}
		return key, nil
	case "RSA PRIVATE KEY":
		if b.Headers["DEK-Info"] != "" {
			return nil, errors.New("the private key is encrypted in an old form; convert it: openssl pkcs8 -topk8 -in key.pem -out new.pem")
		}
		return x509.ParsePKCS1PrivateKey(b.Bytes)
	case "EC PRIVATE KEY":
		return x509.ParseECPrivateKey(b.Bytes)
	}
	return nil, fmt.Errorf("a private key of type %q is not supported; convert it: openssl pkcs8 -topk8 -in key.pem -out new.pem", b.Type)
}

func blocks(text string) (all []*pem.Block) {
	rest := []byte(text)
	for {
		var b *pem.Block
		if b, rest = pem.Decode(rest); b == nil {
			return all
		}
		all = append(all, b)
	}
}

// trusted is the certificates of a trust store: its certificates, and the first of each private key, as in Java.
func (s *store) trusted() (certs []*x509.Certificate, err error) {
	if s.path == "" {
		return s.pemCerts(s.certs)
	}
	data, form, err := s.file()
	if err != nil {
		return nil, err
	}
	switch form {
	case "PEM":
		return s.pemCerts(string(data))
	case "JKS":
		return s.jksCerts(data)
	}
	if certs, err = pkcs12.DecodeTrustStore(data, s.password); err != nil {
		// One that holds a private key, or that openssl has made.
		_, leaf, chain, keyErr := pkcs12.DecodeChain(data, s.password)
		if keyErr != nil {
			return nil, s.wrong(pkcs12Error(err))
		}
		certs = append([]*x509.Certificate{leaf}, chain...)
	}
	return s.some(certs)
}

func (s *store) some(certs []*x509.Certificate) ([]*x509.Certificate, error) {
	if len(certs) == 0 {
		return nil, s.wrong(errors.New("it holds no certificate"))
	}
	return certs, nil
}

func (s *store) pemCerts(text string) (certs []*x509.Certificate, err error) {
	for _, b := range blocks(text) {
		if b.Type != "CERTIFICATE" && b.Type != "TRUSTED CERTIFICATE" && b.Type != "X509 CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(b.Bytes)
		if err != nil {
			return nil, s.wrong(err)
		}
		certs = append(certs, c)
	}
	return s.some(certs)
}

func (s *store) jksCerts(data []byte) (certs []*x509.Certificate, err error) {
	ks, err := s.jks(data)
	if err != nil {
		return nil, err
	}
	for _, alias := range ks.Aliases() {
		var raw []byte
		if ks.IsTrustedCertificateEntry(alias) {
			entry, err := ks.GetTrustedCertificateEntry(alias)
			if err != nil {
				return nil, s.wrong(err)
			}
			raw = entry.Certificate.Content
		} else if chain, err := ks.GetPrivateKeyEntryCertificateChain(alias); err == nil && len(chain) > 0 {
			raw = chain[0].Content
		}
		c, err := x509.ParseCertificate(raw)
		if err != nil {
			return nil, s.wrong(fmt.Errorf("certificate %s: %w", alias, err))
		}
		certs = append(certs, c)
	}
	return s.some(certs)
}

// stamp changes when the store's file does.
type stamp struct {
	size     int64
	modified time.Time
}

func (s *store) stamp() (st stamp) {
	if s.path == "" {
		return st
	}
	if info, err := os.Stat(s.path); err == nil {
		st = stamp{info.Size(), info.ModTime()}
	}
	return st
}
