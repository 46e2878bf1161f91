package monitoring

import (
	"context"
	cryptotls "crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"gregor/internal/admin/console"
	"gregor/internal/auth/tls"
	"gregor/internal/config"
	"gregor/internal/network/listeners"
	"gregor/internal/network/peer"
	"gregor/internal/registry/client"
)

const (
	registryPrefix   = "web.console.schema.registry."
	registryURLKey   = "web.console.schema.registry.url"
	registryUserKey  = "web.console.schema.registry.basic.auth.user.info"
	registryTokenKey = "web.console.schema.registry.bearer.auth.token"
)

func registryTLSKeys() []string {
	return []string{
		"web.console.schema.registry.ssl.truststore.location", "web.console.schema.registry.ssl.truststore.type",
		"web.console.schema.registry.ssl.truststore.password", "web.console.schema.registry.ssl.keystore.location",
		"web.console.schema.registry.ssl.keystore.type", "web.console.schema.registry.ssl.keystore.password",
		"web.console.schema.registry.ssl.key.password",
	}
}

// consoleRegistry returns the schema registry for the console: the registry in
// web.console.schema.registry.url, or else this broker's built-in registry. It returns nil if there
// is neither.
func (h *Listener) consoleRegistry(v *config.Values) (*console.Registry, error) {
	if err := checkRegistrySettings(v); err != nil {
		return nil, err
	}
	transport := &http.Transport{MaxIdleConnsPerHost: 4, IdleConnTimeout: 30 * time.Second, TLSHandshakeTimeout: registryDialTimeout}
	if v.String(registryURLKey) != "" {
		return otherRegistry(v, transport)
	}
	if h.parts.RegistrySocketURL == "" {
		return nil, nil
	}
	// Skipping verification is safe: the URL contains the numeric address of a socket that this
	// process holds, so neither DNS nor the network can redirect the connection. The console
	// presents no client certificate, so a registry that requires one refuses the console like any
	// other client.
	transport.TLSClientConfig = &cryptotls.Config{InsecureSkipVerify: true}
	return &console.Registry{Options: client.Options{URLs: []string{h.parts.RegistrySocketURL}, Transport: transport}, Own: true}, nil
}

const registryDialTimeout = 10 * time.Second

// checkRegistrySettings validates the console's settings for a schema registry. It refuses security
// settings that would have no effect.
func checkRegistrySettings(v *config.Values) error {
	for name := range v.Extra() {
		if strings.HasPrefix(name, registryPrefix) {
			return fmt.Errorf("there is no setting %s; correct or remove it", name)
		}
	}
	urls := strings.ToLower(v.String(registryURLKey))
	if strings.Contains(urls, "@") {
		return fmt.Errorf("%s is not secret, so it must not have a password; put USER:PASSWORD into %s", registryURLKey, registryUserKey)
	}
	for _, key := range append(registryTLSKeys(), registryUserKey, registryTokenKey) {
		text, _ := v.Text(key)
		switch {
		case text == "":
		case urls == "":
			return fmt.Errorf("%s has no effect without %s; set that, or remove it", key, registryURLKey)
		case strings.Contains(key, ".ssl.") && strings.Contains(urls, "http://"):
			return fmt.Errorf("%s has no effect with http; use https in %s, or remove it", key, registryURLKey)
		case key == registryUserKey && strings.Index(text, ":") < 1:
			return fmt.Errorf("write %s as USER:PASSWORD", key)
		}
	}
	return nil
}

// otherRegistry configures the client for an external schema registry. It uses only the
// web.console.schema.registry.* settings, and never the broker's key store.
func otherRegistry(v *config.Values, transport *http.Transport) (*console.Registry, error) {
	trust, err := tls.NewClient(func(key string) (string, bool) {
		if strings.HasPrefix(key, "ssl.") {
			key = registryPrefix + key
		}
		return v.Text(key)
	})
	if err != nil {
		return nil, fmt.Errorf("%sssl.*: %w", registryPrefix, err)
	}
	transport.DialTLSContext = func(ctx context.Context, _, addr string) (net.Conn, error) {
		// The dial needs its own timeout, because net/http does not cancel it when the request
		// ends.
		ctx, cancel := context.WithTimeout(ctx, registryDialTimeout)
		defer cancel()
		return listeners.WithTLS(peer.DialTCP, trust)(ctx, addr)
	}
	o := client.Options{URLs: strings.Split(v.String(registryURLKey), ","), Transport: transport}
	login, _ := v.Text(registryUserKey)
	o.User, o.Password, _ = strings.Cut(login, ":")
	if token, _ := v.Text(registryTokenKey); token != "" {
		o.Token = func(context.Context) (string, error) { return token, nil }
	}
	return &console.Registry{Options: o}, nil
}
