package listeners

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"gregor/internal/auth/tls"
	"gregor/internal/base/clock"
	"gregor/internal/config"
	"gregor/internal/network/peer"
)

// Security manages the TLS settings of this node's listeners, and of its connections to other
// nodes.
type Security struct {
	// Certificates monitors the certificates of all listeners. The node's other TLS clients
	// register themselves with it.
	Certificates *tls.Monitor

	live              func() *config.Values
	log               *slog.Logger
	hasStoredSettings atomic.Bool // set by ApplyStoredSettings

	mu      sync.Mutex             // not held while files are read
	servers map[string]*tls.Server // keyed by listener name
	// betweenNodes contains the names of the listeners on which nodes connect to each other.
	betweenNodes map[string]bool
	// others contains the TLS listeners that are not broker listeners: controller listeners and
	// HTTP ports.
	others   map[string]config.Listener
	endWatch context.CancelFunc
	watching sync.WaitGroup
}

// TLSSettings returns the ssl.* settings of one listener. A setting with the prefix
// listener.name.NAME. overrides the general setting. As in Kafka, a SASL listener ignores the
// general ssl.client.auth.
func TLSSettings(values func() *config.Values, l config.Listener) tls.Settings {
	prefix := config.ListenerPrefix(l.Name)
	return func(key string) (string, bool) {
		v := values()
		if text, ok := v.Text(prefix + key); ok {
			return text, true
		}
		if v.Source(key) == config.SourceDefault || key == "ssl.client.auth" && UsesSASL(l) {
			return "", false
		}
		return v.Text(key)
	}
}

// UsesTLS reports whether the connections of a listener are encrypted.
func UsesTLS(l config.Listener) bool { return l.Protocol == "SSL" || l.Protocol == "SASL_SSL" }

func newSecurity(live *config.Live, log *slog.Logger) *Security {
	s := &Security{
		live:         live.Load,
		log:          log,
		servers:      map[string]*tls.Server{},
		betweenNodes: map[string]bool{},
		others:       map[string]config.Listener{},
	}
	s.Certificates = tls.NewMonitor(log)
	live.Subscribe(func(_, _ *config.Values) { s.reload() })
	return s
}

// Prepare reads the TLS settings of a listener, so that a mistake is found before the port is open.
func (s *Security) Prepare(l config.Listener) error {
	if !UsesTLS(l) {
		return nil
	}
	if server := s.nodeServer(l); server != nil {
		// Check that this node could open a TLS connection to itself. Kafka refuses to start if
		// not. We only warn, because the other nodes may have different key stores and trust
		// stores, which do work with ours.
		if err := server.CheckOwnClient(); err != nil {
			s.log.Warn("nodes with these TLS settings cannot connect to each other; correct the key store or the trust store",
				"listener", l.Name, "error", err.Error())
		}
		return nil
	}
	server, err := tls.NewServer(TLSSettings(s.live, l), s.log.With("listener", l.Name))
	if err != nil {
		return fmt.Errorf("listener %s: %w", l, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add(l, server)
	return nil
}

// add registers the TLS server of a listener. The caller holds mu.
func (s *Security) add(l config.Listener, server *tls.Server) {
	if isOuter(pairsIn(s.live()), l.Name) {
		server.MakeStrict() // Protection compares the settings, and relies on their being in force.
	}
	if s.live().IsOfControllers(l.Name) {
		server.SetForControllers()
	}
	if !s.hasStoredSettings.Load() {
		server.BeginStart()
	}
	s.servers[l.Name] = server
	s.Certificates.Add(subjectOf(l.Name), server)
	ls, err := s.live().Listeners()
	if err == nil && !slices.ContainsFunc(ls.Broker, func(b config.Listener) bool { return b.Name == l.Name }) {
		s.others[l.Name] = l
	}
}

// listener wraps port in TLS if the security protocol of l requires it.
func (s *Security) listener(l config.Listener, port net.Listener) net.Listener {
	if !UsesTLS(l) {
		return port
	}
	secured := tls.NewListener(port, s.Server(l))
	secured.UserFromLogin = UsesSASL(l)
	return secured
}

// Server returns the TLS server of a listener, or nil if Prepare has not created one.
func (s *Security) Server(l config.Listener) *tls.Server {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.servers[l.Name]
}

// Check validates altered settings without applying them. It returns an error if an existing or new
// listener could not work with these TLS and SASL settings.
func (s *Security) Check(values *config.Values) error {
	ls, err := values.Listeners()
	if err != nil {
		return err
	}
	s.mu.Lock()
	others := maps.Clone(s.others)
	s.mu.Unlock()
	for _, l := range ls.Broker {
		if err := values.Blocked(l); err != nil {
			if s.live().Blocked(l) == nil {
				return err
			}
			// A security setting of this listener has a ${...} reference that cannot be resolved.
			// The current configuration has that problem too, so it is no reason to refuse the
			// change.
			continue
		}
		if err := checkLogin(values, l); err != nil {
			return err
		}
		if !UsesTLS(l) {
			continue
		}
		settings := TLSSettings(func() *config.Values { return values }, l)
		if server := s.Server(l); server != nil {
			err = server.Check(settings)
		} else {
			_, err = tls.NewServer(settings, s.log)
		}
		if err != nil {
			return fmt.Errorf("listener %s: %w", l.Name, err)
		}
	}
	for _, l := range others {
		if err := s.Server(l).Check(TLSSettings(func() *config.Values { return values }, l)); err != nil {
			return fmt.Errorf("listener %s: %w", l.Name, err)
		}
	}
	return nil
}

// reload applies altered TLS settings to all listeners. Only their clients wait for slow files.
func (s *Security) reload() {
	for _, server := range s.allServers() {
		server.TryReload()
	}
}

// ApplyStoredSettings must be called once a starting node knows its stored settings. Later changes
// must follow the rules for a running node. After an error the node must stop.
func (s *Security) ApplyStoredSettings() error {
	s.hasStoredSettings.Store(true)
	for name, server := range s.allServers() {
		// A node that is only a broker connects to the controllers' listener, and admits nobody.
		if err := server.EndStart(); err != nil && s.live().Roles().Controller {
			return fmt.Errorf("listener %s cannot use the TLS settings that kafka-configs has stored, "+
				"and those of the properties file may admit other clients: %w; put the store back, "+
				"or start once with %s%s=true and correct the stored settings",
				name, err, config.ListenerPrefix(name), config.AllowFallback)
		}
	}
	return nil
}

func (s *Security) allServers() map[string]*tls.Server {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.servers)
}

func (s *Security) client(l config.Listener) (*tls.Client, error) {
	if server := s.nodeServer(l); server != nil {
		return server.Client(), nil
	}
	// The listener's server has already logged the warnings about these settings.
	if s.Server(l) != nil {
		return tls.NewClient(TLSSettings(s.live, l))
	}
	client, err := tls.NewLoggingClient(TLSSettings(s.live, l), s.log.With("listener", l.Name))
	if err == nil {
		s.Certificates.Add("connections to "+subjectOf(l.Name), client)
	}
	return client, err
}

// Dialer wraps dial with TLS if listener l uses TLS. It assumes that the listener has the same
// settings on the other nodes as on this node.
func (s *Security) Dialer(dial peer.Dialer, l config.Listener) (peer.Dialer, error) {
	if !UsesTLS(l) {
		return dial, nil
	}
	client, err := s.client(l)
	if err != nil {
		return nil, fmt.Errorf("connections to listener %s: %w", l.Name, err)
	}
	if dial == nil {
		dial = peer.DialTCP
	}
	return WithTLS(dial, client), nil
}

// WithTLS wraps dial so that each new connection performs a TLS handshake as client.
func WithTLS(dial peer.Dialer, client *tls.Client) peer.Dialer {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		clock.NoteProgress(ctx)
		host, _, _ := net.SplitHostPort(addr)
		secured, err := client.Connect(ctx, conn, host)
		if err != nil {
			_ = conn.Close()
			return nil, err
		}
		return secured, nil
	}
}
