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

	"gregor/internal/auth/clientconfig"
	"gregor/internal/auth/proxy"
	"gregor/internal/auth/tls"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
)

// Prefix is the optional prefix of the settings of a schema registry client. It is required
// for ssl.* settings, which otherwise apply to the broker connections.
const Prefix = "schema.registry."

// The setting that names a schema registry, and its default in Confluent's tools.
const (
	URLKey     = Prefix + "url"
	DefaultURL = "http://localhost:8081"
)

// connectTimeout is the default of http.connect.timeout.ms.
const connectTimeout = 10 * time.Second

// IsSetting reports whether [FromProperties] reads a setting, other than one of SASL or of Java.
func IsSetting(name string) bool {
	prefixes := []string{Prefix, "basic.auth.", "bearer.auth.", "request.header."}
	names := []string{"proxy.host", "proxy.port", "http.connect.timeout.ms", "http.read.timeout.ms", "max.retries", "retries.wait.ms"}
	return slices.Contains(names, name) || slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

// FromProperties makes a client from the settings of Confluent's Java client, whose references to
// config providers are already resolved. java is nil if props include Java's options. The client
// keeps no connection open.
func FromProperties(props map[string]string, java jvm.Options, warnings io.Writer) (*Client, error) {
	s, err := readProperties(props, java)
	if err != nil {
		return nil, err
	}
	o := Options{URLs: strings.Split(s["url"], ","), Header: s.header()}
	o.Timeout, err = clientconfig.Duration(s, "http.read.timeout.ms", time.Minute)
	if err != nil {
		return nil, err
	}
	o.RetryWait, err = clientconfig.Duration(s, "retries.wait.ms", time.Second)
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
	return New(o)
}

// IsHTTPS reports whether all URLs of a list use TLS.
func IsHTTPS(urls string) bool {
	return !slices.ContainsFunc(strings.Split(urls, ","), func(url string) bool {
		return !strings.HasPrefix(strings.ToLower(strings.TrimSpace(url)), "https://")
	})
}

// properties contains the settings of a registry client, with Prefix removed and the
// JVM options added.
type properties map[string]string

func readProperties(props map[string]string, java jvm.Options) (properties, error) {
	s := properties{}
	maps.Copy(s, props)
	s["url"] = DefaultURL
	maps.DeleteFunc(s, func(key, _ string) bool { return strings.HasPrefix(key, "ssl.") })
	maps.Copy(s, clientconfig.Below(props, Prefix))
	var uses config.Uses
	if strings.Contains(strings.ToLower(s["url"]), "https://") {
		uses |= config.UsesTLS
	}
	if strings.Contains(s[BearerSourceKey], "OAUTHBEARER") {
		uses |= config.UsesOAuth
	}
	config.AddJava(s, java)
	_, err := config.CheckJava(s, uses)
	return s, err
}

func (s properties) header() http.Header {
	header := http.Header{}
	for name, value := range clientconfig.Below(s, "request.header.") {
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

func (s properties) transport(warnings io.Writer) (http.RoundTripper, error) {
	if err := s.checkTLS(); err != nil {
		return nil, err
	}
	secure, err := tls.NewHTTPSClient(tls.Properties(s))
	if err != nil {
		return nil, fmt.Errorf("%sssl.*: %w", Prefix, err)
	}
	for _, text := range secure.Warnings() {
		fmt.Fprintln(warnings, "WARN", text)
	}
	proxies := s
	if s["proxy.host"] != "" {
		proxies = properties{"proxyHost": s["proxy.host"], "proxyPort": s["proxy.port"], "http.nonProxyHosts": ""}
	}
	routes, err := proxy.New(tls.Properties(proxies))
	if err != nil {
		return nil, err
	}
	timeout, err := clientconfig.Duration(s, "http.connect.timeout.ms", connectTimeout)
	if err != nil {
		return nil, err
	}
	return routes.Transport(&net.Dialer{Timeout: timeout}, registryHandshake(secure)), nil
}

// registryHandshake returns the TLS handshake for a schema registry. Handshake errors normally name
// the settings for broker connections, such as ssl.truststore.location. The returned function
// replaces them with the registry's settings.
func registryHandshake(secure *tls.Client) proxy.Handshake {
	names := strings.NewReplacer(" ssl.", " "+Prefix+"ssl.", "security.protocol=PLAINTEXT", "http://")
	return func(ctx context.Context, conn net.Conn, host string) (net.Conn, error) {
		secured, err := secure.Connect(ctx, conn, host)
		if err != nil {
			return nil, errors.New(names.Replace(err.Error()))
		}
		return secured, nil
	}
}

// checkTLS refuses the settings of TLS that would have no effect.
func (s properties) checkTLS() error {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		switch {
		case !strings.HasPrefix(name, "ssl.") || s[name] == "" || config.IsJava(name):
		case config.Lookup(config.ScopeBroker, name) == nil:
			return fmt.Errorf("%s%s is not a setting of TLS; correct or remove it", Prefix, name)
		case !IsHTTPS(s["url"]):
			return fmt.Errorf("%s%s asks for TLS, but a URL of the registry does not begin with https://", Prefix, name)
		}
	}
	withTLS := maps.Clone(s)
	withTLS["security.protocol"] = "SSL"
	if err := clientconfig.CheckProtection(withTLS); err != nil {
		return fmt.Errorf("%sssl.*: %w", Prefix, err)
	}
	return nil
}
