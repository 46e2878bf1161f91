package tls

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/auth/tls/disabled"
)

// role specifies whether this process is the server or the client of a connection.
type role int

const (
	asServer role = iota
	asClient
	asHTTPSClient
)

// roleProperties contains the names of the Java properties that exist separately for servers and
// clients.
type roleProperties struct{ protocols, suites, schemes, maxChainLength string }

func (r role) properties() roleProperties {
	if r == asServer {
		return roleProperties{
			"jdk.tls.server.protocols", "jdk.tls.server.cipherSuites", "jdk.tls.server.SignatureSchemes",
			"jdk.tls.server.maxInboundCertificateChainLength",
		}
	}
	return roleProperties{
		"jdk.tls.client.protocols", "jdk.tls.client.cipherSuites", "jdk.tls.client.SignatureSchemes",
		"jdk.tls.client.maxInboundCertificateChainLength",
	}
}

// policy contains the protocol versions and algorithms that the settings allow in a handshake. Both
// servers and clients use it.
type policy struct {
	role     role
	config   *tls.Config   // the allowed versions, TLS 1.2 cipher suites and key exchange groups
	suites13 []uint16      // the allowed TLS 1.3 cipher suites; nil allows all
	disabled disabled.List // jdk.tls.disabledAlgorithms
	// listedSchemes are the signature schemes in jdk.tls.*.SignatureSchemes, which apply to
	// handshakes and certificates. Nil allows all.
	listedSchemes []scheme
	// schemes are the signature schemes that are allowed in a handshake. Nil allows all.
	schemes []tls.SignatureScheme
	// needsExtendedSecret refuses TLS 1.2 without the extended master secret (RFC 7627).
	needsExtendedSecret bool
}

func readPolicy(s Settings, r role, w *warnings) (*policy, error) {
	p := &policy{role: r, config: &tls.Config{}}
	var err error
	if p.disabled, err = s.disabledAlgorithms("jdk.tls.disabledAlgorithms", ""); err != nil {
		return nil, err
	}
	legacy, err := s.flag("jdk.tls.allowLegacyMasterSecret", true)
	if err != nil {
		return nil, err
	}
	p.needsExtendedSecret = !legacy
	for _, read := range []func(Settings, *warnings) error{
		p.readVersions, p.readSuites, p.readContextProtocol, p.readGroups, p.readSchemes,
	} {
		if err := read(s, w); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// disabledAlgorithms parses a Java property that lists disabled algorithms. The second argument is
// the property's default value. The result always contains the curves in jdk.disabled.namedCurves,
// even if the list lacks Java's "include" directive for them. An operator who lists curves there
// wants them disabled.
func (s Settings) disabledAlgorithms(property, otherwise string) (disabled.List, error) {
	value, set := s(property)
	if !set {
		value = otherwise
	}
	list, err := disabled.Parse(property, value)
	if err != nil {
		return nil, err
	}
	const curvesProperty = "jdk.disabled.namedCurves"
	curves, err := disabled.Parse(curvesProperty, s.text(curvesProperty))
	return append(list, curves...), err
}

// firstList returns the items of a Kafka setting or, if that is not set, of the Java property that
// serves as its default. key is the name that was used, or "" if neither is set.
func (s Settings) firstList(setting, property string, w *warnings) (key string, names []string) {
	names, defaults := disabled.Split(s.text(setting)), disabled.Split(s.text(property))
	switch {
	case names == nil && defaults == nil:
		return "", nil
	case names == nil:
		return property, defaults
	case defaults != nil && slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(defaults, name) }):
		w.add("%s does not count where %s is set, which allows more; remove one of them", property, setting)
	}
	return setting, names
}

// usable converts each entry of a list setting, such as a cipher suite name, with the given
// function. An entry that cannot be converted is skipped with a warning. It is an error if no entry
// is left.
func usable[T any](key string, names []string, advice string, w *warnings, choose func(name string) (T, error)) ([]T, error) {
	var chosen []T
	var refused []string
	for _, name := range names {
		value, err := choose(name)
		if err != nil {
			refused = append(refused, name+" "+err.Error())
			continue
		}
		chosen = append(chosen, value)
	}
	switch {
	case len(chosen) == 0:
		return nil, fmt.Errorf("%s has nothing that can be used: %s; %s", key, strings.Join(refused, "; "), advice)
	case len(refused) > 0:
		w.add("%s: %s; only the other entries are used", key, strings.Join(refused, "; "))
	}
	return chosen, nil
}

// allowed returns an error if jdk.tls.disabledAlgorithms forbids any of the given uses of an
// algorithm. The error reads "is disabled (...)", and the caller prepends the algorithm's name.
func (p *policy) allowed(uses ...disabled.Use) error {
	for _, use := range uses {
		if err := p.disabled.Check(use); err != nil {
			return fmt.Errorf("is disabled (%w)", err)
		}
	}
	return nil
}

// flag reads a case-insensitive boolean setting.
func (s Settings) flag(key string, otherwise bool) (bool, error) {
	switch value := s.text(key); strings.ToLower(value) {
	case "":
		return otherwise, nil
	case "true":
		return true, nil
	case "false":
		return false, nil
	default:
		return false, fmt.Errorf("%s is %q, but must be true or false", key, value)
	}
}

// maxChainLength is the number of certificates that a peer may send.
func (s Settings) maxChainLength(r role) (int, error) {
	for _, key := range []string{r.properties().maxChainLength, "jdk.tls.maxCertificateChainLength"} {
		value := s.text(key)
		if value == "" {
			continue
		}
		n, err := strconv.Atoi(value)
		if err != nil || n < 0 {
			return 0, fmt.Errorf("%s is %q, but must be a number of certificates", key, value)
		}
		return n, nil
	}
	return 10, nil
}
