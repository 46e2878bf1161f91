package tls

import (
	"cmp"
	"strings"
)

// Settings looks up one of Kafka's ssl.* settings or a Java property, and reports whether it is
// explicitly set.
type Settings func(key string) (value string, ok bool)

// Properties returns Settings that are backed by a map.
func Properties(props map[string]string) Settings {
	return func(key string) (string, bool) {
		value, ok := props[key]
		return value, ok
	}
}

func (s Settings) text(key string) string {
	value, _ := s(key)
	return strings.TrimSpace(value)
}

// secret is like text, but does not trim white space.
func (s Settings) secret(key string) string {
	value, _ := s(key)
	return value
}

func (s Settings) kind(key string) string { return cmp.Or(s.text(key), "JKS") }

func (s Settings) keyStore() *store {
	return &store{
		setting: "ssl.keystore", kind: s.kind("ssl.keystore.type"), path: s.text("ssl.keystore.location"),
		password: s.secret("ssl.keystore.password"), keyPassword: s.secret("ssl.key.password"),
		certs: s.secret("ssl.keystore.certificate.chain"), key: s.secret("ssl.keystore.key"),
	}
}

func (s Settings) trustStore() *store {
	return &store{
		setting: "ssl.truststore", kind: s.kind("ssl.truststore.type"), path: s.text("ssl.truststore.location"),
		password: s.secret("ssl.truststore.password"), certs: s.secret("ssl.truststore.certificates"),
	}
}
