package zookeeper

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/base/properties"
	"gregor/internal/zookeeper/secure"
)

// Secure contains the settings of TLS and logins.
type Secure struct {
	Listen  bool   // open a port for TLS (secureClientPort)
	Port    int    // the TLS port; 0: any free port
	Address string // the address to which the TLS port binds; "": all addresses
	Only    bool   // open only the TLS port, and no clientPort
	Unified bool   // clientPort also accepts TLS (client.portUnification)

	Java map[string]string // JVM properties, as collected by config.AddJava

	SSL map[string]string // ssl.* settings, by ZooKeeper's names
	// FirstByte is the timeout for a TLS client's first byte (ssl.handshakeDetectionTimeoutMillis).
	// The default is 5 s.
	FirstByte      time.Duration
	SuperSubject   string // X509AuthenticationProvider.superUser
	CertificateACL bool   // ACLs may have the scheme x509

	LoginConfig   string   // the file with the users of SASL (java.security.auth.login.config)
	Section       string   // the section of LoginConfig to read; default "Server"
	SASLACL       bool     // ACLs may use the scheme sasl; requires LoginConfig or Users
	SuperUsers    []string // SASL users who bypass all ACLs (superUser, superUser.*)
	SuperPassword string   // overrides the password of the user "super" in LoginConfig
	AnySASLUser   string   // a user whose ACLs apply to all SASL users (letAnySaslUserDoX)
	KeepFailed    bool     // keep a connection open after a failed login (allowSaslFailedClients)
	// Users has the passwords of SASL by user. If there are any, LoginConfig is not read.
	Users map[string]string
	// RequiredSchemes lists authentication schemes, one of which every client must use. If it is
	// empty, anybody may use the server.
	RequiredSchemes []string
}

// sslKeys are the settings that are collected in Secure.SSL to configure TLS.
var sslKeys = []string{
	"ssl.keyStore.location", "ssl.keyStore.password", "ssl.keyStore.passwordPath", "ssl.keyStore.type",
	"ssl.trustStore.location", "ssl.trustStore.password", "ssl.trustStore.passwordPath", "ssl.trustStore.type",
	"ssl.clientAuth", "ssl.protocol", "ssl.enabledProtocols", "ssl.ciphersuites",
	"ssl.crl", "ssl.ocsp", "ssl.crl.location", "ssl.ocsp.responder.url",
	"ssl.revocation.scope", "ssl.revocation.soft.fail", "ssl.allow.sha1.signatures",
}

// The Java class names that the authProvider.* settings accept.
const (
	saslProvider = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
	x509Provider = "org.apache.zookeeper.server.auth.X509AuthenticationProvider"
	// The digest and IP providers are always enabled.
	digestProvider = "org.apache.zookeeper.server.auth.DigestAuthenticationProvider"
	ipProvider     = "org.apache.zookeeper.server.auth.IPAuthenticationProvider"
)

func (r *reader) secure(s *Secure) {
	*s = Secure{
		Port:          r.number("secureClientPort", 0, 0, math.MaxUint16),
		Address:       r.text("secureClientPortAddress"),
		Unified:       r.flag("client.portUnification", "true"),
		FirstByte:     r.millis("ssl.handshakeDetectionTimeoutMillis", 5000, 1),
		SuperSubject:  r.text("X509AuthenticationProvider.superUser"),
		LoginConfig:   r.text(sasl.LoginConfigKey),
		Section:       r.text("sasl.serverconfig"),
		SuperPassword: r.text("SASLAuthenticationProvider.superPassword"),
		AnySASLUser:   r.text("letAnySaslUserDoX"),
		KeepFailed:    r.flag("allowSaslFailedClients", "true"),
	}
	s.Listen = s.Port != 0 // as in ZooKeeper, 0 means no port
	s.CertificateACL = s.Listen || s.Unified
	for _, key := range sslKeys {
		if text := r.text(key); text != "" {
			if s.SSL == nil {
				s.SSL = map[string]string{}
			}
			s.SSL[key] = text
		}
	}
	if !s.Listen && !s.Unified && s.SSL != nil {
		r.warn("the ssl.* settings have no effect, because secureClientPort is not set")
	}
	for _, key := range r.keysWithPrefix("authProvider.") {
		switch class := r.text(key); class {
		case saslProvider:
			s.SASLACL = true
		case x509Provider:
			s.CertificateACL = true
		case "", digestProvider, ipProvider:
		default:
			r.fail(key, "only %s and %s are supported", saslProvider, x509Provider)
		}
	}
	if r.text("superUser") != "" {
		s.SuperUsers = append(s.SuperUsers, r.props["superUser"])
	}
	for _, key := range r.keysWithPrefix("superUser.") {
		s.SuperUsers = append(s.SuperUsers, r.text(key))
	}
	if provider := r.text("ssl.authProvider"); provider != "" && provider != "x509" {
		r.fail("ssl.authProvider", "only x509 is supported")
	}
	if shown, found := properties.Placeholder(s.SuperPassword); found {
		r.refuse("SASLAuthenticationProvider.superPassword has the placeholder %s, which nothing replaces; write the password itself",
			shown)
	}
	r.requiredSchemes(s)
}

// protection reads a boolean security setting. Unlike r.flag, it refuses values other than true and
// false, so that a typo cannot turn the protection off.
func (r *reader) protection(key string) bool {
	if err := secure.CheckBoolean(key, r.text(key)); err != nil {
		r.refuse("%w", err)
	}
	return r.flag(key, "true")
}

// keysWithPrefix returns the sorted keys that start with prefix.
func (r *reader) keysWithPrefix(prefix string) (keys []string) {
	for key := range r.props {
		if strings.HasPrefix(key, prefix) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// requiredSchemes reads the schemes with which clients must authenticate. It also honors
// requireClientAuthScheme, which many guides recommend. Apache ZooKeeper ignores that setting, but
// an operator who sets it expects anonymous clients to be refused.
func (r *reader) requiredSchemes(s *Secure) {
	enforced, schemes := r.protection("enforce.auth.enabled"), r.text("enforce.auth.schemes")
	if old := r.text("requireClientAuthScheme"); old != "" && (!enforced || schemes == "") {
		enforced, schemes = true, old
	}
	if r.protection("sessionRequireClientSASLAuth") {
		enforced, schemes = true, "sasl"
	}
	if !enforced {
		if schemes != "" && r.props["enforce.auth.enabled"] == "" {
			r.fail("enforce.auth.schemes", "this alone would serve clients without a login; set enforce.auth.enabled to true, or to false")
		}
		return
	}
	s.RequiredSchemes = properties.List(schemes)
	if len(s.RequiredSchemes) == 0 {
		r.fail("enforce.auth.enabled", "enforce.auth.schemes must say which schemes clients need, such as sasl")
	}
}

// check validates combinations of settings. It is called by Start and not by ParseConfig, because a
// tool that parses the file of a running server lacks that server's JVM options.
func (s *Secure) check() error {
	if !s.Listen && s.Address != "" {
		return errors.New("secureClientPortAddress is set, but secureClientPort is not")
	}
	if s.Listen || s.Unified {
		if err := s.checkClientAuth(); err != nil {
			return err
		}
	}
	for _, scheme := range s.RequiredSchemes {
		known := map[string]bool{"ip": true, "digest": true, "sasl": s.SASLACL || s.LoginConfig != "", "x509": s.CertificateACL}
		if ready, ok := known[scheme]; !ok {
			return fmt.Errorf("clients must authenticate with scheme %s, but only digest, ip, sasl and x509 are supported", scheme)
		} else if !ready {
			return fmt.Errorf("clients must authenticate with scheme %s, but there is no authProvider.%[1]s", scheme)
		}
	}
	if s.SASLACL && s.LoginConfig == "" && len(s.Users) == 0 {
		return fmt.Errorf(
			"authProvider has %s, but there is no login configuration with its users: name a file with a section %s { ... }; "+
				"in %s, here or in KAFKA_OPTS", saslProvider, s.section(), sasl.LoginConfigKey)
	}
	return nil
}

func (s *Secure) checkClientAuth() error {
	switch auth := strings.ToLower(s.SSL["ssl.clientAuth"]); auth {
	case "none":
		return nil
	case "", "need", "want":
		if s.SSL["ssl.trustStore.location"] == "" {
			return errors.New(
				"ssl.trustStore.location is not set: it must have the authorities of the clients' certificates; or set ssl.clientAuth=none to ask for none")
		}
		return nil
	default:
		return fmt.Errorf("ssl.clientAuth=%s: must be need, want or none", auth)
	}
}

func (s *Secure) section() string { return cmp.Or(s.Section, secure.ServerSection) }
