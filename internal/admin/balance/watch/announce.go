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

// maxShownBytes is the length of the longest value that is announced and shown. A feature's name has at most maxFeatureBytes.
const (
	maxShownBytes   = 200
	maxFeatureBytes = 30_000
)

// form turns a value into what is compared and shown. The metadata log has the result, so it must have no secret.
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

// asDigest is for values that are no secrets, but that not everybody who sees a problem should read.
func asDigest(text string) string {
	if text == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(text))
	return fmt.Sprintf("(a value with the digest %x)", sum[:4])
}

// asPresence is for paths, which may differ, and for secrets, which could be guessed from a digest.
func asPresence(text string) string {
	if text == "" {
		return ""
	}
	return "(set)"
}

// The settings that should be the same on all brokers, beside those of the cleanup and the store.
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
	// Not every broker needs a registry or a console. These count among the brokers that have one.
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

// IsSecuritySetting reports whether a setting is among those of security and audit that brokers compare.
func IsSecuritySetting(name string) bool {
	others := slices.Concat(config.BrokerCleanupKeys(), config.BrokerOnlyCleanupKeys(), []string{metadata.TrashRetentionKey, registryKey})
	return formOf(name) != nil && !slices.Contains(others, name)
}

// formOf returns nil for a setting that is not compared.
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

// Features returns the names of the features with which a broker announces the settings of its file and its store.
func Features(file map[string]string, store *setup.Identity) []string {
	shown := map[string]string{}
	for name, text := range file {
		if f := formOf(name); f != nil {
			shown[name] = f(strings.TrimSpace(text))
		}
	}
	names := metadata.NodeFeatures(shown)
	if store != nil {
		text, _ := json.Marshal(store) // texts cannot fail
		if len(text) > maxFeatureBytes {
			text = []byte("{}") // a store of which nothing is known
		}
		names = append(names, metadata.StoreFeaturePrefix+string(text))
	}
	return names
}

// profile is what the metadata says about the settings of a broker.
type profile struct {
	broker int32
	traits map[string]trait // by the name of a setting; without those that do not apply to the broker
	store  *setup.Identity
}

// trait is the effective value of a setting.
type trait struct {
	value string // the same if it means the same
	shown string
}

func profileOf(image *metadata.Image, b *metadata.Broker) profile {
	p := profile{broker: b.ID, traits: map[string]trait{}}
	settings := metadata.AnnouncedSettings(b.Features)
	for feature := range b.Features {
		if text, ok := strings.CutPrefix(feature, metadata.StoreFeaturePrefix); ok {
			p.store = &setup.Identity{}
			_ = json.Unmarshal([]byte(text), p.store) // what cannot be read is not known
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
	// Only the broker itself knows what a reference stands for.
	maps.DeleteFunc(p.traits, func(_ string, t trait) bool { return strings.Contains(t.value, "${") })
	return p
}

// addListeners adds the traits of each listener. They count only among the brokers that have a listener of that name.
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
			delete(own, "ssl.client.auth") // such a listener does not inherit it
			p.add(tlsForms, own, prefix, "")
		}
		if strings.HasPrefix(protocol, "SASL") {
			p.add(saslForms, settings, prefix+"oauthbearer.", prefix, "")
		}
	}
}

// add adds some settings, each from the first of the prefixes under which it is set.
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
