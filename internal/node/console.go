package node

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
	"gregor/internal/peer"
	"gregor/internal/web"
	"gregor/internal/web/console"
	"gregor/internal/web/console/pages"
)

// newConsole makes the console a client of one of this broker's listeners. It refuses settings that would let strangers in, or send
// passwords over the network in the clear.
func (n *Node) newConsole(v *config.Values) (web.Console, error) {
	address, err := url.Parse(v.String("web.listener"))
	if err != nil {
		return nil, err
	}
	l, err := n.consoleListener(v.String("web.console.listener.name"))
	if err != nil {
		return nil, err
	}
	o := console.Options{Addr: n.Addr(l.Name), HTTPS: address.Scheme == "https", Logger: n.log, Node: pages.Node{ID: n.id.nodeID}}
	switch open, local := v.String("web.console") == "open", console.IsLoopback(address.Hostname()); {
	case open && !local:
		return nil, fmt.Errorf("web.console=open lets in everybody who reaches web.listener=%s; listen on localhost, or set web.console=login", address)
	case open && usesSASL(l):
		return nil, fmt.Errorf("web.console=open has no password for listener %s; set web.console=login, or choose another web.console.listener.name", l.Name)
	case !open && !local && !o.HTTPS:
		return nil, fmt.Errorf("web.console=login would receive passwords unencrypted at web.listener=%s; use https, or listen on localhost", address)
	case !open && !usesSASL(l):
		return nil, fmt.Errorf("web.console=login cannot check passwords at listener %s, which has no SASL; set web.console.listener.name to one that has", l.Name)
	case !open:
		if o.Mechanisms = console.PasswordMechanisms(loginAt(v, l).Mechanisms()); len(o.Mechanisms) == 0 {
			return nil, fmt.Errorf("web.console=login needs passwords at listener %s; add SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN to sasl.enabled.mechanisms", l.Name)
		}
	}
	if o.Dial, err = n.consoleDialer(l); err != nil {
		return nil, fmt.Errorf("web.console cannot use listener %s: %w", l.Name, err)
	}
	if v.HasAuthorizer() {
		o.Node.SuperUsers, o.Node.AllowUnguarded = v.SuperUsers(), v.Bool("allow.everyone.if.no.acl.found")
	}
	if n.zoo != nil {
		o.Node.ZooKeeperContact = n.zoo.Contact
	}
	return console.New(o)
}

// consoleListener finds an advertised listener by its name. Without a name it is the first for clients: the one between brokers is
// chosen only if there is no other.
func (n *Node) consoleListener(name string) (config.Listener, error) {
	var names []string
	all := slices.DeleteFunc(slices.Clone(n.ls.Broker), func(l config.Listener) bool { return n.Addr(l.Name) == "" })
	for _, l := range all {
		if strings.EqualFold(l.Name, name) || name == "" && l.Name != n.ls.InterBroker && l.Name != n.ls.ControlPlane {
			return l, nil
		}
		names = append(names, l.Name)
	}
	if name == "" && n.ls.InterBroker != "" {
		return n.consoleListener(n.ls.InterBroker)
	}
	return config.Listener{}, fmt.Errorf("web.console.listener.name=%s is no advertised listener of this broker; use %s", name, strings.Join(names, " or "))
}

// consoleDialer trusts what the listener trusts, but has no key store: with the broker's certificate every visitor would be the broker.
func (n *Node) consoleDialer(l config.Listener) (peer.Dialer, error) {
	if !usesTLS(l) {
		return peer.DialTCP, nil
	}
	settings := listenerSettings(n.live.Load, l)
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
