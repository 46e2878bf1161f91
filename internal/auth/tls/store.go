package tls

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/auth/keystore"
	"gregor/internal/base/vfs"
)

// store holds the settings of a key store or a trust store.
type store struct {
	setting     string // "ssl.keystore" or "ssl.truststore", or one of Java's: "javax.net.ssl.keyStore"
	kind        string // JKS, JCEKS, PKCS12 or PEM (case-insensitive); "" accepts any format
	path        string
	password    string
	keyPassword string // password of the private key; "" means the store's password
	certs, key  string // inline PEM text, as an alternative to path

	warnings []string // warnings collected while loading the store
}

func (s *store) isSet() bool { return s.path != "" || s.certs != "" || s.key != "" }

func (s *store) isJavas() bool { return strings.HasPrefix(s.setting, "javax.") }

// source names where the store comes from, for errors.
func (s *store) source() string {
	switch {
	case s.isJavas():
		return s.setting + "=" + s.path
	case s.path == "":
		return s.setting + " (given in the properties)"
	}
	return s.setting + ".location=" + s.path
}

func (s *store) wrapError(err error) error { return fmt.Errorf("%s: %w", s.source(), err) }

func (s *store) warn(warnings ...string) {
	for _, warning := range warnings {
		s.warnings = append(s.warnings, s.source()+": "+warning)
	}
}

func (s *store) content() keystore.Store {
	names := keystore.Names{Type: s.setting + ".type", Password: s.setting + ".password", KeyPassword: "ssl.key.password"}
	if s.isJavas() {
		names = keystore.Names{Type: s.setting + "Type", Password: s.setting + "Password", KeyPassword: s.setting + "Password"}
	}
	return keystore.Store{
		Type: s.kind, Path: s.path, Password: s.password, KeyPassword: s.keyPassword,
		Certificates: s.certs, PrivateKey: s.key, Names: names,
	}
}

// keyPairs loads the store's private keys, sorted by alias, each with its chain and Leaf. On
// success there is at least one.
func (s *store) keyPairs() ([]tls.Certificate, error) {
	pairs, warnings, err := s.content().Keys()
	if err != nil {
		return nil, s.wrapError(err)
	}
	if s.path != "" && (s.key != "" || s.certs != "") {
		s.warn("ssl.keystore.key and ssl.keystore.certificate.chain are not used, because there is a file; remove one of the two")
	}
	s.warn(warnings...)
	return pairs, nil
}

// trusted loads the certificates that the store trusts for peers with the given usage.
func (s *store) trusted(usage x509.ExtKeyUsage) ([]*x509.Certificate, error) {
	if s.path != "" && s.certs != "" {
		return nil, s.wrapError(
			errors.New("ssl.truststore.certificates is set too, so it is not clear whom to trust; remove one of the two"))
	}
	certs, warnings, err := s.content().Trusted(usage)
	if err != nil {
		return nil, s.wrapError(err)
	}
	s.warn(warnings...)
	return certs, nil
}

// verifiesPeers is false for a server that requests no client certificates.
func (s Settings) verifiesPeers(usage x509.ExtKeyUsage) bool {
	auth := strings.ToLower(s.text("ssl.client.auth"))
	return usage != x509.ExtKeyUsageClientAuth || auth != "" && auth != "none"
}

// checkNoTrustStore is called if no trust store is configured, which means trusting Java's store or
// all of the system's CAs. Like Kafka, it returns an error if this looks like a mistake, for
// example because ssl.truststore.location is set but empty. A server that requests no client
// certificates is exempt.
//
// Unlike Kafka, a server never trusts the system's CAs for its clients. Everybody can get a
// certificate from one of them, and a client's certificate is not checked against a host name.
func (s Settings) checkNoTrustStore(usage x509.ExtKeyUsage) error {
	if !s.verifiesPeers(usage) {
		return nil
	}
	if usage == x509.ExtKeyUsageClientAuth && s.text(javaTrustStore.path) == "" {
		return errors.New("ssl.truststore.location is empty or not set, so ssl.client.auth would admit the certificates of every " +
			"public authority; set it to the file with the authorities of your clients")
	}
	for _, key := range []string{"ssl.truststore.location", "ssl.truststore.certificates"} {
		if _, set := s(key); set {
			return fmt.Errorf("%s is empty; give the authorities to trust, or remove the setting to trust those of the system", key)
		}
	}
	if s.text("ssl.truststore.password") != "" {
		return errors.New(
			"ssl.truststore.password is set, but ssl.truststore.location is not; set that, or remove the password to trust the authorities of the system")
	}
	return nil
}

func (s *store) stamp() (st vfs.Stamp) {
	if s.path != "" {
		st, _ = vfs.StampOf(s.path) // loading the store reports the error
	}
	return st
}
