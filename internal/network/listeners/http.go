package listeners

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
	"gregor/internal/base/holder"
	"gregor/internal/config"
)

// HTTPPort is the port of an HTTP server of the node.
type HTTPPort struct {
	// Listener describes the port as a Kafka listener. For https its protocol is SASL_SSL, because
	// such listeners ignore the global ssl.client.auth. Client certificates are then requested only
	// if listener.name.NAME.ssl.client.auth says so.
	config.Listener
	TLS *tls.Server // nil: plain HTTP

	set    *Set
	key    string
	scheme string
	bound  *net.TCPAddr // nil before Open
}

// PrepareHTTP parses the URL in the setting named key. For https it also loads the TLS settings of
// the listener with the given name. It does not open the port.
func (s *Set) PrepareHTTP(key, name string) (*HTTPPort, error) {
	text := s.o.Live.Load().String(key)
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Port() == "" || strings.TrimSuffix(text, "/") != u.Scheme+"://"+u.Host {
		return nil, fmt.Errorf("%s=%s: write it as http://HOST:PORT or https://HOST:PORT; without a host it listens on all addresses",
			key, text)
	}
	number, err := strconv.ParseUint(u.Port(), 10, 16)
	if err != nil {
		return nil, fmt.Errorf("%s=%s: the port must be from 0 to 65535", key, text)
	}
	p := &HTTPPort{set: s, key: key, scheme: u.Scheme}
	p.Listener = config.Listener{Name: name, Protocol: "PLAINTEXT", Host: u.Hostname(), Port: int(number)}
	if u.Scheme == "https" {
		p.Protocol = "SASL_SSL"
		if err := s.prepareHTTPS(p.Listener); err != nil {
			return nil, fmt.Errorf("%s: %w", key, err)
		}
		p.TLS = s.Security.Server(p.Listener)
	}
	return p, nil
}

// prepareHTTPS loads the TLS settings of l, unless another HTTP port with the same listener name
// has already loaded them.
func (s *Set) prepareHTTPS(l config.Listener) error {
	named := func(other config.Listener) bool { return other.Name == l.Name }
	if slices.ContainsFunc(slices.Concat(s.Configured.Broker, s.Configured.Controller), named) {
		return fmt.Errorf("https uses the settings listener.name.%s.*, so no other listener may be named %s; rename it",
			strings.ToLower(l.Name), l.Name)
	}
	if s.Security.Server(l) != nil {
		return nil
	}
	return s.Security.Prepare(l)
}

// Open opens the port by calling listen. The caller must wrap the returned listener in TLS, if
// configured, and close it.
func (p *HTTPPort) Open(ctx context.Context, listen func(ctx context.Context, addr string) (net.Listener, error)) (net.Listener, error) {
	socket, err := listen(ctx, p.Addr())
	if err != nil {
		return nil, p.explain(err)
	}
	p.bound = socket.Addr().(*net.TCPAddr)
	if p.TLS != nil {
		return tls.PortForHTTPS(socket), nil
	}
	return socket, nil
}

func (p *HTTPPort) explain(err error) error {
	if holder.IsAddrInUse(err) {
		if process, ok := holder.OfPort(p.Port); ok {
			err = fmt.Errorf("%w by %s", err, process)
		}
	}
	return fmt.Errorf("cannot open %s=%s://%s: %w; choose another port", p.key, p.scheme, p.Addr(), err)
}

// URL returns the URL of the open port, with the port number that was actually bound.
func (p *HTTPPort) URL() string {
	return p.scheme + "://" + net.JoinHostPort(cmp.Or(p.Host, "localhost"), strconv.Itoa(p.bound.Port))
}

// SocketURL is like URL, but uses an IP address, so that this process can reach the port without
// DNS.
func (p *HTTPPort) SocketURL() string {
	addr := *p.bound
	if addr.IP.IsUnspecified() {
		addr.IP = net.IPv4(127, 0, 0, 1)
	}
	return (&url.URL{Scheme: p.scheme, Host: addr.String()}).String()
}

// Hosts returns the names that the port accepts in a Host header: the given names, and the node's
// own. If no names are given and the port is not on a loopback address, it returns nil, which means
// that any name is accepted. The port must be open.
func (p *HTTPPort) Hosts(allowed []string) []string {
	if len(allowed) == 0 && !p.bound.IP.IsLoopback() {
		return nil
	}
	hosts := append(slices.Clone(allowed), p.Host)
	// Allow the advertised host names in the Host header, because tools connect by these names. A
	// malicious website does not control them, so it cannot use them for DNS rebinding.
	for _, l := range slices.Concat(p.set.Configured.Advertised, p.set.Advertised()) {
		hosts = append(hosts, l.Host)
	}
	return hosts
}

// Blocked reports whether the port must refuse all clients, because one of its security settings
// contains a ${...} reference that cannot be resolved. Without that setting, TLS might admit
// clients that it should refuse.
func (p *HTTPPort) Blocked() bool { return p.set.o.Live.Blocked(p.Name) }
