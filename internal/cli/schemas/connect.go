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
	isOnlyForBrokers := !hasRegistrySettings(props)
	if o.url.Seen() {
		props[client.RegistryURLKey] = o.url.Value()
	}
	if isOnlyForBrokers {
		if err := adoptBrokerSettings(props); err != nil {
			return nil, err
		}
	}
	return client.Registry(props, warnings)
}

func hasRegistrySettings(props map[string]string) bool {
	for key := range props {
		if strings.HasPrefix(key, client.RegistryPrefix) || strings.HasPrefix(key, "basic.auth.") || strings.HasPrefix(key, "bearer.auth.") {
			return true
		}
	}
	return false
}

// adoptBrokerSettings lets the file of the other tools work here too, since gregor's registry has the cluster's certificates and users.
// It needs TLS: SCRAM never sends the password, but a Basic login does.
func adoptBrokerSettings(props map[string]string) error {
	protocol := strings.ToUpper(props["security.protocol"])
	ofTLS := tool.Below(props, "ssl.")
	if len(ofTLS) == 0 && (protocol == "" || protocol == "PLAINTEXT") {
		return nil
	}
	if !client.IsHTTPS(props[client.RegistryURLKey]) {
		return errors.New("the settings for TLS or SASL are used for the registry only if --url begins with https://; " +
			"to send the password without TLS, add --command-property basic.auth.credentials.source=SASL_INHERIT")
	}
	for key, value := range ofTLS {
		props[client.RegistryPrefix+"ssl."+key] = value
	}
	switch {
	case !strings.HasPrefix(protocol, "SASL_"):
	case props["sasl.mechanism"] == "OAUTHBEARER":
		props["bearer.auth.credentials.source"] = "SASL_OAUTHBEARER_INHERIT"
	default:
		props["basic.auth.credentials.source"] = "SASL_INHERIT"
	}
	return nil
}
