package tls

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
)

// Settings gives the value of one of Kafka's ssl.* settings, and whether somebody has set it.
type Settings func(key string) (value string, ok bool)

// Properties are settings from a properties file.
func Properties(props map[string]string) Settings {
	return func(key string) (string, bool) {
		value, ok := props[key]
		return value, ok
	}
}

// keys are the settings that this package reads.
var keys = [...]string{
	"ssl.allow.dn.changes", "ssl.allow.san.changes", "ssl.cipher.suites", "ssl.client.auth", "ssl.enabled.protocols",
	"ssl.endpoint.identification.algorithm", "ssl.key.password", "ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.keystore.location",
	"ssl.keystore.password", "ssl.keystore.type", "ssl.principal.mapping.rules", "ssl.protocol", "ssl.truststore.certificates",
	"ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type",
}

// state is the settings and the files of the stores at one time. It changes when any of them does.
type state struct {
	values     [len(keys)]string
	stamps     [2]stamp
	revocation string
}

func (s Settings) state() (st state) {
	for i, key := range keys {
		if value, ok := s(key); ok {
			st.values[i] = "=" + value
		}
	}
	st.stamps = [2]stamp{s.keyStore().stamp(), s.trustStore().stamp()}
	st.revocation = s.revocationState()
	return st
}

func (s Settings) text(key string) string {
	value, _ := s(key)
	return strings.TrimSpace(value)
}

// secret is a value whose blanks belong to it.
func (s Settings) secret(key string) string {
	value, _ := s(key)
	return value
}

func (s Settings) list(key string) (list []string) {
	for item := range strings.SplitSeq(s.text(key), ",") {
		if item = strings.TrimSpace(item); item != "" {
			list = append(list, item)
		}
	}
	return list
}

func (s Settings) kind(key string) string {
	if kind := s.text(key); kind != "" {
		return kind
	}
	return "JKS"
}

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

// roots is the certificates of the trust store; nil, if there is none, for those of the system.
func (s Settings) roots(usage x509.ExtKeyUsage, w *warnings) (*x509.CertPool, []*x509.Certificate, error) {
	store := s.trustStore()
	if !store.given() {
		return nil, nil, s.checkNoTrustStore(usage)
	}
	certs, err := store.trusted(usage)
	if err != nil {
		return nil, nil, err
	}
	w.addAll(store.warnings)
	pool := x509.NewCertPool()
	for _, c := range certs {
		pool.AddCert(c)
	}
	return pool, certs, nil
}

// base has what servers and clients have in common: protocols and cipher suites.
func (s Settings) base() (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12, MaxVersion: tls.VersionTLS13}
	if p := s.text("ssl.protocol"); p != "" && p != "TLS" && versions[p] == 0 {
		return nil, fmt.Errorf("ssl.protocol=%s is not supported; use TLSv1.3", p)
	}
	if err := setVersions(c, s.list("ssl.enabled.protocols")); err != nil {
		return nil, err
	}
	return c, setSuites(c, s.list("ssl.cipher.suites"))
}

var versions = map[string]uint16{"TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13}

func setVersions(c *tls.Config, enabled []string) error {
	if len(enabled) == 0 {
		return nil
	}
	c.MinVersion, c.MaxVersion = tls.VersionTLS13, tls.VersionTLS12
	for _, name := range enabled {
		v := versions[name]
		if v == 0 {
			return fmt.Errorf("ssl.enabled.protocols: %s is not supported, because it is not secure; use TLSv1.2 and TLSv1.3", name)
		}
		c.MinVersion, c.MaxVersion = min(c.MinVersion, v), max(c.MaxVersion, v)
	}
	return nil
}

// setSuites chooses cipher suites. Java's names are those of the standard, as Go's are. The suites of TLS 1.3 cannot be chosen one by one:
// a list without any turns that version off, and a list of nothing else turns TLS 1.2 off.
func setSuites(c *tls.Config, names []string) error {
	if len(names) == 0 {
		return nil
	}
	known := append(tls.CipherSuites(), tls.InsecureCipherSuites()...)
	has13 := false
	for _, name := range names {
		i := slices.IndexFunc(known, func(s *tls.CipherSuite) bool { return s.Name == name })
		switch {
		case i < 0:
			return fmt.Errorf("ssl.cipher.suites: %s is not known; leave the setting out to use all secure ones", name)
		case slices.Contains(known[i].SupportedVersions, tls.VersionTLS13):
			has13 = true
		default:
			c.CipherSuites = append(c.CipherSuites, known[i].ID)
		}
	}
	if !has13 {
		c.MaxVersion = tls.VersionTLS12
	}
	if len(c.CipherSuites) == 0 {
		c.MinVersion = tls.VersionTLS13
	}
	if c.MinVersion > c.MaxVersion {
		return fmt.Errorf("ssl.cipher.suites=%s has no suite of the protocols in ssl.enabled.protocols", strings.Join(names, ","))
	}
	return nil
}
