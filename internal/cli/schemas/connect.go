package schemas

import (
	"errors"
	"io"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	registry "gregor/internal/registry/client"
)

func (o *options) connect(warnings io.Writer) (*registry.Client, error) {
	var props map[string]string
	var err error
	if o.config.Seen() {
		props, err = client.LoadClient(o.config.Value())
		if err != nil {
			return nil, err
		}
	}
	props, err = client.WithOverrides(props, o.property.Values())
	if err != nil {
		return nil, err
	}
	isOnlyForBrokers := len(tool.Below(props, client.RegistryPrefix)) == 0
	if o.url.Seen() {
		props[client.RegistryURLKey] = o.url.Value()
	}
	protocol := strings.ToUpper(props["security.protocol"])
	switch {
	case !isOnlyForBrokers:
	case client.IsHTTPS(props[client.RegistryURLKey]):
		props = client.WithBrokerSecurity(props, props)
	case len(tool.Below(props, "ssl.")) > 0, protocol != "" && protocol != "PLAINTEXT":
		return nil, errors.New("the settings for secured brokers are used for the registry only if --url begins with https://; " +
			"for a registry without TLS set the properties schema.registry.url and basic.auth.user.info")
	}
	return client.Registry(props, warnings)
}
