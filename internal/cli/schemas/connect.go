package schemas

import (
	"errors"
	"fmt"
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
	if isOnlyForBrokers {
		props, err = inheritSecurity(props, warnings)
		if err != nil {
			return nil, err
		}
	}
	return client.Registry(props, warnings)
}

// inheritSecurity applies the tool's Kafka TLS and SASL settings to its connection to the schema
// registry. It fails if there are such settings, but the registry's URL does not use HTTPS.
//
// The password must not be sent to a machine that is not a broker. So if bootstrap.servers is set
// and lacks the registry's host, the settings are not applied, and a warning is printed.
func inheritSecurity(props map[string]string, warnings io.Writer) (map[string]string, error) {
	urls, bootstrap := props[client.RegistryURLKey], props["bootstrap.servers"]
	protocol := strings.ToUpper(props["security.protocol"])
	isSecured := len(tool.Below(props, "ssl.")) > 0 || protocol != "" && protocol != "PLAINTEXT"
	switch {
	case !isSecured:
		return props, nil
	case !client.IsHTTPS(urls):
		return nil, errors.New("the settings for secured brokers are used for the registry only if --url begins with https://; " +
			"for a registry without TLS set the properties schema.registry.url and basic.auth.user.info")
	case bootstrap != "" && !client.IsOnHostsOf(bootstrap, urls):
		fmt.Fprintln(warnings,
			"WARN the settings ssl.* and sasl.* are not used for the registry, because it is on no host of bootstrap.servers; "+
				"set schema.registry.ssl.*, and basic.auth.credentials.source=SASL_INHERIT if it may get your password")
		return props, nil
	}
	return client.WithBrokerSecurity(props, props), nil
}
