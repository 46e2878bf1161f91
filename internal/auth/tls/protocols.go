package tls

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/auth/tls/disabled"
)

var (
	errUnknown  = errors.New("is not known")
	errInsecure = errors.New("is not supported, because it is not secure")
)

// oldProtocols lists, in lower case, the obsolete protocols that Java knows and this package does
// not support.
var oldProtocols = []string{"sslv2hello", "sslv2", "sslv3", "tlsv1", "tlsv1.1"}

func (p *policy) readVersions(s Settings, w *warnings) error {
	key, names := s.firstList("ssl.enabled.protocols", p.role.properties().protocols, w)
	if key == "" {
		// Discard warnings about the default list, because the operator did not ask for its
		// entries.
		key, names, w = "TLS", []string{"TLSv1.2", "TLSv1.3"}, &warnings{}
	}
	versions, err := usable(key, names, "allow TLSv1.2 or TLSv1.3", w, func(name string) (uint16, error) {
		use := disabled.Use{Names: []string{name}}
		switch lower := strings.ToLower(name); {
		case lower == "tlsv1.2":
			return tls.VersionTLS12, p.allowed(use)
		case lower == "tlsv1.3":
			return tls.VersionTLS13, p.allowed(use)
		case slices.Contains(oldProtocols, lower):
			return 0, errInsecure
		}
		return 0, errUnknown
	})
	if err != nil {
		return err
	}
	p.config.MinVersion, p.config.MaxVersion = slices.Min(versions), slices.Max(versions)
	return nil
}

// readContextProtocol reads ssl.protocol. As in Java, it caps the version that a client offers, and
// has no effect on a server.
func (p *policy) readContextProtocol(s Settings, w *warnings) error {
	name := s.text("ssl.protocol")
	switch lower := strings.ToLower(name); {
	case lower == "", lower == "tls", lower == "ssl", lower == "tlsv1.3":
		return nil
	case slices.Contains(oldProtocols, lower):
		w.add("ssl.protocol=%s counts as TLSv1.2, because older protocols are not secure; remove the setting", name)
	case lower != "tlsv1.2":
		return fmt.Errorf("ssl.protocol=%s is not supported; use TLSv1.3", name)
	}
	if p.role != asServer {
		p.config.MaxVersion = p.config.MinVersion // TLS 1.2, unless other settings allow only TLS 1.3
	}
	return nil
}

// readSuites determines the allowed cipher suites. If the list contains no suite for a TLS version,
// that version is disabled.
func (p *policy) readSuites(s Settings, w *warnings) error {
	key, names := s.firstList("ssl.cipher.suites", p.role.properties().suites, w)
	if key == "" && len(p.disabled) == 0 {
		return nil
	}
	if key == "" {
		key, w = "the default of ssl.cipher.suites", &warnings{}
		for _, suite := range tls.CipherSuites() {
			names = append(names, suite.Name)
		}
	}
	// Ignore this pseudo-suite. It only signals secure renegotiation, and renegotiation is always
	// refused.
	names = slices.DeleteFunc(names, func(name string) bool { return name == "TLS_EMPTY_RENEGOTIATION_INFO_SCSV" })
	suites, err := usable(key, names, "allow a suite such as TLS_AES_256_GCM_SHA384", w, p.suite)
	if err != nil {
		return err
	}
	c := p.config
	for _, id := range suites {
		if !slices.Contains(allSuites13, id) {
			c.CipherSuites = append(c.CipherSuites, id)
		} else if !slices.Contains(p.suites13, id) {
			p.suites13 = append(p.suites13, id)
		}
	}
	if len(p.suites13) == 0 {
		c.MaxVersion = tls.VersionTLS12
	}
	if len(c.CipherSuites) == 0 {
		c.MinVersion = tls.VersionTLS13
	}
	if c.MinVersion > c.MaxVersion {
		return fmt.Errorf("%s (%s) has no suite of the protocols that are enabled; see ssl.enabled.protocols",
			key, strings.Join(names, ","))
	}
	if len(p.suites13) == len(allSuites13) {
		p.suites13 = nil
	}
	return nil
}

// suite looks up a cipher suite by its standard name. It also accepts the prefix SSL_, which Java
// uses for some suites and IBM's Java for all.
func (p *policy) suite(name string) (uint16, error) {
	if rest, ok := strings.CutPrefix(name, "SSL_"); ok {
		name = "TLS_" + rest
	}
	for _, weak := range []string{"_RC4_", "DES_", "_NULL_", "_anon_", "_EXPORT_"} {
		if strings.Contains(name, weak) {
			return 0, errInsecure
		}
	}
	for _, suite := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		if suite.Name == name {
			return suite.ID, p.allowed(disabled.Suite(name))
		}
	}
	return 0, errUnknown
}

// group is a TLS key exchange group. A hybrid ML-KEM group also uses a curve, and is disabled if
// that curve is disabled.
type group struct {
	name  string
	id    tls.CurveID
	curve int // the size of the NIST curve, such as 256 for P-256; 0 for X25519
}

var groups = []group{
	{"X25519MLKEM768", tls.X25519MLKEM768, 0},
	{"SecP256r1MLKEM768", tls.SecP256r1MLKEM768, 256},
	{"SecP384r1MLKEM1024", tls.SecP384r1MLKEM1024, 384},
	{"x25519", tls.X25519, 0},
	{"secp256r1", tls.CurveP256, 256},
	{"secp384r1", tls.CurveP384, 384},
	{"secp521r1", tls.CurveP521, 521},
}

func (p *policy) readGroups(s Settings, w *warnings) (err error) {
	const key = "jdk.tls.namedGroups"
	names, label := disabled.Split(s.text(key)), ""
	if len(names) == 0 && len(p.disabled) == 0 {
		return nil
	}
	if len(names) == 0 {
		label, w = "the default of "+key, &warnings{}
		for _, g := range groups {
			names = append(names, g.name)
		}
	}
	p.config.CurvePreferences, err = usable(cmp.Or(label, key), names, "allow a group such as secp384r1", w, p.group)
	return err
}

func (p *policy) group(name string) (tls.CurveID, error) {
	for _, g := range groups {
		if !strings.EqualFold(g.name, name) {
			continue
		}
		curve := disabled.X25519()
		if g.curve != 0 {
			curve = disabled.Curve(g.curve)
		}
		return g.id, p.allowed(curve, disabled.Use{Names: []string{name}})
	}
	return 0, errUnknown
}
