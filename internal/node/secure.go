package node

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"

	"gregor/internal/auth/tls"
	"gregor/internal/config"
	"gregor/internal/peer"
)

// secure has the TLS settings of this node's listeners, and of its connections to other nodes.
type secure struct {
	live func() *config.Values
	log  *slog.Logger

	mu      sync.Mutex
	servers map[string]*tls.Server // by listener
}

// listenerSettings are the ssl.* settings of one listener. Those that begin with listener.name.NAME. go before the general ones. Clients
// that log in with SASL are asked for certificates only if the listener's own setting says so, as in Kafka.
func listenerSettings(values func() *config.Values, l config.Listener) tls.Settings {
	prefix := "listener.name." + strings.ToLower(l.Name) + "."
	return func(key string) (string, bool) {
		v := values()
		if text, ok := v.Text(prefix + key); ok {
			return text, true
		}
		if v.Source(key) == config.SourceDefault || key == "ssl.client.auth" && usesSASL(l) {
			return "", false
		}
		return v.Text(key)
	}
}

func usesTLS(l config.Listener) bool { return l.Protocol == "SSL" || l.Protocol == "SASL_SSL" }

// secureConnections prepares the connections to other nodes.
func (n *Node) secureConnections() (err error) {
	n.secure = &secure{live: n.live.Load, log: n.log, servers: map[string]*tls.Server{}}
	n.live.Subscribe(func(_, _ *config.Values) { n.secure.reload() })
	if n.dialControllers, err = n.secure.dialer(n.dial, n.live.Load().ControllerListener()); err != nil {
		return err
	}
	for _, l := range n.ls.Broker {
		if l.Name == n.ls.InterBroker {
			n.dialBrokers, err = n.secure.dialer(n.dial, l)
		}
	}
	return err
}

// prepare reads the TLS settings of a listener, so that a mistake is found before the port is open.
func (s *secure) prepare(l config.Listener) error {
	if !usesTLS(l) {
		return nil
	}
	server, err := tls.NewServer(listenerSettings(s.live, l), s.log.With("listener", l.Name))
	if err != nil {
		return fmt.Errorf("listener %s: %w", l, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.servers[l.Name] = server
	return nil
}

// listener adds TLS to an open port, if its protocol asks for it.
func (s *secure) listener(l config.Listener, port net.Listener) net.Listener {
	if !usesTLS(l) {
		return port
	}
	return tls.NewListener(port, s.server(l))
}

// server returns the TLS side of a listener that has been prepared.
func (s *secure) server(l config.Listener) *tls.Server {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.servers[l.Name]
}

// Check tells whether the listeners could go on, and new ones be opened, with altered settings.
func (s *secure) Check(values *config.Values) error {
	ls, err := values.Listeners()
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range ls.Broker {
		if err := checkLogin(values, l); err != nil {
			return err
		}
		if !usesTLS(l) {
			continue
		}
		settings := listenerSettings(func() *config.Values { return values }, l)
		if server := s.servers[l.Name]; server != nil {
			err = server.Check(settings)
		} else {
			_, err = tls.NewServer(settings, s.log)
		}
		if err != nil {
			return fmt.Errorf("listener %s: %w", l.Name, err)
		}
	}
	return nil
}

// reload has altered settings take effect at once.
func (s *secure) reload() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, server := range s.servers {
		server.Reload()
	}
}

// dialer makes connections to a listener of other nodes, which has the same name and settings as the one here.
func (s *secure) dialer(dial peer.Dialer, l config.Listener) (peer.Dialer, error) {
	if !usesTLS(l) {
		return dial, nil
	}
	client, err := tls.NewClient(listenerSettings(s.live, l))
	if err != nil {
		return nil, fmt.Errorf("connections to listener %s: %w", l.Name, err)
	}
	if dial == nil {
		dial = peer.DialTCP
	}
	return func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		host, _, _ := net.SplitHostPort(addr)
		secured, err := client.Connect(ctx, conn, host)
		if err != nil {
			_ = conn.Close()
			return nil, err
		}
		return secured, nil
	}, nil
}
