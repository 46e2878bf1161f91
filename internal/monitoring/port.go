package monitoring

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/auth/tls"
	"gregor/internal/config"
	"gregor/internal/web"
)

// The settings with the addresses of the HTTP ports.
const (
	listenerKey = "web.listener"
	consoleKey  = "web.console.listener"
)

// openPort opens the address in one of those settings, and serves it with these options. It also returns the address that it has got.
func (h *Listener) openPort(ctx context.Context, key string, o web.Options) (server *web.Server, address string, err error) {
	v := h.o.Live.Load()
	text := v.String(key)
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Port() == "" || strings.TrimSuffix(text, "/") != u.Scheme+"://"+u.Host {
		return nil, "", fmt.Errorf("%s=%s: write it as http://HOST:PORT or https://HOST:PORT; without a host it listens on all addresses", key, text)
	}
	if u.Scheme == "https" {
		// With SASL_SSL only listener.name.web.ssl.client.auth asks clients for certificates.
		l := config.Listener{Name: config.WebListener, Protocol: "SASL_SSL", Host: u.Hostname()}
		l.Port, _ = strconv.Atoi(u.Port())
		if err := h.prepareTLS(l); err != nil {
			return nil, "", fmt.Errorf("%s: %w", key, err)
		}
		o.TLS = h.o.Listeners.Security.Server(l).HTTPS()
		o.Blocked = func() bool { return h.o.Live.Blocked(l.Name) }
	}
	port, err := new(net.ListenConfig).Listen(ctx, "tcp", u.Host)
	if err != nil {
		return nil, "", fmt.Errorf("cannot open %s=%s: %w; choose another port", key, text, err)
	}
	if o.TLS != nil {
		port = tls.PortForHTTPS(port)
	}
	bound := port.Addr().(*net.TCPAddr)
	if allowed := v.List("web.allowed.hosts"); len(allowed) > 0 || bound.IP.IsLoopback() {
		o.Hosts = append(slices.Clone(allowed), u.Hostname())
		for _, l := range slices.Concat(h.o.Listeners.Configured.Advertised, h.o.Listeners.Advertised()) { // the doctor asks under these names, which no other site has
			o.Hosts = append(o.Hosts, l.Host)
		}
	}
	o.Logger = h.o.Logger
	o.Problems = h.o.Problems
	address = u.Scheme + "://" + net.JoinHostPort(cmp.Or(u.Hostname(), "localhost"), strconv.Itoa(bound.Port))
	return web.Serve(port, o), address, nil
}

// prepareTLS reads the settings of TLS, which both ports share.
func (h *Listener) prepareTLS(l config.Listener) error {
	set := h.o.Listeners
	named := func(other config.Listener) bool { return other.Name == l.Name }
	if slices.ContainsFunc(slices.Concat(set.Configured.Broker, set.Configured.Controller), named) {
		return fmt.Errorf("https uses the settings listener.name.web.*, so no other listener may be named %s; rename it", l.Name)
	}
	if set.Security.Server(l) != nil {
		return nil
	}
	return set.Security.Prepare(l)
}
