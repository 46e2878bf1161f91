package server

import (
	"context"
	"net"
	"sync"
)

// StopListener closes the listeners with this name and their connections. Until ctx ends, it still
// answers the requests that were already read.
func (s *Server) StopListener(ctx context.Context, name string) {
	s.mu.Lock()
	for l, n := range s.listeners {
		if n == name {
			_ = l.Close()
			s.dropListener(l)
		}
	}
	var conns []*Conn
	for c := range s.conns {
		if c.listener == name {
			conns = append(conns, c)
		}
	}
	s.mu.Unlock()
	s.end(ctx, conns)
}

// end closes connections after their pending responses are sent, or when ctx ends. It returns when
// all are closed.
func (s *Server) end(ctx context.Context, conns []*Conn) {
	stop := context.AfterFunc(ctx, func() {
		for _, c := range conns {
			c.close("shutting down")
		}
	})
	defer stop()
	// Drain in parallel, so that a slow connection does not delay the others.
	var drained sync.WaitGroup
	for _, c := range conns {
		drained.Go(c.drain)
	}
	drained.Wait()
}

func (s *Server) forgetListener(l net.Listener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropListener(l)
}

// dropListener removes a listener from the quotas. The caller holds s.mu.
func (s *Server) dropListener(l net.Listener) {
	if name, ok := s.listeners[l]; ok {
		delete(s.listeners, l)
		s.quotas.close(name)
		s.signalRoom()
	}
}
