package container

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
)

const registryKey = "schema.registry.listener"

// onlyOpensHTTP reports whether the properties do nothing but turn on the schema registry or the console of a container. Then the node
// keeps the defaults of a single node. web.listener alone does not count: containers with only that have their data in another directory.
func (s *Settings) onlyOpensHTTP() bool {
	for key := range s.Properties {
		if !strings.HasPrefix(key, "schema.registry.") && !strings.HasPrefix(key, "web.") {
			return false
		}
	}
	return s.Properties[registryKey] != "" || s.Properties["web.console"] == "insecure"
}

// refuseRegistryImage refuses the variables with which the image of Confluent's registry protects its port, if this node has a registry.
// Those for its connection to Kafka have nothing to protect here.
func (s *Settings) refuseRegistryImage(env map[string]string) error {
	if s.Properties[registryKey] == "" {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		key, ok := strings.CutPrefix(name, "SCHEMA_REGISTRY_")
		if !ok || env[name] == "" || strings.HasPrefix(key, "KAFKASTORE_") {
			continue
		}
		if config.IsAboutSecurity(key) || key == "LISTENERS" && strings.Contains(env[name], "https:") {
			return fmt.Errorf("%s would protect nothing, because the variables of Confluent's registry are not read; remove it, and use "+
				"KAFKA_SCHEMA_REGISTRY_AUTHENTICATION for logins, and https in KAFKA_SCHEMA_REGISTRY_LISTENER for TLS", name)
		}
	}
	return nil
}
