package secure

import (
	"fmt"
	"path/filepath"
	"strings"

	"gregor/internal/auth/tls"
	"gregor/internal/base/properties"
	"gregor/internal/base/userfile"
	"gregor/internal/config"
)

// SSL contains TLS settings, keyed by their names in zoo.cfg, such as ssl.keyStore.location.
type SSL map[string]string

const sha1Key = "ssl.allow.sha1.signatures"

// names maps the setting names of package tls to the corresponding names in zoo.cfg.
var names = map[string]string{
	"ssl.keystore.location": "ssl.keyStore.location", "ssl.truststore.location": "ssl.trustStore.location",
	"ssl.cipher.suites": "ssl.ciphersuites", sha1Key: sha1Key,
	"ssl.crl.location": "ssl.crl.location", "ssl.ocsp.responder.url": "ssl.ocsp.responder.url",
	"ssl.revocation.scope": "ssl.revocation.scope", "ssl.revocation.soft.fail": "ssl.revocation.soft.fail",
}

// TLSSettings converts ZooKeeper's TLS settings to the Kafka-style settings that package tls reads.
// The second argument holds the JVM properties; see [config.AddJava].
func TLSSettings(ssl SSL, java map[string]string) (tls.Settings, error) {
	if err := ssl.check(); err != nil {
		return nil, err
	}
	return func(key string) (string, bool) {
		if config.IsJava(key) {
			value, ok := java[key]
			return value, ok && !ssl.overrides(key)
		}
		if key == "ssl.endpoint.identification.algorithm" {
			return "", ssl.is("ssl.hostnameVerification", "false")
		}
		text := ssl.kafkaValue(key)
		return text, text != ""
	}, nil
}

func (s SSL) is(key, value string) bool { return strings.EqualFold(s[key], value) }

// check returns an error for a malformed boolean or an unreadable password file, which would
// otherwise be treated as unset.
func (s SSL) check() error {
	for _, key := range []string{"ssl.crl", "ssl.ocsp", "ssl.hostnameVerification"} {
		if err := CheckBoolean(key, s[key]); err != nil {
			return err
		}
	}
	for _, store := range []string{"ssl.keyStore", "ssl.trustStore"} {
		if _, err := s.password(store); err != nil {
			return err
		}
	}
	return nil
}

// CheckBoolean returns an error unless value is empty, true or false. ZooKeeper reads a value such
// as "yes" as false, which silently disables a security setting.
func CheckBoolean(key, value string) error {
	if value == "" || strings.EqualFold(value, "true") || strings.EqualFold(value, "false") {
		return nil
	}
	return fmt.Errorf("%s=%s: must be true or false", key, value)
}

// overrides reports whether ZooKeeper's settings disable the revocation checks that the JVM
// property javaKey would enable.
func (s SSL) overrides(javaKey string) bool {
	return javaKey == "com.sun.net.ssl.checkRevocation" && s.is("ssl.crl", "false") && !s.is("ssl.ocsp", "true")
}

func (s SSL) kafkaValue(key string) string {
	switch key {
	case "ssl.keystore.type":
		return s.storeType("ssl.keyStore")
	case "ssl.truststore.type":
		return s.storeType("ssl.trustStore")
	case "ssl.keystore.password", "ssl.key.password": // ZooKeeper has one password for the store and its key
		// Ignore an unreadable password file. Opening the key store will then fail.
		password, _ := s.password("ssl.keyStore")
		return password
	case "ssl.truststore.password":
		password, _ := s.password("ssl.trustStore")
		return password
	case "ssl.enabled.protocols":
		if one := s["ssl.protocol"]; s["ssl.enabledProtocols"] == "" && one != "TLS" {
			return one
		}
		return s["ssl.enabledProtocols"]
	case "ssl.client.auth":
		return map[string]string{"": "required", "need": "required",
			"want": "requested", "none": "none"}[strings.ToLower(s["ssl.clientAuth"])]
	case "ssl.revocation.fetch":
		return s.revocationSources()
	case "ssl.allow.dn.changes", "ssl.allow.san.changes":
		return "true"
	}
	return s[names[key]]
}

// revocationSources returns the methods for checking whether a certificate is revoked. As in
// ZooKeeper, ssl.ocsp=true also enables CRLs as a fallback.
func (s SSL) revocationSources() string {
	switch {
	case s.is("ssl.ocsp", "true"):
		return "ocsp,crl"
	case s.is("ssl.crl", "true"):
		return "crl"
	}
	return ""
}

// storeType returns the format of a key store or trust store. If it is not configured, the file
// extension determines it.
func (s SSL) storeType(store string) string {
	if kind := s[store+".type"]; kind != "" {
		return kind
	}
	if strings.EqualFold(filepath.Ext(s[store+".location"]), ".pem") {
		return "PEM"
	}
	return "JKS"
}

const maxPasswordBytes = 64 << 10

// password returns the password of a key store or trust store, from the file in passwordPath or
// else from the password setting. Unlike Kafka, ZooKeeper ignores a password if the store has no
// location.
func (s SSL) password(store string) (string, error) {
	path := s[store+".passwordPath"]
	if s[store+".location"] == "" {
		return "", nil
	}
	if path == "" {
		return s[store+".password"], nil
	}
	data, err := userfile.Read(path, maxPasswordBytes)
	text := ""
	if err == nil {
		text, err = properties.Decode(data)
	}
	if err != nil {
		return "", fmt.Errorf("%s.passwordPath: %w", store, err)
	}
	return strings.TrimRight(text, "\r\n"), nil
}

// Explain returns the text of an error from package tls, with Kafka's setting names replaced by
// ZooKeeper's.
func Explain(err error) string {
	return strings.NewReplacer(
		"ssl.keystore", "ssl.keyStore", "ssl.truststore", "ssl.trustStore", "ssl.key.password", "ssl.keyStore.password",
		"ssl.cipher.suites", "ssl.ciphersuites", "ssl.enabled.protocols", "ssl.enabledProtocols",
	).Replace(err.Error())
}
