package access

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/network/listeners"
)

const (
	authenticationKey = "schema.registry.authentication"
	listenersKey      = "schema.registry.authentication.listeners"
	plaintextKey      = "schema.registry.allow.plaintext.logins"

	// ownPrefix is the prefix of the TLS settings for the registry's port.
	ownPrefix = "listener.name.registry."
)

// Check returns an error if the registry must not start, because its security settings are invalid
// or would have no effect. own is the registry's HTTP listener.
func Check(v *config.Values, own config.Listener) error {
	unknown := v.Extra()
	for _, name := range slices.Sorted(maps.Keys(unknown)) {
		if why := whyIneffective(name, own); why != "" && strings.TrimSpace(unknown[name]) != "" {
			return fmt.Errorf("%s would have no effect on the schema registry: %s", name, why)
		}
	}
	return readPolicy(v, own, false).err
}

// whyIneffective recognizes unknown settings whose names suggest that they protect the registry,
// and explains why they have no effect. For other names it returns "". Such a setting is an error
// and not a warning, because the port would be less protected than the operator believes.
func whyIneffective(name string, own config.Listener) string {
	const instead = "use " + authenticationKey + " for logins, " + ownPrefix + "ssl.* for TLS, and ACLs for permissions"
	if key, ok := strings.CutPrefix(name, ownPrefix); ok {
		switch {
		case !strings.HasPrefix(key, "ssl.") || config.Lookup(config.ScopeBroker, key) == nil:
			return "only Kafka's settings ssl.* can follow that prefix; logins are those of " + listenersKey
		case !listeners.UsesTLS(own):
			return "use https in schema.registry.listener, or remove the setting"
		}
		return ""
	}
	plain := strings.NewReplacer("_", ".", "-", ".").Replace(strings.ToLower(name))
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(plain, prefix) }
	switch {
	case slices.ContainsFunc(confluentProtections, hasPrefix):
		return "it is a setting of Confluent's registry; " + instead
	case plain == "schema.registry.url": // a client setting, which is harmless here
		return ""
	case slices.ContainsFunc([]string{"schema.registry.", "listener.name.schema.registry.", ownPrefix}, hasPrefix):
		return "there is no such setting. Correct or remove it; " + instead
	}
	return ""
}

// confluentProtections lists the prefixes of the authentication and authorization settings of
// Confluent's registry.
var confluentProtections = []string{
	"authentication.method", "authentication.realm", "authentication.roles", "ssl.client.authentication", "resource.extension.class",
	"rest.servlet.initializor.classes", "confluent.schema.registry.auth", "confluent.schema.registry.acl",
}
