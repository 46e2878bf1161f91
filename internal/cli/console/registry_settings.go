package console

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

// settingsOfRegistry returns the settings for the connection to the schema registry. own has the
// properties of a message reader or formatter.
func settingsOfRegistry(c *client.Connection, own map[string]string, warnings io.Writer) (map[string]string, error) {
	props, err := c.ForRegistry(own[client.RegistryURLKey], own, warnings)
	if errors.Is(err, client.ErrNoRegistry) {
		return nil, fmt.Errorf("%w. Give --property schema.registry.url=URL, or use a profile that has a registry.", err)
	}
	return kafkaClient{c.Bootstrap.Value(), props}.registrySettings(own), err
}

// kafkaClient holds the settings of a tool's connection to the brokers.
type kafkaClient struct {
	bootstrap string
	props     map[string]string
}

// registrySettings returns the settings for the connection to the schema registry. It starts with
// the Kafka client's properties. The argument has the properties of a message reader or formatter,
// which take precedence.
//
// Two rules keep credentials from reaching the wrong server:
//   - If the two sets of properties name different registries, the Kafka client's registry
//     credentials are not used.
//   - The credentials for the brokers are reused for the registry only if the registry uses HTTPS,
//     and runs on a bootstrap host.
func (k kafkaClient) registrySettings(own map[string]string) map[string]string {
	theirURL, ownURL := k.props[client.RegistryURLKey], own[client.RegistryURLKey]
	prefixes := []string{"sasl.", "config.providers"}
	if theirURL == "" || ownURL == "" || theirURL == ownURL {
		prefixes = append(prefixes, client.RegistryPrefix, "basic.auth.", "bearer.auth.")
	}
	props := tool.Merge(k.props)
	maps.DeleteFunc(props, func(key, _ string) bool {
		return !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
	})
	maps.Copy(props, own)
	if theirURL == "" && client.IsHTTPS(ownURL) && client.IsOnHostsOf(k.bootstrap, ownURL) {
		return client.WithBrokerSecurity(props, k.props)
	}
	return props
}

// checkSupported rejects the settings of Confluent's serializers that these tools do not implement.
func checkSupported(props map[string]string) error {
	if len(tool.Below(props, "ssl.")) > 0 && len(tool.Below(props, client.RegistryPrefix+"ssl.")) == 0 && props["security.protocol"] == "" {
		return errors.New(
			"ssl.* has no effect on a reader or formatter; write schema.registry.ssl.* for the registry, or use --command-config for the brokers")
	}
	if props["use.latest.with.metadata"] != "" {
		return errors.New("use.latest.with.metadata is not supported; a producer can choose its schema with value.schema.version")
	}
	if preserve, _ := boolean(props, "preserve.json.field.name", false); preserve {
		return errors.New(
			"preserve.json.field.name is not supported; remove it to get the JSON names of the fields, such as orderId for order_id")
	}
	if class := props["context.name.strategy"]; class != "" && class != "io.confluent.kafka.serializers.context.NullContextNameStrategy" {
		return errors.New("context.name.strategy is a Java class that cannot be loaded here; end schema.registry.url with /contexts/.NAME")
	}
	return nil
}

// boolean parses a boolean property. Like Confluent's serializers, it accepts only true and false.
func boolean(props map[string]string, key string, fallback bool) (bool, error) {
	text, isSet := props[key]
	switch word := strings.ToLower(strings.TrimSpace(text)); {
	case !isSet:
		return fallback, nil
	case word == "true", word == "false":
		return word == "true", nil
	}
	return false, fmt.Errorf("%s is %q, but must be true or false", key, text)
}
