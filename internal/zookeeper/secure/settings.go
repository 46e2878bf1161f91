package secure

import (
	"fmt"
	"path/filepath"
	"strings"

	"gregor/internal/auth/tls"
	"gregor/internal/base/properties"
	"gregor/internal/config"
)

// SSL has TLS settings by the names that they have in zoo.cfg, such as ssl.keyStore.location.
type SSL map[string]string

const sha1Key = "ssl.allow.sha1.signatures"

// names are ZooKeeper's names of the settings that package tls knows by Kafka's, or by our own.
var names = map[string]string{
	"ssl.keystore.location": "ssl.keyStore.location", "ssl.truststore.location": "ssl.trustStore.location",
	"ssl.cipher.suites": "ssl.ciphersuites", sha1Key: sha1Key,
	"ssl.crl.location": "ssl.crl.location", "ssl.ocsp.responder.url": "ssl.ocsp.responder.url",
	"ssl.revocation.scope": "ssl.revocation.scope", "ssl.revocation.soft.fail": "ssl.revocation.soft.fail",
}

// TLSSettings gives package tls its settings. java has the properties of Java, as [config.AddJava] adds them.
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

// check refuses what would silently count as not set.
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

// CheckBoolean refuses a value such as yes, which ZooKeeper reads as false although it asks for protection.
func CheckBoolean(key, value string) error {
	if value == "" || strings.EqualFold(value, "true") || strings.EqualFold(value, "false") {
		return nil
	}
	return fmt.Errorf("%s=%s: must be true or false", key, value)
}

// overrides reports whether a setting of ZooKeeper turns off what a property of Java turns on for the whole process.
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
		password, _ := s.password("ssl.keyStore") // if the file has vanished since check, the store cannot be opened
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
		return map[string]string{"": "required", "need": "required", "want": "requested", "none": "none"}[strings.ToLower(s["ssl.clientAuth"])]
	case "ssl.revocation.fetch":
		return s.revocationSources()
	case "ssl.allow.dn.changes", "ssl.allow.san.changes":
		return "true"
	}
	return s[names[key]]
}

// revocationSources says whom to ask about a certificate. With ssl.ocsp, ZooKeeper falls back to revocation lists.
func (s SSL) revocationSources() string {
	switch {
	case s.is("ssl.ocsp", "true"):
		return "ocsp,crl"
	case s.is("ssl.crl", "true"):
		return "crl"
	}
	return ""
}

// storeType is the form of a store. Without a setting the name of the file says it.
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

// password is the password of a store, or the content of the file that has it. Unlike Kafka, ZooKeeper ignores a password
// without a store.
func (s SSL) password(store string) (string, error) {
	path := s[store+".passwordPath"]
	if s[store+".location"] == "" {
		return "", nil
	}
	if path == "" {
		return s[store+".password"], nil
	}
	data, err := properties.ReadFile(path, maxPasswordBytes)
	text := ""
	if err == nil {
		text, err = properties.Decode(data)
	}
	if err != nil {
		return "", fmt.Errorf("%s.passwordPath: %w", store, err)
	}
	return strings.TrimRight(text, "\r\n"), nil
}

// Explain writes ZooKeeper's names of settings into an error of package tls.
func Explain(err error) string {
	return strings.NewReplacer(
		"ssl.keystore", "ssl.keyStore", "ssl.truststore", "ssl.trustStore", "ssl.key.password", "ssl.keyStore.password",
		"ssl.cipher.suites", "ssl.ciphersuites", "ssl.enabled.protocols", "ssl.enabledProtocols",
	).Replace(err.Error())
}
