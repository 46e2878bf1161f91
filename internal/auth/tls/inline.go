package tls

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"maps"
	"strings"
)

// StoreKeys lists the settings that open the file of a store, by the setting that names the file.
var StoreKeys = map[string][]string{
	"ssl.truststore.location": {"ssl.truststore.location", "ssl.truststore.type", "ssl.truststore.password"},
	"ssl.keystore.location":   {"ssl.keystore.location", "ssl.keystore.type", "ssl.keystore.password", "ssl.key.password"},
}

// InlineStores replaces the files of a client's stores in props by PEM text, so that the settings
// work on another machine. That includes Java's stores, if the client would use them; isHTTPS says
// that it is one of [NewHTTPSClient]. The private key in the result is not encrypted.
func InlineStores(props map[string]string, isHTTPS bool) (warnings []string, err error) {
	s := Properties(props)
	trust, keys := s.trustStore(), s.keyStore()
	if !trust.isSet() {
		if err := s.checkNoTrustStore(x509.ExtKeyUsageServerAuth); err != nil {
			return nil, err
		}
		if err := s.checkJavaStoreType(javaTrustStore); err != nil {
			return nil, err
		}
		trust = s.javaStore(javaTrustStore)
		if s.text(javaTrustStore.path) == "NONE" {
			return nil, trust.wrapError(errTrustsNobody)
		}
	}
	if !keys.isSet() && isHTTPS {
		if err := s.checkJavaStoreType(javaKeyStore); err != nil {
			return nil, err
		}
		keys = s.javaStore(javaKeyStore)
	}
	if err := trust.inlineTrust(props); err != nil {
		return nil, err
	}
	if err := keys.inlineKey(props); err != nil {
		return nil, err
	}
	return append(trust.warnings, keys.warnings...), nil
}

var errTrustsNobody = errors.New("NONE trusts no certificate; set ssl.truststore.location")

func (s *store) inlineTrust(props map[string]string) error {
	if s.path == "" {
		return nil
	}
	certs, err := s.trusted(x509.ExtKeyUsageServerAuth)
	if err != nil {
		return err
	}
	if len(certs) == 0 {
		return s.wrapError(errors.New("none of its certificates is trusted for servers"))
	}
	var blocks [][]byte
	for _, c := range certs {
		blocks = append(blocks, c.Raw)
	}
	replaceFile(props, "ssl.truststore", map[string]string{"ssl.truststore.certificates": pemText("CERTIFICATE", blocks...)})
	return nil
}

func (s *store) inlineKey(props map[string]string) error {
	if s.path == "" {
		return nil
	}
	pairs, err := s.keyPairs()
	if err != nil {
		return err
	}
	pair := bestKey(pairs, isFor(x509.ExtKeyUsageClientAuth), isValidNow)
	if len(pairs) > 1 {
		s.warn("it has several keys, and only that of " + DN(pair.Leaf.RawSubject) + " is used")
	}
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		return s.wrapError(err)
	}
	replaceFile(props, "ssl.keystore", map[string]string{
		"ssl.keystore.key":               pemText("PRIVATE KEY", key),
		"ssl.keystore.certificate.chain": pemText("CERTIFICATE", pair.Certificate...),
	})
	return nil
}

func replaceFile(props map[string]string, setting string, inline map[string]string) {
	for _, key := range StoreKeys[setting+".location"] {
		delete(props, key)
	}
	maps.Copy(props, inline)
	props[setting+".type"] = "PEM"
}

func pemText(label string, blocks ...[]byte) string {
	var text []byte
	for _, der := range blocks {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der})...)
	}
	return strings.TrimSpace(string(text))
}
