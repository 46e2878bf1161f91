package revocation

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"

	"gregor/internal/auth/proxy"
	"gregor/internal/base/properties"
)

// gregor's own settings.
const (
	locationKey  = "ssl.crl.location"
	fetchKey     = "ssl.revocation.fetch"
	responderKey = "ssl.ocsp.responder.url"
	softFailKey  = "ssl.revocation.soft.fail"
	scopeKey     = "ssl.revocation.scope"
)

// The Java properties that configure the checks for revoked certificates.
const (
	javaCheckKey            = "com.sun.net.ssl.checkRevocation"
	javaPointsKey           = "com.sun.security.enableCRLDP"
	javaLeafOnlyKey         = "com.sun.security.onlyCheckRevocationOfEECert"
	javaListTimeoutKey      = "com.sun.security.crl.timeout"
	javaListReadTimeoutKey  = "com.sun.security.crl.readtimeout"
	javaOCSPKey             = "ocsp.enable"
	javaResponderKey        = "ocsp.responderURL"
	javaResponderSubjectKey = "ocsp.responderCertSubjectName"
	javaResponderIssuerKey  = "ocsp.responderCertIssuerName"
	javaResponderSerialKey  = "ocsp.responderCertSerialNumber"
	javaOCSPTimeoutKey      = "com.sun.security.ocsp.timeout"
	javaOCSPReadTimeoutKey  = "com.sun.security.ocsp.readtimeout"
	javaOCSPSkewKey         = "com.sun.security.ocsp.clockSkew"
	javaNonceKey            = "jdk.security.certpath.ocspNonce"
	javaStaplesKey          = "jdk.tls.client.enableStatusRequestExtension"
)

// Keys returns the settings that New reads. If any of them changes, the caller must create a new
// Checker. A Checker notices changes of its CRL files by itself.
func Keys() []string {
	return append(proxy.Keys(), locationKey, fetchKey, responderKey, softFailKey, scopeKey,
		javaCheckKey, javaPointsKey, javaLeafOnlyKey, javaListTimeoutKey, javaListReadTimeoutKey,
		javaOCSPKey, javaResponderKey, javaResponderSubjectKey, javaResponderIssuerKey, javaResponderSerialKey,
		javaOCSPTimeoutKey, javaOCSPReadTimeoutKey, javaOCSPSkewKey, javaNonceKey, javaStaplesKey)
}

const (
	// clockSkew is the tolerated difference between a CA's clock and the local clock, as in Java.
	clockSkew = 15 * time.Minute
	// defaultTimeout applies to CRL and OCSP requests. It is shorter than Java's 15 s, so that a
	// second source can be tried before a client gives up after 10 s.
	defaultTimeout = 5 * time.Second
)

// policy contains the parsed revocation settings.
type policy struct {
	locations []string
	points    bool // fetch CRLs from the certificates' distribution points
	ocsp      bool
	softFail  bool
	leafOnly  bool
	staples   bool // accept OCSP responses that a server staples to its handshake
	// withoutJavaSwitch is true if gregor checks for revoked certificates although Java would not.
	// That happens if CRLs or OCSP are enabled only through Java properties, and
	// com.sun.net.ssl.checkRevocation is unset.
	withoutJavaSwitch bool

	listTimeouts timeouts
	responder    responderPolicy
}

// responderPolicy contains the OCSP settings.
type responderPolicy struct {
	address  string // responder URL; "" means the URL in each certificate
	nonce    bool
	skew     time.Duration
	timeouts timeouts

	// These fields identify a certificate in the trust store that may sign any OCSP response:
	// either by its subject, or by its issuer and serial number.
	subject, issuer string
	serial          *big.Int
}

func (p *policy) hasSource() bool { return len(p.locations) > 0 || p.points || p.ocsp }

// reader reads settings, and keeps the first error.
type reader struct {
	lookup func(key string) (string, bool)
	err    error
}

func readPolicy(lookup func(key string) (string, bool)) (*policy, error) {
	r := &reader{lookup: lookup}
	p := &policy{locations: properties.List(r.text(locationKey)), ocsp: r.text(responderKey) != ""}
	for _, source := range properties.List(r.text(fetchKey)) {
		switch strings.ToLower(source) {
		case "crl":
			p.points = true
		case "ocsp":
			p.ocsp = true
		default:
			r.refuse(fetchKey, "crl, ocsp, both with a comma between them, or empty")
		}
	}
	r.addJavaSources(p)
	p.softFail = r.boolean(softFailKey, p.withoutJavaSwitch)
	switch strings.ToLower(r.text(scopeKey)) {
	case "":
		p.leafOnly = r.boolean(javaLeafOnlyKey, false)
	case "leaf":
		p.leafOnly = true
	case "chain":
	default:
		r.refuse(scopeKey, "chain or leaf")
	}
	if !p.hasSource() {
		return p, r.err
	}
	p.staples = r.boolean(javaStaplesKey, true)
	p.listTimeouts = timeouts{r.duration(javaListTimeoutKey, defaultTimeout), r.duration(javaListReadTimeoutKey, defaultTimeout)}
	p.responder = r.responder(p.ocsp)
	return p, r.err
}

// addJavaSources enables the CRL and OCSP checks that Java's properties configure.
//
// If com.sun.net.ssl.checkRevocation is not set, Java ignores these properties. gregor runs the
// checks anyway, because the operator evidently wants revoked certificates refused. But since the
// checks never ran under Java, they may not work for every peer. So in this case gregor accepts a
// peer whose revocation status cannot be determined.
func (r *reader) addJavaSources(p *policy) {
	if !r.boolean(javaCheckKey, true) {
		return
	}
	hasOwnSource := p.hasSource()
	p.points = r.boolean(javaPointsKey, false) || p.points
	p.ocsp = r.boolean(javaOCSPKey, false) || p.ocsp
	switch {
	case r.text(javaCheckKey) == "":
		p.withoutJavaSwitch = p.hasSource() && !hasOwnSource
	case !p.hasSource():
		r.fail(errors.New(javaCheckKey + "=true asks for revocation checks, but names no source, so every certificate would be refused; " +
			"add " + javaPointsKey + "=true, " + javaOCSPKey + "=true or " + locationKey + "=FILE"))
	}
}

func (r *reader) responder(asked bool) responderPolicy {
	connect := r.duration(javaOCSPTimeoutKey, defaultTimeout)
	p := responderPolicy{
		nonce:    r.boolean(javaNonceKey, false),
		skew:     r.duration(javaOCSPSkewKey, clockSkew),
		timeouts: timeouts{connect, r.duration(javaOCSPReadTimeoutKey, connect)},
		subject:  r.text(javaResponderSubjectKey),
	}
	key := responderKey
	if r.text(key) == "" {
		key = javaResponderKey
	}
	p.address = r.text(key)
	if asked && p.address != "" && !isHTTP(p.address) {
		r.fail(fmt.Errorf("%s must be a URL with http or https, such as http://ocsp.example.com", key))
	}
	issuer, serial := r.text(javaResponderIssuerKey), r.text(javaResponderSerialKey)
	if p.subject != "" || issuer == "" && serial == "" {
		return p
	}
	number, ok := new(big.Int).SetString(strings.NewReplacer(":", "", " ", "", "-", "").Replace(serial), 16)
	if !ok || issuer == "" {
		r.fail(fmt.Errorf("%s and %s must both be set, the second as a hexadecimal number", javaResponderIssuerKey, javaResponderSerialKey))
	}
	p.issuer, p.serial = issuer, number
	return p
}

func (r *reader) text(key string) string {
	value, _ := r.lookup(key)
	return strings.TrimSpace(value)
}

// boolean reads a boolean setting, and refuses any value but true and false. Java would treat "yes"
// as false, and silently skip a check.
func (r *reader) boolean(key string, unset bool) bool {
	text := strings.ToLower(r.text(key))
	if text == "" {
		return unset
	}
	if text != "true" && text != "false" {
		r.refuse(key, "true or false")
	}
	return text == "true"
}

// duration reads a setting whose value is in seconds, or in milliseconds if it ends in "ms".
func (r *reader) duration(key string, unset time.Duration) time.Duration {
	text := strings.ToLower(r.text(key))
	if text == "" {
		return unset
	}
	unit := time.Second
	number, inMilliseconds := strings.CutSuffix(text, "ms")
	if inMilliseconds {
		unit = time.Millisecond
	}
	n, err := strconv.ParseUint(strings.TrimSuffix(number, "s"), 10, 31)
	if err != nil {
		r.refuse(key, "a time such as 5, 5s or 5000ms")
	}
	return time.Duration(n) * unit
}

func (r *reader) refuse(key, valid string) {
	r.fail(fmt.Errorf("%s is %q, but must be %s", key, r.text(key), valid))
}

func (r *reader) fail(err error) { r.err = cmp.Or(r.err, err) }
