package listeners

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/auth/login"
	"gregor/internal/base/userfile"
	"gregor/internal/config"
	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// UsesSASL reports whether the clients of a listener log in with SASL.
func UsesSASL(l config.Listener) bool { return strings.HasPrefix(l.Protocol, "SASL_") }

// prepareLogins sets up SASL for connections to other nodes. It also validates the SASL settings of
// all listeners, so that a mistake is found before any port opens.
func (s *Set) prepareLogins() error {
	v := s.o.Live.Load()
	var brokers config.Listener
	for _, l := range slices.Concat(s.Configured.Broker, s.Configured.Controller) {
		if l.Name == s.Configured.InterBroker {
			brokers = l
		}
		if err := checkLogin(v, l); err != nil {
			return err
		}
	}
	shared, err := login.NewShared(s.o.Live, s.o.Logger)
	if err != nil {
		return err
	}
	s.Logins = shared
	controllers := v.ControllerListener()
	for _, l := range []config.Listener{brokers, controllers} {
		if v.IsAlone() || !UsesSASL(l) {
			continue
		}
		client, err := nodeLogin(v, l)
		if err == nil {
			err = client.CheckTokenFile()
		}
		if err != nil {
			return fmt.Errorf("connections to listener %s of other nodes: %w", l.Name, err)
		}
	}
	s.DialBrokers, s.DialControllers = s.loggedIn(s.DialBrokers, brokers), s.loggedIn(s.DialControllers, controllers)
	return nil
}

// checkLogin validates the SASL settings of a listener.
func checkLogin(v *config.Values, l config.Listener) error {
	if !UsesSASL(l) {
		return nil
	}
	_, err := login.NewListener(v, l.Name, nil)
	return err
}

// LoginAt returns the SASL configuration that a listener uses until the metadata is loaded, or nil
// if the listener does not use SASL.
func LoginAt(v *config.Values, l config.Listener) *login.Listener {
	if !UsesSASL(l) {
		return nil
	}
	// prepareLogins has already reported any error. Ignoring the error is safe, because NewListener
	// then returns a configuration that refuses every login.
	rules, _ := login.NewListener(v, l.Name, nil)
	return rules
}

// nodeLogin returns the SASL client with which this node logs in to listener l of other nodes. The
// credentials come from the JAAS configuration of this node's own listener of that name.
func nodeLogin(v *config.Values, l config.Listener) (*login.Client, error) {
	mechanism := v.String("sasl.mechanism.inter.broker.protocol")
	if v.IsOfControllers(l.Name) {
		mechanism = v.String("sasl.mechanism.controller.protocol")
	}
	return login.NewClient(v, l.Name, mechanism)
}

// followNodeLogin returns a function that reads the settings for each login, because a password may
// change while the node runs. While a file is slow or unreadable, the last credentials count, so
// that the node stays in its cluster.
func (s *Set) followNodeLogin(l config.Listener) func() (*login.Client, error) {
	var mu sync.Mutex // guards the next three variables
	var lastBegan time.Time
	last, failure := nodeLogin(s.o.Live.Load(), l)
	read := func() {
		began := time.Now()
		client, err := nodeLogin(s.o.Live.Load(), l)
		mu.Lock()
		defer mu.Unlock()
		if began.Before(lastBegan) {
			return // A later read has overtaken this one.
		}
		lastBegan = began
		if err == nil {
			client.Keep(last)
			last = client
		}
		if !userfile.IsUnreadable(err) {
			failure = err
		}
	}
	return func() (*login.Client, error) {
		userfile.Reload(read)
		mu.Lock()
		defer mu.Unlock()
		return last, failure
	}
}

// loggedIn wraps dial so that each new connection logs in, if listener l uses SASL.
func (s *Set) loggedIn(dial peer.Dialer, l config.Listener) peer.Dialer {
	if !UsesSASL(l) {
		return dial
	}
	if dial == nil {
		dial = peer.DialTCP
	}
	return WithLogin(dial, s.followNodeLogin(l))
}

// WithLogin wraps dial so that each new connection logs in, and is a [peer.Session]. current is
// called for each login, also when a session is renewed.
func WithLogin(dial peer.Dialer, current func() (*login.Client, error)) peer.Dialer {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		client, err := current()
		if err != nil {
			return nil, err
		}
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		host, _, _ := net.SplitHostPort(addr)
		lifetime, err := client.Login(ctx, conn, host)
		if err != nil {
			_ = conn.Close()
			return nil, err
		}
		again := func(ctx context.Context, ask func(kmsg.Request) (kmsg.Response, error)) (time.Duration, error) {
			client, err := current()
			if err != nil {
				return 0, err
			}
			return client.Exchange(ctx, host, ask)
		}
		return peer.Session{Conn: conn, Lifetime: lifetime, Login: again}, nil
	}
}
