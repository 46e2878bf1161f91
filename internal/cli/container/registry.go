package container

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"gregor/internal/auth/sasl"
	"gregor/internal/cli/container/images"
	"gregor/internal/cli/tool"
)

const registryPrefix = "SCHEMA_REGISTRY_"

// Registry derives the settings of a schema registry that runs beside the brokers. They have the
// names of Confluent's registry.
func (c *Container) Registry() (*Settings, error) {
	s := c.newSettings()
	isBitnami := c.signOf(images.BitnamiRegistry) != ""
	if err := c.readFileVariables(func(name string) bool { return isBitnami && strings.HasPrefix(name, registryPrefix) }); err != nil {
		return nil, err
	}
	if err := s.addMountedFile(images.Registry); err != nil {
		return nil, err
	}
	for _, variable := range sortedNames(c.env) {
		key := propertyName(images.Registry, registryPrefix, variable)
		if key == "" || c.isServiceLink(variable) {
			continue
		}
		value, err := propertyValue(c.env[variable])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", variable, err)
		}
		s.set(key, value, variable)
	}
	if s.Properties["kafkastore.bootstrap.servers"]+s.Properties["kafkastore.connection.url"] == "" {
		return nil, fmt.Errorf("this container is a schema registry, but knows no broker: set %sKAFKASTORE_BOOTSTRAP_SERVERS, "+
			"or %s=broker if it is a broker", registryPrefix, RoleVariable)
	}
	if isBitnami {
		s.addBitnamiRegistry()
	}
	return s, s.checkOtherFiles(images.Registry)
}

// addBitnamiRegistry adds the settings that Bitnami's image derives: the protocol of the brokers,
// the login there, and the mounted stores.
func (s *Settings) addBitnamiRegistry() {
	const login = registryPrefix + "KAFKA_SASL_"
	if protocol, _, ok := strings.Cut(s.Properties["kafkastore.bootstrap.servers"], "://"); ok {
		s.setDefault("kafkastore.security.protocol", protocol, registryPrefix+"KAFKA_BROKERS")
	}
	names := splitList(cmp.Or(s.env[login+"USERS"], s.env[login+"USER"]))
	passwords := splitList(cmp.Or(s.env[login+"PASSWORDS"], s.env[login+"PASSWORD"]))
	if len(names) > 0 && len(passwords) > 0 {
		s.setDefault("kafkastore.sasl.mechanism", sasl.Plain, "")
		module := loginModule(s.Properties["kafkastore.sasl.mechanism"], user{name: names[0], password: passwords[0]}, nil)
		s.setDefault("kafkastore.sasl.jaas.config", module, login+"USERS")
	}
	for prefix, name := range map[string]string{"kafkastore.ssl.": "schema-registry.", "ssl.": "ssl."} {
		for _, store := range []string{"keystore", "truststore"} {
			if file := s.path(path.Join(images.BitnamiRegistryCerts, name+store+".jks")); tool.MayExist(file) {
				s.setDefault(prefix+store+".location", file, "")
			}
		}
	}
}
