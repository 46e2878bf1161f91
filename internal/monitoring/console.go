package monitoring

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"gregor/internal/auth/tls"
	"gregor/internal/config"
	"gregor/internal/listeners"
	"gregor/internal/peer"
	"gregor/internal/web"
	"gregor/internal/web/console"
	"gregor/internal/web/console/pages"
)

// consoleAddressKey is the setting that has the console's address.
func consoleAddressKey(v *config.Values) string {
	if v.String(consoleKey) != "" {
		return consoleKey
	}
	return listenerKey
}

// newConsole makes the console a client of one of this broker's listeners. It refuses settings that would let strangers in, or send
// passwords over the network in the clear.
func (h *Listener) newConsole(v *config.Values) (web.Console, error) {
	key := consoleAddressKey(v)
	address, err := url.Parse(v.String(key))
	if err != nil {
		return nil, err
	}
	l, err := h.consoleListener(v.String("web.console.listener.name"))
	if err != nil {
		return nil, err
	}
	o := console.Options{Addr: h.o.Listeners.Addr(l.Name), HTTPS: address.Scheme == "https", Audit: h.o.Audit, Logger: h.o.Logger, Node: pages.Node{ID: h.parts.NodeID}}
	switch open, local := v.String("web.console") == "open", console.IsLoopback(address.Hostname()); {
	case open && !local:
		return nil, fmt.Errorf("web.console=open lets in everybody who reaches %s=%s; listen on localhost, or set web.console=login", key, address)
	case open && listeners.UsesSASL(l):
		return nil, fmt.Errorf("web.console=open has no password for listener %s; set web.console=login, or choose another web.console.listener.name", l.Name)
	case !open && !local && !o.HTTPS:
		return nil, fmt.Errorf("web.console=login would receive passwords unencrypted at %s=%s; use https, or listen on localhost", key, address)
	case !open && !listeners.UsesSASL(l):
		return nil, fmt.Errorf("web.console=login cannot check passwords at listener %s, which has no SASL; set web.console.listener.name to one that has", l.Name)
	case !open:
		if o.Mechanisms = console.PasswordMechanisms(listeners.LoginAt(v, l).Mechanisms()); len(o.Mechanisms) == 0 {
			return nil, fmt.Errorf("web.console=login needs passwords at listener %s; add SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN to sasl.enabled.mechanisms", l.Name)
		}
	}
	if o.Dial, err = h.consoleDialer(l); err != nil {
		return nil, fmt.Errorf("web.console cannot use listener %s: %w", l.Name, err)
	}
	if v.HasAuthorizer() {
		o.Node.SuperUsers, o.Node.AllowUnguarded = v.SuperUsers(), v.Bool("allow.everyone.if.no.acl.found")
	}
	o.Node.ZooKeeperContact = h.parts.Probes.ZooKeeperContact
	return console.New(o)
}

// consoleListener finds an advertised listener by its name. Without a name it is the first for clients: the one between brokers is
// chosen only if there is no other.
func (h *Listener) consoleListener(name string) (config.Listener, error) {
	var names []string
	all := slices.DeleteFunc(slices.Clone(h.o.Listeners.Configured.Broker), func(l config.Listener) bool { return h.o.Listeners.Addr(l.Name) == "" })
	for _, l := range all {
		if strings.EqualFold(l.Name, name) || name == "" && l.Name != h.o.Listeners.Configured.InterBroker && l.Name != h.o.Listeners.Configured.ControlPlane {
			return l, nil
		}
		names = append(names, l.Name)
	}
	if name == "" && h.o.Listeners.Configured.InterBroker != "" {
		return h.consoleListener(h.o.Listeners.Configured.InterBroker)
	}
	return config.Listener{}, fmt.Errorf("web.console.listener.name=%s is no advertised listener of this broker; use %s", name, strings.Join(names, " or "))
}

// consoleDialer trusts what the listener trusts, but has no key store: with the broker's certificate every visitor would be the broker.
func (h *Listener) consoleDialer(l config.Listener) (peer.Dialer, error) {
	if !listeners.UsesTLS(l) {
		return peer.DialTCP, nil
	}
	settings := listeners.TLSSettings(h.o.Live.Load, l)
	if auth, _ := settings("ssl.client.auth"); strings.EqualFold(auth, "required") {
		return nil, errors.New("it requires a certificate (ssl.client.auth), and the console has none; choose another web.console.listener.name")
	}
	client, err := tls.NewClient(func(key string) (string, bool) {
		if strings.HasPrefix(key, "ssl.key") {
			return "", false
		}
		return settings(key)
	})
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := peer.DialTCP(ctx, addr)
		if err != nil {
			return nil, err
		}
		host, _, _ := net.SplitHostPort(addr)
		secured, err := client.Connect(ctx, conn, host)
		if err != nil {
			_ = conn.Close()
		}
		return secured, err
	}, nil
}
