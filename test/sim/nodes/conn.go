package nodes

import (
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// These constants bound the latency of a write. The latency is drawn in nanoseconds, so that two
// events hardly ever coincide.
const (
	minDelay = 200 * time.Microsecond
	maxDelay = 2 * time.Millisecond
)

// conn is one end of a connection. One goroutine at a time may read from it. The mutex of the
// network guards it.
type conn struct {
	port          *port
	peer          *conn
	local, remote *net.TCPAddr
	delays        *rand.PCG
	alarm         alarm
	hasDialed     bool

	incoming      []packet
	readDeadline  time.Time
	writeDeadline time.Time
	cutSince      time.Time     // zero while packets get through
	cutLimit      time.Duration // how long the connection survives after cutSince
	failsAt       time.Time     // when the connection ends because the peer is silent; zero: never
	isReset       bool          // the peer's machine has rebooted, and resets the connection
	closed        bool
	peerClosed    bool // the end of the stream has been read
}

// packet is one write, or the end of the stream if it has no data.
type packet struct {
	data    []byte
	arrival time.Time
}

func newConn(p *port, local, remote netip.AddrPort, delays *rand.PCG) *conn {
	c := &conn{port: p, local: net.TCPAddrFromAddrPort(local), remote: net.TCPAddrFromAddrPort(remote), delays: delays, alarm: newAlarm()}
	p.conns = append(p.conns, c)
	return c
}

func (c *conn) Read(b []byte) (int, error) {
	n := c.port.network
	n.mu.Lock()
	defer n.mu.Unlock()
	for {
		if err := c.check("read", c.readDeadline); err != nil {
			return 0, err
		}
		wakeAt := earliest(c.readDeadline, c.endsAt())
		lost := !c.cutSince.IsZero() && n.loses(c.peer.port.host, c.port.host, c.peer.hasDialed)
		held := lost || n.stalled[c.port.host] || n.stalled[c.peer.port.host]
		if len(c.incoming) > 0 && !held {
			if isDue(c.incoming[0].arrival) {
				return c.take(b)
			}
			wakeAt = earliest(wakeAt, c.incoming[0].arrival)
		}
		c.alarm.wait(&n.mu, wakeAt)
	}
}

// take reads from the first packet.
func (c *conn) take(b []byte) (int, error) {
	first := &c.incoming[0]
	if first.data == nil {
		c.peerClosed = true
		return 0, io.EOF
	}
	n := copy(b, first.data)
	first.data = first.data[n:]
	if len(first.data) == 0 {
		c.incoming = slices.Delete(c.incoming, 0, 1)
	}
	return n, nil
}

func (c *conn) Write(b []byte) (int, error) {
	c.port.network.mu.Lock()
	defer c.port.network.mu.Unlock()
	if err := c.check("write", c.writeDeadline); err != nil {
		return 0, err
	}
	if c.peerClosed {
		return 0, c.failure("write", syscall.EPIPE)
	}
	if len(b) > 0 {
		c.send(slices.Clone(b))
	}
	return len(b), nil
}

// send queues a packet for the peer. Packets are read in order, even if a later packet has a
// shorter delay.
func (c *conn) send(data []byte) {
	delay := minDelay + time.Duration(c.delays.Uint64()%uint64(maxDelay-minDelay))
	if n := c.port.network; n.roundTrip > 0 {
		// Keep the random part small, so that times can be counted in round trips.
		delay = delay/20 + n.distance(c.port.host, c.peer.port.host)/2
	}
	delay /= c.port.network.speedup
	if c.peer.closed {
		hasRebooted := !c.failsAt.IsZero() && !c.port.network.off[c.peer.port.host]
		if hasRebooted && c.cutSince.IsZero() {
			c.isReset = true
			c.failAt(time.Now().Add(delay))
		}
		return
	}
	c.peer.incoming = append(c.peer.incoming, packet{data, time.Now().Add(delay)})
	if len(c.peer.incoming) == 1 {
		c.peer.alarm.ringAt(c.peer.incoming[0].arrival)
	}
}

// check returns why the connection cannot be used.
func (c *conn) check(op string, deadline time.Time) error {
	switch {
	case c.closed:
		return c.failure(op, net.ErrClosed)
	case isDue(c.endsAt()) && c.isReset:
		return c.failure(op, syscall.ECONNRESET)
	case isDue(c.endsAt()):
		return c.failure(op, syscall.ETIMEDOUT)
	case isDue(deadline):
		return c.failure(op, os.ErrDeadlineExceeded)
	}
	return nil
}

func (c *conn) failure(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.local, Addr: c.remote, Err: err}
}

// endsAt is when the connection ends unless the network heals; zero: never.
func (c *conn) endsAt() time.Time {
	if c.cutSince.IsZero() {
		return c.failsAt
	}
	return earliest(c.failsAt, c.cutSince.Add(c.cutLimit))
}

func (c *conn) failAt(t time.Time) {
	c.failsAt = earliest(c.failsAt, t)
	c.alarm.ring()
}

func (c *conn) networkChanged() {
	separated := c.port.network.separated(c.port.host, c.peer.port.host, c.hasDialed)
	switch {
	case isDue(c.endsAt()):
		c.failsAt = c.endsAt()
	case !separated:
		c.cutSince = time.Time{}
	case c.cutSince.IsZero():
		c.cutSince = time.Now()
		c.cutLimit = silenceLimit
		if c.port.network.oneWay != (oneWay{}) {
			c.cutLimit = oneWaySilenceLimit
		}
	}
	c.alarm.ring()
}

func (c *conn) Close() error {
	c.port.network.mu.Lock()
	defer c.port.network.mu.Unlock()
	if c.closed {
		return c.failure("close", net.ErrClosed)
	}
	c.closeLocked(true)
	return nil
}

func (c *conn) closeLocked(tellPeer bool) {
	if c.closed {
		return
	}
	c.closed = true
	c.port.conns = slices.DeleteFunc(c.port.conns, func(other *conn) bool { return other == c })
	c.alarm.ring()
	if tellPeer {
		c.send(nil)
	}
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

func (c *conn) SetDeadline(t time.Time) error {
	_ = c.SetWriteDeadline(t)
	return c.SetReadDeadline(t)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.port.network.mu.Lock()
	defer c.port.network.mu.Unlock()
	c.readDeadline = t
	if !t.IsZero() {
		c.alarm.ringAt(t)
	}
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.port.network.mu.Lock()
	defer c.port.network.mu.Unlock()
	c.writeDeadline = t
	return nil
}

// alarm lets one goroutine wait for a deadline that other goroutines can move earlier. Callers of
// every method must hold the mutex that is passed to wait. Moving the deadline does not wake the
// goroutine early, which halves the context switches per packet.
type alarm struct {
	timer   *time.Timer
	waiting bool
	due     time.Time // zero: the timer is stopped
}

func newAlarm() alarm {
	timer := time.NewTimer(time.Hour)
	timer.Stop()
	return alarm{timer: timer}
}

// wait unlocks mu, blocks until the deadline, and locks mu again. With a zero deadline, it blocks
// until another goroutine sets a deadline and that one passes.
func (a *alarm) wait(mu *sync.Mutex, until time.Time) {
	a.waiting = true
	a.due = time.Time{}
	if !until.IsZero() {
		a.ringAt(until)
	}
	mu.Unlock()
	<-a.timer.C
	mu.Lock()
	a.waiting = false
}

func (a *alarm) ring() { a.ringAt(time.Now()) }

// ringAt moves the deadline of the waiting goroutine to t, unless its deadline is already earlier.
func (a *alarm) ringAt(t time.Time) {
	if a.waiting && (a.due.IsZero() || t.Before(a.due)) {
		a.due = t
		a.timer.Reset(time.Until(t))
	}
}

// earliest returns the earlier time. The zero time means never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// isDue reports whether a time has come. The zero time means never.
func isDue(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }
