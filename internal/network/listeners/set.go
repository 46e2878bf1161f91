package listeners

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"gregor/internal/auth/login"
	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
)

// Options are the arguments of New. Only Dial may be nil.
type Options struct {
	Live *config.Live
	Disk vfs.FS      // the file system of the node's directories
	Dial peer.Dialer // opens the raw connection, before TLS and SASL; nil means plain TCP
	// Listen opens a TCP port.
	Listen func(ctx context.Context, addr string) (net.Listener, error)
	// Intercept wraps each listener after TLS was added, so it sees unencrypted bytes.
	Intercept func(name string, l net.Listener) net.Listener
	Fail      func(error) // called if a listener cannot accept connections any more
	Logger    *slog.Logger
}

// Server serves the connections of listeners.
type Server interface {
	Serve(name string, l net.Listener) error
}

// Set contains the listeners of a node, and dialers for the same listeners on other nodes.
type Set struct {
	Configured *config.Listeners // the listeners that were configured when the node started
	Security   *Security
	Protection *Protection
	// Logins is the SASL state that all listeners share. The caller starts and closes it.
	Logins          *login.Shared
	BrokerLogins    *login.Table // for the broker's server
	DialBrokers     peer.Dialer  // dials the inter-broker listener of other brokers
	DialControllers peer.Dialer  // dials the active controller and the other voters

	o               Options
	controller      []*Bound
	controllerAddrs []config.Listener // advertised addresses of the controller listeners
	serving         sync.WaitGroup
	following       sync.WaitGroup
	stopFollowing   context.CancelFunc
	// lastChange holds the problems that the latest change of the listeners has caused, such as a
	// port that could not be opened.
	lastChange atomic.Pointer[[]health.Problem]

	// mu guards the fields below, which change when the `listeners` setting is altered.
	mu          sync.Mutex
	broker      []*Bound          // open listeners for clients and other brokers
	brokerAddrs []config.Listener // advertised addresses of the broker listeners
}

// New validates the listener and SASL settings, and loads the TLS keys for connections to other
// nodes. It opens no port.
func New(o Options) (*Set, error) {
	v := o.Live.Load()
	configured, err := v.Listeners()
	if err != nil {
		return nil, err
	}
	s := &Set{o: o, Configured: configured, Security: newSecurity(o.Live, o.Logger)}
	if err := s.Security.prepareNodes(v.ControllerListener()); err != nil {
		return nil, err
	}
	if s.DialControllers, err = s.Security.Dialer(o.Dial, v.ControllerListener()); err != nil {
		return nil, err
	}
	for _, l := range configured.Broker {
		if l.Name != configured.InterBroker {
			continue
		}
		if err := s.Security.prepareNodes(l); err != nil {
			return nil, err
		}
		if s.DialBrokers, err = s.Security.Dialer(o.Dial, l); err != nil {
			return nil, err
		}
	}
	if err := s.prepareLogins(); err != nil {
		return nil, err
	}
	s.BrokerLogins = login.NewTable(o.Live, s.Logins, o.Logger)
	if s.Protection, err = newProtection(o.Live, s.BrokerLogins, configured, o.Logger); err != nil {
		return nil, err
	}
	return s, nil
}

// Check validates altered settings without applying them. It returns an error if an existing or new
// listener could not work with them.
func (s *Set) Check(values *config.Values) error {
	if err := s.Security.Check(values); err != nil {
		return err
	}
	if err := s.Protection.check(values); err != nil {
		return err
	}
	return s.Logins.Check(values)
}

// Open opens the ports of all listeners. If any port fails, it closes the others again. Connections
// wait in the accept queue until a server is started.
func (s *Set) Open(ctx context.Context) error {
	v := s.o.Live.Load()
	opened, err := s.listen(ctx, s.Configured.Broker)
	if err != nil {
		return err
	}
	if v.Roles().Controller {
		if s.controller, err = s.listen(ctx, s.Configured.Controller); err != nil {
			closeAll(opened)
			return err
		}
		for _, b := range s.controller {
			b.Login = LoginAt(v, b.Listener)
			s.Logins.Attach(b.Name, b.Login)
		}
	}
	s.Security.watch()
	s.controllerAddrs = advertised(s.Configured.AdvertisedController, s.controller)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.broker = opened
	s.brokerAddrs = advertised(s.Configured.Advertised, opened)
	return nil
}

// Broker returns the open listeners for clients and other brokers.
func (s *Set) Broker() []*Bound {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.broker)
}

// Controller returns the open controller listeners.
func (s *Set) Controller() []*Bound { return s.controller }

// Listening returns the addresses of all open listeners.
func (s *Set) Listening() []config.Listener { return listening(append(s.Broker(), s.controller...)) }

// Advertised returns the advertised addresses of the broker.
func (s *Set) Advertised() []config.Listener {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.brokerAddrs
}

// AdvertisedController returns the advertised addresses of the controller.
func (s *Set) AdvertisedController() []config.Listener { return s.controllerAddrs }

// Addr returns the advertised host:port of the named broker listener, or of the first broker
// listener if name is empty.
func (s *Set) Addr(name string) string {
	for _, a := range s.Advertised() {
		if name == "" || a.Name == name {
			return a.Addr()
		}
	}
	return ""
}

// ServeBroker starts srv on all broker listeners. srv also takes over the connections in early,
// which were accepted while the node was starting.
func (s *Set) ServeBroker(srv Server, early Early) {
	s.BrokerLogins.Serve()
	s.Protection.current() // reports a blocked listener before its first client comes
	for _, b := range s.Broker() {
		s.serve(srv, b, s.withEarly(b, early[b.Name]))
	}
}

// ServeController accepts connections on all controller listeners.
func (s *Set) ServeController(srv Server) {
	for _, b := range s.controller {
		s.serve(srv, b, b.Socket)
	}
}

func (s *Set) serve(srv Server, b *Bound, socket net.Listener) {
	s.serving.Go(func() {
		if err := srv.Serve(b.Name, socket); err != nil && !errors.Is(err, net.ErrClosed) {
			s.o.Fail(fmt.Errorf("listener %s: %w", b.Listener, err))
		}
	})
}

// CloseBroker closes the listeners of the broker.
func (s *Set) CloseBroker() {
	s.mu.Lock()
	open := s.broker
	s.broker = nil
	s.mu.Unlock()
	closeAll(open)
}

// CloseController closes the controller listeners.
func (s *Set) CloseController() { closeAll(s.controller) }

// Wait waits until all servers have stopped accepting connections, and then stops watching the key
// stores and trust stores.
func (s *Set) Wait() {
	s.serving.Wait()
	s.Security.stopWatching()
}

var securityProtocols = map[string]metadata.SecurityProtocol{
	"PLAINTEXT": metadata.Plaintext, "SSL": metadata.SSL, "SASL_PLAINTEXT": metadata.SASLPlaintext, "SASL_SSL": metadata.SASLSSL,
}

// SecurityProtocol returns the protocol of a listener in the form that metadata records use.
func SecurityProtocol(l config.Listener) metadata.SecurityProtocol {
	return securityProtocols[l.Protocol]
}
