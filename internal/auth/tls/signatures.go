package tls

import (
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"reflect"
	"slices"
	"strings"

	"gregor/internal/auth/tls/disabled"
)

// scheme is a signature scheme, with its identifiers in TLS, X.509 and Java.
type scheme struct {
	name            string
	id              tls.SignatureScheme
	inCertificate   x509.SignatureAlgorithm
	algorithm, hash string
	curve           int // the ECDSA curve size that TLS 1.3 requires, or 0
}

var schemes = []scheme{
	{"ecdsa_secp256r1_sha256", tls.ECDSAWithP256AndSHA256, x509.ECDSAWithSHA256, "ECDSA", "SHA256", 256},
	{"ecdsa_secp384r1_sha384", tls.ECDSAWithP384AndSHA384, x509.ECDSAWithSHA384, "ECDSA", "SHA384", 384},
	{"ecdsa_secp521r1_sha512", tls.ECDSAWithP521AndSHA512, x509.ECDSAWithSHA512, "ECDSA", "SHA512", 521},
	{"ed25519", tls.Ed25519, x509.PureEd25519, "Ed25519", "", 0},
	{"rsa_pss_rsae_sha256", tls.PSSWithSHA256, x509.SHA256WithRSAPSS, "RSASSA-PSS", "SHA256", 0},
	{"rsa_pss_rsae_sha384", tls.PSSWithSHA384, x509.SHA384WithRSAPSS, "RSASSA-PSS", "SHA384", 0},
	{"rsa_pss_rsae_sha512", tls.PSSWithSHA512, x509.SHA512WithRSAPSS, "RSASSA-PSS", "SHA512", 0},
	{"rsa_pkcs1_sha256", tls.PKCS1WithSHA256, x509.SHA256WithRSA, "RSA", "SHA256", 0},
	{"rsa_pkcs1_sha384", tls.PKCS1WithSHA384, x509.SHA384WithRSA, "RSA", "SHA384", 0},
	{"rsa_pkcs1_sha512", tls.PKCS1WithSHA512, x509.SHA512WithRSA, "RSA", "SHA512", 0},
	{"ecdsa_sha1", tls.ECDSAWithSHA1, x509.ECDSAWithSHA1, "ECDSA", "SHA1", 0},
	{"rsa_pkcs1_sha1", tls.PKCS1WithSHA1, x509.SHA1WithRSA, "RSA", "SHA1", 0},
}

// schemeOf returns the scheme of a certificate's signature, or false if the scheme is unknown and
// therefore never accepted.
func schemeOf(c *x509.Certificate) (scheme, bool) {
	i := slices.IndexFunc(schemes, func(s scheme) bool { return s.inCertificate == c.SignatureAlgorithm })
	if i < 0 {
		return scheme{}, false
	}
	return schemes[i], true
}

func (s scheme) use(usages ...string) disabled.Use {
	use := disabled.Signature(s.name, s.algorithm, s.hash)
	use.Usages = usages
	return use
}

// signsHandshakes reports whether key can sign a handshake with this scheme in the given TLS
// version.
func (s scheme) signsHandshakes(key any, version uint16) bool {
	if s.hash == "SHA1" {
		return false
	}
	switch key := key.(type) {
	case *rsa.PublicKey:
		return s.algorithm == "RSASSA-PSS" || s.algorithm == "RSA" && version < tls.VersionTLS13
	case *ecdsa.PublicKey:
		return s.algorithm == "ECDSA" && (version < tls.VersionTLS13 || s.curve == key.Params().BitSize)
	}
	return s.algorithm == "Ed25519"
}

func (p *policy) readSchemes(s Settings, w *warnings) (err error) {
	key := p.role.properties().schemes
	if names := disabled.Split(s.text(key)); len(names) > 0 {
		p.listedSchemes, err = usable(key, names, "list a scheme such as rsa_pss_rsae_sha256", w, func(name string) (scheme, error) {
			i := slices.IndexFunc(schemes, func(s scheme) bool { return strings.EqualFold(s.name, name) })
			if i < 0 {
				return scheme{}, errUnknown
			}
			return schemes[i], nil
		})
		if err != nil {
			return err
		}
	}
	if p.listedSchemes == nil && len(p.disabled) == 0 {
		return nil
	}
	allowed, all := []tls.SignatureScheme{}, true
	for _, s := range schemes {
		uses := []disabled.Use{s.use(disabled.HandshakeSignature)}
		if s.curve != 0 {
			uses = append(uses, disabled.Curve(s.curve))
		}
		switch {
		case s.hash == "SHA1": // SHA-1 is never allowed in a handshake
		case p.allowed(uses...) == nil && (p.listedSchemes == nil || slices.Contains(p.listedSchemes, s)):
			allowed = append(allowed, s.id)
		default:
			all = false
		}
	}
	if !all {
		p.schemes = allowed
	}
	return nil
}

// lists reports whether the properties jdk.tls.*.SignatureSchemes allow a certificate to be signed
// with s. As in Java, listing one RSASSA-PSS scheme allows RSASSA-PSS with any hash.
func (p *policy) lists(s scheme) bool {
	same := func(listed scheme) bool {
		return listed == s || listed.algorithm == "RSASSA-PSS" && s.algorithm == "RSASSA-PSS"
	}
	return p.listedSchemes == nil || slices.ContainsFunc(p.listedSchemes, same)
}

// checkPeerScheme returns an error if the peer has signed the handshake with a scheme that is not
// allowed.
//
// crypto/tls has no option to restrict the peer's schemes. It records the scheme only in an
// unexported field, and only after the handshake. If that field is missing or unset, the check
// fails closed: every scheme that the peer's key could use must be allowed.
func (p *policy) checkPeerScheme(state *tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 {
		return nil
	}
	if err := checkKeyType(state.PeerCertificates[0]); err != nil || p.schemes == nil {
		return err
	}
	var used tls.SignatureScheme
	if field := reflect.ValueOf(state).Elem().FieldByName("testingOnlyPeerSignatureAlgorithm"); field.IsValid() && field.CanUint() {
		used = tls.SignatureScheme(field.Uint())
	}
	for _, s := range schemes {
		possible := s.id == used || used == 0 && s.signsHandshakes(state.PeerCertificates[0].PublicKey, state.Version)
		if possible && !slices.Contains(p.schemes, s.id) {
			return refuse("it signs the handshake in a way that "+p.role.properties().schemes+
				" or jdk.tls.disabledAlgorithms does not allow here; set the same on both sides", "%s", s.name)
		}
	}
	return nil
}

// checkKeyType refuses a key that Go accepts, but for which there is no scheme here, such as
// ML-DSA. No list of algorithms would apply to it.
func checkKeyType(c *x509.Certificate) error {
	if len(disabled.Key(c.PublicKey).Names) > 0 {
		return nil
	}
	return refuse("its certificate or that of an authority has a type of key that is not supported; use RSA, EC or Ed25519",
		"%s: %v", shortName(c.RawSubject), c.PublicKeyAlgorithm)
}
