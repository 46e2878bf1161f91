package client

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"gregor/internal/cli/tool"
	registry "gregor/internal/registry/client"
)

// RegistryTarget holds the options of a command that talks only to a schema registry.
type RegistryTarget struct {
	connection *Connection
	url        *tool.Flag
}

// NewRegistryTarget declares --url, --command-config, --profile and --command-property.
func NewRegistryTarget(f *tool.Flags) *RegistryTarget {
	url := f.String("url", "url,...",
		"The registry. Without this option: "+RegistryURLKey+", that of the profile, or "+DefaultRegistryURL+".")
	f.Alias(url, "registry")
	c := newConnection(f, new(tool.Flag))
	c.isOnlyForRegistry = true
	c.IsComplete = func() bool { return url.Seen() || c.Sets(RegistryURLKey) }
	c.Config.Help = "A properties file with the settings of Confluent's clients: " +
		RegistryURLKey + ", basic.auth.*, bearer.auth.*, schema.registry.ssl.*."
	f.String("command-property", "key=value",
		"A single setting, as in the file of --command-config. It wins over that file. May be repeated.").Repeatable()
	return &RegistryTarget{connection: c, url: url}
}

// Connect creates the client of the registry.
func (t *RegistryTarget) Connect(warnings io.Writer) (*registry.Client, error) {
	props, err := t.connection.ForRegistry(t.url.Value(), nil, warnings)
	if errors.Is(err, ErrNoRegistry) {
		return nil, fmt.Errorf("%w. Give --url or --profile, or add the profile with --registry.", err)
	}
	if err != nil {
		return nil, err
	}
	urls, isSet := props[RegistryURLKey]
	if !isSet {
		urls = DefaultRegistryURL
	}
	urls = cmp.Or(t.url.Value(), urls)
	if isOnlyForSecuredBrokers(props) && !IsHTTPS(urls) {
		return nil, errors.New("the settings for secured brokers are used for the registry only if --url begins with https://; " +
			"for a registry without TLS set the properties schema.registry.url and basic.auth.user.info")
	}
	return Registry(inheritSecurity(props, props[BootstrapKey], urls, warnings), warnings)
}
