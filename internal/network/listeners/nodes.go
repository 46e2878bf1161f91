package listeners

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/auth/tls"
	"gregor/internal/config"
)

// Nodes connect to each other at the listener between brokers and at the controllers' listener. There one tls.Server has the settings
// of both directions, also in a broker that does not listen there: a store that is refused for one must not be used for the other.

// watchEvery is how often the stores of these listeners are looked at.
const watchEvery = time.Second

// prepareNodes reads the settings of a listener between nodes. Without a key store this node is only its client.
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

// nodeServer returns nil unless prepareNodes has read the listener.
func (s *Security) nodeServer(l config.Listener) *tls.Server {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.betweenNodes[l.Name] {
		return nil
	}
	return s.servers[l.Name]
}

// watch follows the stores of the listeners between nodes until stopWatching. Other listeners look at theirs when a client connects.
// But connections between nodes last long, and each change is checked against the one before, so no step may be missed.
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
				server.Reload()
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
