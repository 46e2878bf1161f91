package listeners

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/auth/tls"
	"gregor/internal/config"
)

// Nodes connect to each other on the inter-broker listener and on the controller listener. Each of
// these listeners has one tls.Server, which supplies the TLS settings for both incoming and
// outgoing connections. So a new key store or trust store is used in both directions or in neither.
// A broker with a key store has this tls.Server even for the controller listener, on which it does
// not listen.

// watchEvery is how often the key stores and trust stores of the listeners between nodes are
// checked for changes.
const watchEvery = time.Second

// prepareNodes loads the TLS settings of a listener between nodes. It does nothing if no key store
// is configured, because this node is then only a client of the listener.
func (s *Security) prepareNodes(l config.Listener) error {
	settings := TLSSettings(s.live, l)
	if !UsesTLS(l) || !settings.HasKeyStore() || s.nodeServer(l) != nil {
		return nil
	}
	server, err := tls.NewNodeServer(settings, s.log.With("listener", l.Name))
	if err != nil {
		return fmt.Errorf("listener %s: %w", l.Name, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add(l, server)
	s.betweenNodes[l.Name] = true
	return nil
}

// nodeServer returns the tls.Server that prepareNodes created for l, or nil.
func (s *Security) nodeServer(l config.Listener) *tls.Server {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.betweenNodes[l.Name] {
		return nil
	}
	return s.servers[l.Name]
}

// watch starts the certificate monitor. It also polls the key stores and trust stores of the
// inter-broker and controller listeners, until stopWatching is called.
//
// Other listeners reload these files only when a client connects. That is not enough here, because
// nodes rarely reconnect. A listener could miss one step of a certificate rotation, and then refuse
// the next, because it validates each new store against the one that it loaded last.
func (s *Security) watch() {
	s.Certificates.Start()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.endWatch != nil || len(s.betweenNodes) == 0 {
		return
	}
	var servers []*tls.Server
	for name := range s.betweenNodes {
		servers = append(servers, s.servers[name])
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.endWatch = cancel
	s.watching.Go(func() {
		ticker := time.NewTicker(watchEvery)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
			case <-ctx.Done():
				return
			}
			for _, server := range servers {
				server.TryReload()
			}
		}
	})
}

func (s *Security) stopWatching() {
	s.Certificates.Stop()
	s.mu.Lock()
	cancel := s.endWatch
	s.mu.Unlock()
	if cancel != nil {
		cancel()
	}
	s.watching.Wait()
}
