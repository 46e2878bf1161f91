package server

import (
	"errors"
	"time"

	"gregor/internal/base/clock"
)

// If the heap has a limit and queued.max.request.bytes is not set, large requests share a part of
// the heap. Nobody has asked for that budget, so it differs from the configured one in three ways:
//   - Until it is used up, it neither ends the batching of writes nor limits the time for a frame.
//   - Small requests never wait for it, so heartbeats, commits and replication go on.
//   - While requests wait, senders that stall are closed, whatever size they have announced.

// smallRequestBytes is the size up to which the heap's budget does not count a buffer.
const smallRequestBytes = 64 << 10

var errStalledSender = errors.New("its request arrives too slowly, and holds memory that other requests wait for")

// acquireOfHeap is Acquire for the heap's budget.
func (c *connBudget) acquireOfHeap(n int, begun bool) (held int, err error) {
	if n <= smallRequestBytes {
		return 0, nil
	}
	s := c.conn.server
	if !s.budget.tryAcquire(int64(n)) {
		c.receivingSince.Store(0) // The wait is not the sender's fault.
		s.watchSenders()
		if err := c.wait(n, begun); err != nil {
			return 0, err
		}
	}
	c.held.Add(int64(n))
	c.receivingSince.Store(int64(max(time.Since(s.began), 1)))
	return n, nil
}

// frameArrived notes that the connection no longer holds memory for bytes that are yet to come.
func (c *connBudget) frameArrived() {
	if c.receivingSince.Load() != 0 {
		c.receivingSince.Store(0)
	}
}

// watchSenders starts the goroutine that closes stalled senders, unless it runs. Only the reader of
// a connection may call it: the reader keeps s.wg above zero.
func (s *Server) watchSenders() {
	s.sendersWatched.Do(func() {
		s.wg.Go(func() {
			// A third of the 30 s after which clients give up leaves the waiting requests time.
			patience := s.limits.Load().frameGrace / 3
			for clock.Sleep(s.ctx, patience/10) {
				for _, c := range s.stalledSenders(patience) {
					c.Refuse(errStalledSender)
				}
			}
		})
	})
}

// stalledSenders returns the connections that keep others waiting with an incomplete request.
func (s *Server) stalledSenders(patience time.Duration) (stalled []*Conn) {
	if !s.budget.isAwaited() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Since(s.began)
	for c := range s.conns {
		if since := time.Duration(c.budget.receivingSince.Load()); since != 0 && now-since > patience {
			stalled = append(stalled, c)
		}
	}
	return stalled
}
