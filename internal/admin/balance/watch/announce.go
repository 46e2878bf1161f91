package watch

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/admin/balance/differ"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/tiered/setup"
)

// These constants limit what a broker publishes about its settings in its registration. A value
// longer than maxShownBytes is replaced by a digest. maxFeatureBytes limits the description of the
// remote store.
const (
	maxShownBytes   = 200
	maxFeatureBytes = 30_000
)

// form normalizes a setting's value, so that it can be compared between brokers and shown to
// operators. The result is stored in the metadata log, so it must not contain secrets.
type form func(text string) string

func asText(text string) string {
	if len(text) > maxShownBytes {
		return asDigest(text)
	}
	return text
}

func asWord(text string) string { return asText(strings.ToLower(text)) }
func asSet(text string) string  { return asText(differ.SortedList(text, ",")) }
func asUsers(text string) string {
	return asDigest(differ.SortedList(text, ";"))
}

// asDigest shows only a hash. It is for values that are not secret, but should not be visible to
// everyone who can read health problems.
func asDigest(text string) string {
	if text == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(text))
	return fmt.Sprintf("(a value with the digest %x)", sum[:4])
}

// asPresence shows only whether a value is set. It is for paths, which may legitimately differ, and
// for secrets, which could be guessed from a digest.
func asPresence(text string) string {
	if text == "" {
		return ""
	}
	return "(set)"
}

// These settings should be equal on all brokers. The settings for log cleanup and the remote store
// are compared separately.
var (
	brokerForms = map[string]form{
		"allow.everyone.if.no.acl.found": asWord,
		"audit.log.file":                 asPresence,
		"audit.log.topic":                asText,
		"authorizer.class.name":          asPresence,
		"delegation.token.secret.key":    asPresence,
		"deleted.topic.retention.ms":     asText,
		"ssl.allow.sha1.signatures":      asWord,
		"super.users":                    asUsers,
		config.CleanerKey:                asWord,
		config.OffsetsRetentionKey:       asText,
		config.TransactionRetentionKey:   asText,
	}
	// The settings in registryForms are compared only among brokers that run the schema registry,
	// and those in consoleForms only among brokers that run the console.
	registryForms = map[string]form{
		registryKey:                                asPresence,
		"schema.registry.allow.plaintext.logins":   asWord,
		"schema.registry.authentication":           asWord,
		"schema.registry.authentication.listeners": asSet,
	}
	consoleForms = map[string]form{consoleKey: asWord}
	tlsForms     = map[string]form{
		"ssl.cipher.suites":           asSet,
		"ssl.client.auth":             asWord,
		"ssl.crl.location":            asPresence,
		"ssl.enabled.protocols":       asSet,
		"ssl.ocsp.responder.url":      asPresence,
		"ssl.principal.mapping.rules": asDigest,
		"ssl.revocation.fetch":        asWord,
		"ssl.revocation.scope":        asWord,
		"ssl.revocation.soft.fail":    asWord,
	}
	saslForms = map[string]form{
		"connections.max.reauth.ms":              asText,
		"sasl.enabled.mechanisms":                asSet,
		"sasl.kerberos.principal.to.local.rules": asDigest,
		"sasl.oauthbearer.expected.audience":     asSet,
		"sasl.oauthbearer.expected.issuer":       asDigest,
		"sasl.oauthbearer.jwks.endpoint.url":     asPresence,
		"sasl.oauthbearer.sub.claim.name":        asText,
	}
)

const (
	listenerPrefix = "listener.name."
	registryKey    = "schema.registry.listener"
	consoleKey     = "web.console"
)

// IsSecuritySetting reports whether name is a security or audit setting that brokers compare with
// each other.
func IsSecuritySetting(name string) bool {
	others := slices.Concat(config.BrokerCleanupKeys(), config.BrokerOnlyCleanupKeys(), []string{metadata.TrashRetentionKey, registryKey})
	return formOf(name) != nil && !slices.Contains(others, name)
}

// formOf returns the function that normalizes a setting's value for comparison, or nil if the
// setting is not compared.
func formOf(name string) form {
	if slices.Contains(config.BrokerCleanupKeys(), name) {
		return asText
	}
	for _, forms := range []map[string]form{tlsForms, saslForms} {
		for key, f := range forms {
			if name == key || strings.HasPrefix(name, listenerPrefix) && strings.HasSuffix(name, "."+key) {
				return f
			}
		}
	}
	for _, forms := range []map[string]form{brokerForms, registryForms, consoleForms} {
		if f := forms[name]; f != nil {
			return f
		}
	}
	return nil
}

// Features encodes a broker's static settings and the identity of its remote store as feature
// names. The broker lists these names in its registration, where other nodes can read them.
func Features(file map[string]string, store *setup.Identity) []string {
	shown := map[string]string{}
	for name, text := range file {
		if f := formOf(name); f != nil {
			shown[name] = f(strings.TrimSpace(text))
		}
	}
	names := metadata.NodeFeatures(shown)
	if store != nil {
		text, _ := json.Marshal(store) // Encoding these plain fields cannot fail.
		if len(text) > maxFeatureBytes {
			// The description is too long for a feature name, so say only that the broker has a
			// remote store.
			text = []byte("{}")
		}
		names = append(names, metadata.StoreFeaturePrefix+string(text))
	}
	return names
}

// profile contains a broker's effective settings, as derived from the metadata.
type profile struct {
	broker int32
	traits map[string]trait // traits holds the applicable settings by name.
	store  *setup.Identity
}

// trait is the effective value of a setting.
type trait struct {
	value string // value is the canonical form used for comparison.
	shown string
}

func profileOf(image *metadata.Image, b *metadata.Broker) profile {
	p := profile{broker: b.ID, traits: map[string]trait{}}
	settings := metadata.AnnouncedSettings(b.Features)
	for feature := range b.Features {
		if text, ok := strings.CutPrefix(feature, metadata.StoreFeaturePrefix); ok {
			p.store = &setup.Identity{}
			// If the JSON is malformed, the broker's remote store counts as unknown.
			_ = json.Unmarshal([]byte(text), p.store)
		}
	}
	for _, resource := range []string{"", fmt.Sprint(b.ID)} {
		for name, text := range image.Config(metadata.BrokerConfig, resource) {
			if f := formOf(name); f != nil {
				text = f(strings.TrimSpace(text))
			}
			settings[name] = text
		}
	}
	for key, value := range differ.Normalized(config.InheritedCleanup(settings)) {
		p.traits[differ.BrokerKey(key)] = trait{value, differ.Origin(key, settings)}
	}
	p.add(brokerForms, settings, "")
	if settings[registryKey] != "" {
		p.add(registryForms, settings, "")
	}
	if mode := settings[consoleKey]; mode != "" && mode != "off" {
		p.add(consoleForms, settings, "")
	}
	p.addListeners(b.Endpoints, settings)
	// Skip values with ${...} references, which only the broker itself can resolve.
	maps.DeleteFunc(p.traits, func(_ string, t trait) bool { return strings.Contains(t.value, "${") })
	return p
}

// addListeners adds the security settings of each listener. They are compared only among brokers
// that have a listener of the same name.
func (p profile) addListeners(endpoints []metadata.Endpoint, settings map[string]string) {
	p.traits["listeners"] = trait{"closed", "only listeners with TLS or logins"}
	for _, e := range endpoints {
		protocol := e.SecurityProtocol.Name()
		p.traits["listener.security.protocol.map of "+e.Name] = trait{protocol, e.Name + ":" + protocol}
		prefix := listenerPrefix + strings.ToLower(e.Name) + "."
		switch e.SecurityProtocol {
		case metadata.Plaintext:
			p.traits["listeners"] = trait{"open", "the listener " + e.Name + " without TLS and logins"}
		case metadata.SSL:
			p.add(tlsForms, settings, prefix, "")
		case metadata.SASLSSL:
			own := maps.Clone(settings)
			// On a SASL_SSL listener, ssl.client.auth takes effect only with the listener's prefix.
			delete(own, "ssl.client.auth")
			p.add(tlsForms, own, prefix, "")
		}
		if strings.HasPrefix(protocol, "SASL") {
			p.add(saslForms, settings, prefix+"oauthbearer.", prefix, "")
		}
	}
}

// add stores in p the effective value of each setting that is a key of forms. It tries the prefixes
// in order, such as a listener's prefix and then "", and falls back to the setting's default.
func (p profile) add(forms map[string]form, settings map[string]string, prefixes ...string) {
	for name, f := range forms {
		value := ""
		if key := config.Lookup(config.ScopeBroker, name); key != nil && key.Default != nil {
			value = f(*key.Default)
		}
		for _, prefix := range slices.Backward(prefixes) {
			if text, isSet := settings[prefix+name]; isSet {
				value = text
			}
		}
		shown := name + "=" + value
		if value == "" {
			shown = "no " + name
		}
		p.traits[strings.TrimSuffix(prefixes[0], "oauthbearer.")+name] = trait{value, shown}
	}
}
