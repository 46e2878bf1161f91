package client

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"

	"gregor/internal/cli/tool"
)

// ErrNoRegistry means that a command needs a schema registry, but none is known for its cluster.
var ErrNoRegistry = errors.New("No schema registry is known for this cluster")

// ForRegistry returns the client's settings that a registry may get. urls is the registry that the
// command line names, or "". The result has the profile's settings and URL only if the registry is
// the profile's. Another port on the same host is another registry. later has the settings that the
// caller will put over the result, such as those of a formatter.
//
// If no registry is named anywhere, the caller may use DefaultRegistryURL, unless the cluster comes
// from the environment. Then the error is [ErrNoRegistry].
func (c *Connection) ForRegistry(urls string, later map[string]string, warnings io.Writer) (map[string]string, error) {
	own, err := c.ownSettings()
	if err != nil {
		return nil, err
	}
	urls = cmp.Or(urls, own[RegistryURLKey])
	p := c.profile
	switch {
	case urls == "" && (p == nil || p.Registry == "") && c.isSupplied:
		return nil, ErrNoRegistry
	case p == nil || urls == "" && p.Registry == "":
		return own, nil
	case urls == "" || p.hasRegistries(urls):
		usable := p.onRouteOf(later, warnings)
		return inheritSecurity(tool.Merge(usable.Settings, own), usable.Bootstrap, cmp.Or(urls, usable.Registry), warnings), nil
	case isSecured(p.Settings) || hasRegistryLogin(p.Settings):
		fmt.Fprintf(warnings, "WARN The login of the profile %s is not used for %s, which is not its registry.\n",
			p.name, WithoutLogin(urls))
	}
	return own, nil
}

// inheritSecurity returns the settings for the registry at urls. If props has settings only for the
// brokers, their TLS and SASL settings also apply to a registry with HTTPS.
//
// The password must not be sent to a machine that is not a broker. So if bootstrap is known and
// lacks the registry's host, the settings are not applied, and a warning is printed.
func inheritSecurity(props map[string]string, bootstrap, urls string, warnings io.Writer) map[string]string {
	withURL := tool.Merge(props, map[string]string{RegistryURLKey: urls})
	switch {
	case !isOnlyForSecuredBrokers(props) || !IsHTTPS(urls):
		return withURL
	case bootstrap != "" && !IsOnHostsOf(bootstrap, urls):
		fmt.Fprintln(warnings,
			"WARN the settings ssl.* and sasl.* are not used for the registry, because it is on no host of bootstrap.servers; "+
				"set schema.registry.ssl.*, and basic.auth.credentials.source=SASL_INHERIT if it may get your password")
		return withURL
	}
	return WithBrokerSecurity(withURL, props)
}

func isOnlyForSecuredBrokers(props map[string]string) bool {
	return isSecured(props) && len(tool.Below(props, RegistryPrefix)) == 0
}

func isSecured(props map[string]string) bool {
	protocol := strings.ToUpper(props["security.protocol"])
	return len(tool.Below(props, "ssl.")) > 0 || protocol != "" && protocol != "PLAINTEXT"
}

// hasRegistries reports whether each URL of a list is one of the profile's.
func (p *activeProfile) hasRegistries(urls string) bool {
	return p.Registry != "" && containsAll(strings.Split(WithoutLogin(p.Registry), ","), strings.Split(WithoutLogin(urls), ","))
}

// WithoutLogin returns a list of URLs without the parts that may be secret.
func WithoutLogin(urls string) string {
	list := strings.Split(urls, ",")
	for i, text := range list {
		list[i] = ""
		if u, err := url.Parse(strings.TrimSpace(text)); err == nil && u.Host != "" {
			list[i] = u.Scheme + "://" + strings.ToLower(u.Host) + strings.TrimRight(u.EscapedPath(), "/")
		}
	}
	return strings.Join(list, ",")
}
