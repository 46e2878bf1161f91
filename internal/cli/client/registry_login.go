package client

import (
	"net"
	"net/url"
	"strings"

	"gregor/internal/auth/clientconfig"
	"gregor/internal/auth/sasl"
	"gregor/internal/cli/tool"
	registry "gregor/internal/registry/client"
)

// WithBrokerSecurity returns a copy of props, the settings of a schema registry client. It fills in
// missing TLS and login settings from the broker connection, because gregor's registry shares the
// cluster's certificates and users. The caller must check IsHTTPS first: HTTP Basic authentication,
// unlike SCRAM, sends the password itself.
func WithBrokerSecurity(props, ofBrokers map[string]string) map[string]string {
	props = tool.Merge(props)
	if len(tool.Below(props, RegistryPrefix+"ssl.")) == 0 {
		for key, value := range tool.Below(ofBrokers, "ssl.") {
			props[RegistryPrefix+"ssl."+key] = value
		}
	}
	if _, useSASL, _ := clientconfig.Protocol(ofBrokers); !useSASL || hasRegistryLogin(props) {
		return props
	}
	switch ofBrokers["sasl.mechanism"] {
	case sasl.OAuthBearer:
		props[registry.BearerSourceKey] = "SASL_OAUTHBEARER_INHERIT"
	case sasl.Plain, sasl.ScramSHA256, sasl.ScramSHA512:
		props[registry.BasicSourceKey] = "SASL_INHERIT"
	}
	return props
}

// IsOnHostsOf reports whether every URL in a list points to the host of a bootstrap server. The
// broker credentials are meant only for those hosts.
func IsOnHostsOf(bootstrap, urls string) bool {
	hosts := map[string]bool{}
	for address := range strings.SplitSeq(bootstrap, ",") {
		host, _, err := net.SplitHostPort(strings.TrimSpace(address))
		hosts[host] = err == nil
	}
	for text := range strings.SplitSeq(urls, ",") {
		u, err := url.Parse(strings.TrimSpace(text))
		if err != nil || !hosts[u.Hostname()] {
			return false
		}
	}
	return true
}

func hasRegistryLogin(props map[string]string) bool {
	for key := range props {
		if strings.Contains(key, "basic.auth.") || strings.Contains(key, "bearer.auth.") {
			return true
		}
	}
	return strings.Contains(props[RegistryURLKey], "@")
}
