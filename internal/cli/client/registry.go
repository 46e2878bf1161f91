package client

import (
	"io"
	"net/http"

	"gregor/internal/cli/tool"
	"gregor/internal/config"
	registry "gregor/internal/registry/client"
)

// The setting that names a schema registry, and its default in Confluent's tools.
const (
	RegistryURLKey     = registry.URLKey
	DefaultRegistryURL = registry.DefaultURL
)

// RegistryPrefix is the prefix of the settings of a schema registry client.
const RegistryPrefix = registry.Prefix

// Registry makes a client of a schema registry from the settings of Confluent's Java client. It
// keeps no connection open.
func Registry(props map[string]string, warnings io.Writer) (*registry.Client, error) {
	props, err := config.ResolveClient(props, javaOptions())
	if err != nil {
		return nil, err
	}
	return registry.FromProperties(props, javaOptions(), warnings)
}

// ExplainRegistry formats an error from a schema registry. It escapes control characters, and adds
// advice if the login failed.
func ExplainRegistry(err error) string {
	text := tool.Cell(err.Error())
	if registry.Status(err) == http.StatusUnauthorized {
		text += ". Log in at the registry with the property basic.auth.user.info=USER:PASSWORD, bearer.auth.token=TOKEN, " +
			"or basic.auth.credentials.source=SASL_INHERIT for the same user as at the brokers"
	}
	return text
}

// IsHTTPS reports whether all URLs of a list use TLS.
func IsHTTPS(urls string) bool { return registry.IsHTTPS(urls) }
