package server

import (
	"errors"
	"time"

	"gregor/internal/base/clock"
)

// If the heap has a limit and queued.max.request.bytes is not set, large requests share a part of
// the heap. Nobody has asked for that budget, so it differs from the configured one in these ways:
//   - Until it is used up, it neither ends the batching of writes nor limits the time for a frame.
//   - Small requests never wait for it, so heartbeats, commits and incremental fetches go on.
//   - Huge requests have a half of their own. One of them can reserve all of that half, but cannot
//     delay the requests of usual producers and followers. Old producers use that half too, because
//     their requests keep their memory while they wait for a conversion.
//   - While requests wait, senders that stall are closed, whatever size they have announced.

// smallRequestBytes is the size up to which the heap's budget does not count a buffer.
const smallRequestBytes = 64 << 10

// hugeRequestBytes is twice the size of the largest request that clients send by default.
const hugeRequestBytes = 2 << 20

var errStalledSender = errors.New("its request arrives too slowly, and holds memory that other requests wait for")

// acquireOfHeap is Acquire for the heap's budget.
func (c *connBudget) acquireOfHeap(n int, begun bool, l *limits) (held int, err error) {
	if n <= smallRequestBytes {
		return 0, nil
	}
	s := c.conn.server
	half, counter := s.budget, &c.held
	if n > hugeRequestBytes || c.isOldProducer {
		half, counter = s.hugeBudget, &c.heldHuge
	}
	// A frame can be larger than this budget. If its first reservation exceeded the limit, its
	// second would wait for the first for ever. The second may exceed the limit, because it covers
	// the rest of the frame, which therefore never waits again.
	if !begun {
		n = int(min(int64(n), l.heapBudgetBytes))
	}
	if !half.tryAcquire(int64(n)) {
		c.frameDue.Store(0) // The wait is not the sender's fault.
		s.watchSenders()
		if err := c.wait(half, n, begun); err != nil {
			return 0, err
		}
	}
	counter.Add(int64(n))
	// Clients give up after frameGrace. A usual frame gets a third of that, which leaves time for
	// the requests that wait.
	allowed := l.frameGrace / 3
	if c.heldHuge.Load() > 0 {
		allowed = l.frameGrace
	}
	c.frameDue.Store(int64(time.Since(s.began) + allowed))
	return n, nil
}

// frameArrived notes that the connection no longer holds memory for bytes that are yet to come.
func (c *connBudget) frameArrived() {
	if c.frameDue.Load() != 0 {
		c.frameDue.Store(0)
	}
}

// watchSenders starts the goroutine that closes stalled senders, unless it runs. Only the reader of
// a connection may call it: the reader keeps s.wg above zero.
func (s *Server) watchSenders() {
	s.sendersWatched.Do(func() {
		s.wg.Go(func() {
			for clock.Sleep(s.ctx, s.limits.Load().frameGrace/checksPerGrace) {
				for _, c := range s.stalledSenders() {
					c.Refuse(errStalledSender)
				}
			}
		})
	})
}

// stalledSenders returns the connections that keep others waiting with an incomplete request.
func (s *Server) stalledSenders() (stalled []*Conn) {
	usualAwaited, hugeAwaited := s.budget.isAwaited(), s.hugeBudget.isAwaited()
	if !usualAwaited && !hugeAwaited {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Since(s.began)
	for c := range s.conns {
		isInTheWay := usualAwaited && c.budget.held.Load() > 0 || hugeAwaited && c.budget.heldHuge.Load() > 0
		due := time.Duration(c.budget.frameDue.Load())
		if isInTheWay && due != 0 && (now > due || c.budget.progress.hasStopped(due)) {
			stalled = append(stalled, c)
		}
	}
	return stalled
}

// While requests wait, the senders are checked every 100 ms. One that sends next to nothing for a
// second is closed at once, because each stalled sender in the queue adds to the wait.
const (
	checksPerGrace   = 300
	maxQuietChecks   = 10
	minProgressBytes = 8 << 10
)

// frameProgress tells whether the bytes of a frame still arrive. It counts checks instead of time,
// so that a pause of this process is not blamed on the sender. Only watchSenders changes it.
type frameProgress struct {
	socket      *rawReader    // set before the first frame; nil if the bytes are not counted
	due         time.Duration // identifies the frame
	bytes       int64
	quietChecks int
}

func (p *frameProgress) hasStopped(due time.Duration) bool {
	if p.socket == nil {
		return false
	}
	p.quietChecks++
	if bytes := p.socket.bytesRead(); due != p.due || bytes >= p.bytes+minProgressBytes {
		p.due, p.bytes, p.quietChecks = due, bytes, 0
	}
	return p.quietChecks >= maxQuietChecks
}
