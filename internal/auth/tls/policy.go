package tls

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/auth/tls/disabled"
)

// role is the side of a connection that this process has.
type role int

const (
	asServer role = iota
	asClient
	asHTTPSClient
)

// roleProperties are the properties that Java has once for servers and once for clients.
type roleProperties struct{ protocols, suites, schemes, maxChainLength string }

func (r role) properties() roleProperties {
	if r == asServer {
		return roleProperties{
			"jdk.tls.server.protocols", "jdk.tls.server.cipherSuites", "jdk.tls.server.SignatureSchemes", "jdk.tls.server.maxInboundCertificateChainLength",
		}
	}
	return roleProperties{
		"jdk.tls.client.protocols", "jdk.tls.client.cipherSuites", "jdk.tls.client.SignatureSchemes", "jdk.tls.client.maxInboundCertificateChainLength",
	}
}

// policy is what the settings allow in a handshake. It is the same for servers and clients.
type policy struct {
	role     role
	config   *tls.Config   // has the versions, the suites of TLS 1.2 and the groups
	suites13 []uint16      // nil: all suites of TLS 1.3
	disabled disabled.List // jdk.tls.disabledAlgorithms
	// listedSchemes are the signatures that a property lists, for handshakes and certificates. Nil means all.
	listedSchemes []scheme
	// schemes are the signatures that a handshake may have. Nil means all.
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
	for _, read := range []func(Settings, *warnings) error{p.readVersions, p.readSuites, p.readContextProtocol, p.readGroups, p.readSchemes} {
		if err := read(s, w); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// disabledAlgorithms reads one of Java's lists. The disabled curves always count, also if the list does not include them: who sets
// them wants them off.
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

// firstList returns the list of Kafka's setting, or else that of Java's property, which is only a default. key is "" if neither is set.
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

// usable returns what choose makes of the names of a list. It warns of those that choose refuses, and fails if none is left.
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

// allowed fails, in the words that usable needs, if jdk.tls.disabledAlgorithms forbids one of the uses.
func (p *policy) allowed(uses ...disabled.Use) error {
	for _, use := range uses {
		if err := p.disabled.Check(use); err != nil {
			return fmt.Errorf("is disabled (%w)", err)
		}
	}
	return nil
}

// flag reads true or false, in any case.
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
