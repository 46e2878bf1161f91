package tls

import (
	"cmp"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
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

// keys lists the Kafka settings whose change triggers a reload. Java's properties are omitted,
// because they cannot change at run time.
var keys = [...]string{
	"ssl.allow.dn.changes", "ssl.allow.san.changes", allowSHA1, "ssl.cipher.suites", "ssl.client.auth", "ssl.enabled.protocols",
	"ssl.endpoint.identification.algorithm", "ssl.key.password", "ssl.keystore.certificate.chain",
	"ssl.keystore.key", "ssl.keystore.location",
	"ssl.keystore.password", "ssl.keystore.type", "ssl.principal.mapping.rules", "ssl.protocol", "ssl.truststore.certificates",
	"ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type",
}

// state is a snapshot of the settings and the store files, used to detect changes.
type state struct {
	values     [len(keys)]string
	stamps     []vfs.Stamp
	revocation string
}

func (st *state) equal(other *state) bool {
	return st.values == other.values && st.revocation == other.revocation && slices.EqualFunc(st.stamps, other.stamps, vfs.Stamp.Equal)
}

func (s Settings) state() (st state) {
	for i, key := range keys {
		if value, ok := s(key); ok {
			st.values[i] = "=" + value
		}
	}
	st.stamps = []vfs.Stamp{
		s.keyStore().stamp(), s.trustStore().stamp(), s.javaStore(javaKeyStore).stamp(), s.javaStore(javaTrustStore).stamp(),
	}
	st.revocation = s.revocationState()
	return st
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
