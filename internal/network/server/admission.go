package server

import (
	"cmp"
	"net"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/config"
	"gregor/internal/network/refusal"
)

// admit waits until the limits allow one more connection, counts it and returns true. If the
// connection is refused, admit closes it and returns false. Later connections of the same listener
// wait in the system's accept queue until admit returns, as in Kafka.
func (s *Server) admit(c *Conn) bool {
	s.mu.Lock()
	now := time.Now()
	refused, delay := s.awaitRoom(c, now), time.Duration(0)
	if refused == "" {
		now = time.Now()
		delay = s.quotas.countAddress(c.listener, c.host[1:], now)
		if delay > 0 {
			refused = "the address exceeds its connection_creation_rate"
		} else if quota, ok := s.quotas.add(c.listener, c.host[1:]); ok {
			c.quota = quota
		} else {
			refused = "max.connections.per.ip is reached"
		}
	}
	if refused != "" {
		if delay > 0 { // delay the close, so that the address does not reconnect at once
			s.wg.Go(func() {
				clock.Sleep(s.ctx, delay)
				_ = c.net.Close()
			})
		}
		s.mu.Unlock()
		s.limited.Note(health.ConnectionsLimited, "listener "+c.listener, c.host+" was refused: "+refused)
		c.noteRefusal(refusal.Connection, "", refused)
		if times, ok := s.MayLog(logging.SourceOf("", c.host), "refused connections", c.host); ok {
			s.log.Warn("connection refused", "address", c.net.RemoteAddr().String(),
				"listener", c.listener, "reason", refused, "occurrences", times)
		}
		c.cancel()
		if delay == 0 {
			_ = c.net.Close()
		}
		return false
	}
	if !s.idleLoopStarted {
		s.idleLoopStarted = true
		s.wg.Go(s.closeIdleLoop)
	}
	s.conns[c] = struct{}{}
	s.wg.Add(1)
	shed := s.selectExcess()
	s.mu.Unlock()
	closeShed(shed)
	return true
}

// awaitRoom waits until the limits on the number and rate of connections admit c, and returns "".
// If c is refused, it returns the reason. The caller holds s.mu, which is released during the wait.
func (s *Server) awaitRoom(c *Conn, now time.Time) (refused string) {
	if s.quotas.listeners[c.listener] == nil {
		return "the listener is closed"
	}
	until := now.Add(s.quotas.countNew(c.listener, now))
	for logged := false; ; {
		switch {
		case s.closing:
			return "shutting down"
		case s.quotas.listeners[c.listener] == nil:
			return "the listener is closed"
		}
		wait, full := time.Until(until), s.quotas.full(c.listener)
		if wait <= 0 && full == "" {
			return ""
		}
		if s.room == nil {
			s.room = make(chan struct{})
		}
		room := s.room
		s.mu.Unlock()
		if full != "" && !logged {
			logged = true
			// The connection limit becomes a health problem if one connection waits for a long time
			// (s.problems), or if many connections each wait briefly (s.limited).
			s.limited.Note(health.ConnectionsLimited, "listener "+c.listener, full+" is reached")
			s.problems.Set(health.ConnectionsLimited, "listener "+c.listener, full+" is reached")
			defer s.problems.Clear(health.ConnectionsLimited, "listener "+c.listener)
			if times, ok := s.MayLog(logging.Source{}, "full listeners", c.listener); ok {
				s.log.Warn("connection limit reached: new connections wait until others close",
					"listener", c.listener, "limit", full, "occurrences", times)
			}
		}
		if wait > 0 {
			t := time.NewTimer(wait)
			select {
			case <-room:
			case <-t.C:
			}
			t.Stop()
		} else {
			<-room
		}
		s.mu.Lock()
	}
}

// signalRoom wakes all callers of awaitRoom. The caller holds s.mu.
func (s *Server) signalRoom() {
	if s.room != nil {
		close(s.room)
		s.room = nil
	}
}

// forget removes a connection that has ended.
func (s *Server) forget(c *Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
	delete(s.credentials, c)
	s.quotas.remove(c.quota, c.host[1:])
	if c.shed {
		s.shedding--
	}
	s.signalRoom()
}

// limitConnections applies new connection limits after a change of the configuration.
func (s *Server) limitConnections(l connLimits) {
	s.mu.Lock()
	s.quotas.configure(l)
	shed := s.selectExcess()
	s.signalRoom()
	s.mu.Unlock()
	closeShed(shed)
}

// selectExcess selects connections to close if there are more than max.connections. It prefers the
// connections that have been idle longest, and spares the inter-broker listener. The caller holds
// s.mu, and must close the connections after releasing it.
func (s *Server) selectExcess() []*Conn {
	excess := s.quotas.excess() - s.shedding
	if excess <= 0 {
		return nil
	}
	var all []*Conn
	for c := range s.conns {
		if !c.shed && !s.quotas.isProtected(c.listener) {
			all = append(all, c)
		}
	}
	slices.SortFunc(all, func(a, b *Conn) int { return cmp.Compare(a.active.Load(), b.active.Load()) })
	all = all[:min(excess, len(all))]
	for _, c := range all {
		c.shed = true
	}
	s.shedding += len(all)
	return all
}

func closeShed(all []*Conn) {
	for _, c := range all {
		c.close("max.connections is exceeded")
	}
}

// perIPOverrides returns max.connections.per.ip.overrides by address. It resolves host names once,
// when the configuration is read.
func perIPOverrides(v *config.Values) map[string]int {
	if v.Source("max.connections.per.ip.overrides") == config.SourceDefault {
		return nil
	}
	hosts, err := v.ConnectionsPerIP()
	if err != nil {
		return nil // cannot happen: the configuration has been validated
	}
	return resolveHosts(hosts)
}

// resolveHosts replaces host names by their addresses. It drops a host that cannot be resolved.
func resolveHosts(hosts map[string]int) map[string]int {
	m := make(map[string]int, len(hosts))
	for host, n := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			m[ip.String()] = n
			continue
		}
		addrs, _ := net.LookupHost(host)
		for _, a := range addrs {
			m[a] = n
		}
	}
	return m
}
