package server

import (
	"context"
	"errors"
	"maps"
	"slices"
	"syscall"
	"time"

	"gregor/internal/base/clock"
)

// Close stops accepting connections and reading requests. Until ctx ends, it still answers the
// requests that were already read. It then closes every connection and waits for all goroutines.
func (s *Server) Close(ctx context.Context) error {
	// If the server has not begun to serve, it will never answer the requests that it has read. Do
	// not wait for them.
	if !s.isReady() {
		ended, cancel := context.WithCancel(ctx)
		cancel()
		ctx = ended
	}
	s.mu.Lock()
	s.closing = true
	for l := range s.listeners {
		_ = l.Close()
	}
	s.signalRoom()
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()

	s.end(ctx, conns)
	s.unsubscribe()
	s.cancel()
	s.workers.close()
	s.wg.Wait()
	s.poller.close()
	s.logLimit.Close()
	return nil
}

// closeIdleLoop closes connections that have been idle for connections.max.idle.ms. A connection is
// not idle while a response is pending or being written; progressConn has its own timeout for
// writes.
func (s *Server) closeIdleLoop() {
	for {
		idle := s.limits.Load().idle
		pause := min(max(idle/4, 10*time.Millisecond), 10*time.Second)
		if !clock.Sleep(s.ctx, pause) {
			return
		}
		s.mu.Lock()
		s.quotas.removeExpired(time.Now())
		conns := slices.Collect(maps.Keys(s.conns))
		s.mu.Unlock()
		now := time.Since(s.began)
		for _, c := range conns {
			// Check allSent before loading c.active. A writer updates c.active before allSent
			// becomes true, so a connection that has just finished a long write never looks idle.
			allSent := c.replies.allSent()
			silence := now - time.Duration(c.active.Load())
			switch {
			case allSent && silence > idle:
				c.close("idle")
			case !allSent && silence > pause:
				c.out.renewIfRead()
			}
		}
	}
}

// isTemporary reports whether Accept may succeed if it is called again.
func isTemporary(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, syscall.ENOBUFS) ||
		errors.Is(err, syscall.ENOMEM) || errors.Is(err, syscall.ECONNABORTED) || errors.Is(err, syscall.EINTR)
}
