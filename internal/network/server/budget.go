package server

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// budget limits the memory that the requests of all connections use (queued.max.request.bytes). A
// caller that wants more than is left waits in a queue.
//
// Partly read requests could deadlock: with a budget of 200 kB, three requests of 150 kB could each
// hold 64 kB and wait for the rest. So a request that already holds memory goes first, and one such
// request at a time may exceed the limit. At most limit + socket.request.max.bytes are in use.
type budget struct {
	mu       sync.Mutex
	limit    int64 // <= 0: no limit
	used     int64
	begun    []*budgetWait // requests that already hold memory
	notBegun []*budgetWait
}

type budgetWait struct {
	n       int64
	granted chan struct{}
}

func newBudget(limit int64) *budget { return &budget{limit: limit} }

// acquire takes n bytes from the budget. It waits until they are available or ctx ends. The begun
// argument must be true if the request already holds memory. Such requests are served first.
func (b *budget) acquire(ctx context.Context, n int64, begun bool) error {
	w := &budgetWait{n: n}
	b.mu.Lock()
	queue := &b.notBegun
	if begun {
		queue = &b.begun
	}
	w.granted = make(chan struct{})
	*queue = append(*queue, w)
	b.grant()
	b.mu.Unlock()
	select {
	case <-w.granted:
		return nil
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if i := slices.Index(*queue, w); i >= 0 {
		*queue = slices.Delete(*queue, i, i+1)
	} else { // the bytes were granted just as ctx ended, so give them back
		b.used -= n
	}
	b.grant()
	return ctx.Err()
}

// tryAcquire takes n bytes if they are available and nobody waits, and reports whether it did.
func (b *budget) tryAcquire(n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.begun)+len(b.notBegun) > 0 || b.used+n > b.limit {
		return false
	}
	b.used += n
	return true
}

// isAwaited reports whether a request waits for memory.
func (b *budget) isAwaited() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.begun)+len(b.notBegun) > 0
}

// charge takes n bytes at once, even above the limit.
func (b *budget) charge(n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used += n
}

// release gives n bytes back to the budget.
func (b *budget) release(n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= n
	b.grant()
}

// resize changes the limit.
func (b *budget) resize(limit int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.limit = limit
	b.grant()
}

func (b *budget) grant() {
	// A partly read request may push usage over the limit. After that, nothing is granted until
	// usage is within the limit again. So this function overshoots by at most one grant.
	for len(b.begun) > 0 && (b.limit <= 0 || b.used <= b.limit) {
		b.begun = b.grantFirst(b.begun)
	}
	for len(b.begun) == 0 && len(b.notBegun) > 0 && (b.limit <= 0 || b.used == 0 || b.used+b.notBegun[0].n <= b.limit) {
		b.notBegun = b.grantFirst(b.notBegun)
	}
}

func (b *budget) grantFirst(queue []*budgetWait) []*budgetWait {
	b.used += queue[0].n
	close(queue[0].granted)
	return queue[1:]
}

// connBudget adapts the server's budget to the frame reader of one connection, and tracks how many
// bytes the connection holds.
type connBudget struct {
	conn     *Conn
	held     atomic.Int64
	heldHuge atomic.Int64 // what the connection holds of Server.hugeBudget, in addition
	// frameDue is the time after Server.began by which the frame that has memory of the heap's
	// budget should be complete, or 0.
	frameDue atomic.Int64
	progress frameProgress
	reserved int64 // what the current frame has of Server.nodeReserve; only the reader uses it
	// isOldProducer is set by the reader at the first Produce request of an old version.
	isOldProducer bool
}

// Acquire charges n bytes to the budget, and waits if they are not available. If no limit is
// configured it charges nothing, so a limit that is set later ignores the requests that were
// already read.
func (c *connBudget) Acquire(n int, begun bool) (held int, err error) {
	if c.conn.mustLogIn() {
		return 0, c.conn.chargeLogin(max(n, minLoginCharge))
	}
	if c.reserved > 0 {
		return 0, nil
	}
	l := c.conn.server.limits.Load()
	if l.heapBudgetBytes > 0 {
		return c.acquireOfHeap(n, begun, l)
	}
	if l.queuedMaxBytes <= 0 {
		return 0, nil
	}
	if err := c.wait(c.conn.server.budget, n, begun); err != nil {
		return 0, err
	}
	c.held.Add(int64(n))
	c.conn.limitFrameTime(n)
	return n, nil
}

// wait takes n bytes from b as soon as they are available.
func (c *connBudget) wait(b *budget, n int, begun bool) error {
	// Before waiting for memory, finish the earlier requests that this connection has postponed.
	// Only this goroutine can release their memory, so waiting first could deadlock.
	c.conn.RunPostponed()
	if err := b.acquire(c.conn.ctx, int64(n), begun); err != nil {
		return errConnClosing
	}
	return nil
}

// If queued.max.request.bytes is set, a slow sender holds memory that other connections need. So a
// request must arrive within frameGrace + size/slowestBytesPerSecond.
const (
	frameGrace            = 30 * time.Second
	slowestBytesPerSecond = 64 << 10
)

// limitFrameTime closes the connection if the next n bytes of a frame do not arrive in time.
func (c *Conn) limitFrameTime(n int) {
	l := c.server.limits.Load()
	c.setReadTimeout(min(l.idle, l.frameGrace+time.Duration(n)*time.Second/slowestBytesPerSecond))
}

func (c *connBudget) Charge(n int) {
	c.conn.server.budget.charge(int64(n))
	c.held.Add(int64(n))
}

// Release returns n bytes to the budget, but never more than the connection still holds. A
// connection that is stuck on a hung disk may already have returned all its bytes.
func (c *connBudget) Release(n int) {
	// A frame that has grown holds bytes of both budgets. Its size tells where most of them are.
	s, rest := c.conn.server, int64(n)
	if n > hugeRequestBytes {
		rest -= s.hugeBudget.releaseHeld(&c.heldHuge, rest)
	}
	rest -= s.budget.releaseHeld(&c.held, rest)
	s.hugeBudget.releaseHeld(&c.heldHuge, rest)
}

// releaseHeld moves up to n bytes from a connection's counter back to b, and returns how many.
func (b *budget) releaseHeld(counter *atomic.Int64, n int64) int64 {
	for {
		held := counter.Load()
		part := min(held, n)
		if part == 0 {
			return 0
		}
		if counter.CompareAndSwap(held, held-part) {
			b.release(part)
			return part
		}
	}
}

// writeOff returns all of the connection's bytes to the budget. It is used when the connection's
// requests may be stuck on a hung disk, and would never release their bytes.
func (c *connBudget) writeOff() { c.Release(math.MaxInt) }
