package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/auth/proxy"
	"gregor/internal/auth/tls"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	registry "gregor/internal/registry/client"
)

// The setting that names a schema registry, and its default in Confluent's tools.
const (
	RegistryURLKey     = RegistryPrefix + "url"
	DefaultRegistryURL = "http://localhost:8081"
)

// RegistryPrefix is the optional prefix of the settings of a schema registry client. It is required
// for ssl.* settings, which otherwise apply to the broker connections.
const RegistryPrefix = "schema.registry."

// Registry makes a client of a schema registry from the settings of Confluent's Java client. It
// keeps no connection open.
func Registry(props map[string]string, warnings io.Writer) (*registry.Client, error) {
	s, err := readRegistrySettings(props)
	if err != nil {
		return nil, err
	}
	o := registry.Options{URLs: strings.Split(s["url"], ","), Header: s.header()}
	o.Timeout, err = Duration(s, "http.read.timeout.ms", time.Minute)
	if err != nil {
		return nil, err
	}
	o.RetryWait, err = Duration(s, "retries.wait.ms", time.Second)
	if err != nil {
		return nil, err
	}
	o.Retries, err = strconv.Atoi(cmp.Or(s["max.retries"], "3"))
	if err != nil {
		return nil, fmt.Errorf("max.retries is %q, but must be a number", s["max.retries"])
	}
	o.Transport, err = s.transport(warnings)
	if err != nil {
		return nil, err
	}
	if err := s.addLogin(&o); err != nil {
		return nil, err
	}
	return registry.New(o)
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
func IsHTTPS(urls string) bool {
	return !slices.ContainsFunc(strings.Split(urls, ","), func(url string) bool {
		return !strings.HasPrefix(strings.ToLower(strings.TrimSpace(url)), "https://")
	})
}

// registrySettings contains the settings of a registry client, with RegistryPrefix removed and the
// JVM options added.
type registrySettings map[string]string

func readRegistrySettings(props map[string]string) (registrySettings, error) {
	props, err := config.ResolveClient(props, javaOptions())
	if err != nil {
		return nil, err
	}
	s := tool.Merge(props, map[string]string{"url": DefaultRegistryURL})
	maps.DeleteFunc(s, func(key, _ string) bool { return strings.HasPrefix(key, "ssl.") })
	maps.Copy(s, tool.Below(props, RegistryPrefix))
	var uses config.Uses
	if strings.Contains(strings.ToLower(s["url"]), "https://") {
		uses |= config.UsesTLS
	}
	if strings.Contains(s[bearerSourceKey], "OAUTHBEARER") {
		uses |= config.UsesOAuth
	}
	return WithJava(s, uses)
}

func (s registrySettings) header() http.Header {
	header := http.Header{}
	for name, value := range tool.Below(s, "request.header.") {
		header.Set(name, value)
	}
	for key, name := range map[string]string{
		"bearer.auth.logical.cluster":  "target-sr-cluster",
		"bearer.auth.identity.pool.id": "Confluent-Identity-Pool-Id",
	} {
		if s[key] != "" {
			header.Set(name, s[key])
		}
	}
	return header
}

func (s registrySettings) transport(warnings io.Writer) (http.RoundTripper, error) {
	if err := s.checkTLS(); err != nil {
		return nil, err
	}
	secure, err := tls.NewHTTPSClient(tls.Properties(s))
	if err != nil {
		return nil, fmt.Errorf("%sssl.*: %w", RegistryPrefix, err)
	}
	for _, text := range secure.Warnings() {
		fmt.Fprintln(warnings, "WARN", text)
	}
	proxies := s
	if s["proxy.host"] != "" {
		proxies = registrySettings{"proxyHost": s["proxy.host"], "proxyPort": s["proxy.port"], "http.nonProxyHosts": ""}
	}
	routes, err := proxy.New(tls.Properties(proxies))
	if err != nil {
		return nil, err
	}
	timeout, err := Duration(s, "http.connect.timeout.ms", defaultUnreachable)
	if err != nil {
		return nil, err
	}
	return routes.Transport(&net.Dialer{Timeout: timeout}, registryHandshake(secure)), nil
}

// registryHandshake returns the TLS handshake for a schema registry. Handshake errors normally name
// the settings for broker connections, such as ssl.truststore.location. The returned function
// replaces them with the registry's settings.
func registryHandshake(secure *tls.Client) proxy.Handshake {
	names := strings.NewReplacer(" ssl.", " "+RegistryPrefix+"ssl.", "security.protocol=PLAINTEXT", "http://")
	return func(ctx context.Context, conn net.Conn, host string) (net.Conn, error) {
		secured, err := secure.Connect(ctx, conn, host)
		if err != nil {
			return nil, errors.New(names.Replace(err.Error()))
		}
		return secured, nil
	}
}

// checkTLS refuses the settings of TLS that would have no effect.
func (s registrySettings) checkTLS() error {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		switch {
		case !strings.HasPrefix(name, "ssl.") || s[name] == "" || config.IsJava(name):
		case config.Lookup(config.ScopeBroker, name) == nil:
			return fmt.Errorf("%s%s is not a setting of TLS; correct or remove it", RegistryPrefix, name)
		case !IsHTTPS(s["url"]):
			return fmt.Errorf("%s%s asks for TLS, but a URL of the registry does not begin with https://", RegistryPrefix, name)
		}
	}
	if err := checkProtection(tool.Merge(s, map[string]string{"security.protocol": "SSL"})); err != nil {
		return fmt.Errorf("%sssl.*: %w", RegistryPrefix, err)
	}
	return nil
}
