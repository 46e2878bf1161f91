package container

import (
	"fmt"
	"strings"

	"gregor/internal/config"
)

const registryKey = "schema.registry.listener"

// onlyOpensHTTP reports whether the properties do nothing but enable the schema registry or the
// console. The container then gets the same single-node defaults as one without any properties.
//
// For compatibility, the result is false if only web.listener is set. Existing containers use that
// configuration, and the single-node defaults would give them a different data directory.
func (s *Settings) onlyOpensHTTP() bool {
	for key := range s.Properties {
		if !strings.HasPrefix(key, "schema.registry.") && !strings.HasPrefix(key, "web.") {
			return false
		}
	}
	return s.Properties[registryKey] != "" || s.Properties["web.console"] == "insecure"
}

// refuseRegistryImage rejects the environment variables that secure Confluent's Schema Registry
// image, if this node runs a registry. gregor does not apply them, so they would protect nothing.
// SCHEMA_REGISTRY_KAFKASTORE_* is allowed: it configures a connection to Kafka, which the built-in
// registry does not need.
func (s *Settings) refuseRegistryImage() error {
	if s.Properties[registryKey] == "" {
		return nil
	}
	for _, name := range sortedNames(s.env) {
		key, ok := strings.CutPrefix(name, registryPrefix)
		if !ok || s.env[name] == "" || strings.HasPrefix(key, "KAFKASTORE_") {
			continue
		}
		if config.IsAboutSecurity(key) || key == "LISTENERS" && strings.Contains(s.env[name], "https:") {
			return fmt.Errorf("%s would protect nothing, because a broker does not read these variables; remove it, and use "+
				"KAFKA_SCHEMA_REGISTRY_AUTHENTICATION for logins, and https in KAFKA_SCHEMA_REGISTRY_LISTENER for TLS", name)
		}
	}
	return nil
}
