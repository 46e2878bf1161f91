package nodes

import (
	"context"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"gregor/internal/base/clock"
)

const (
	// silenceLimit is how long a connection survives a network partition or a power failure of the
	// peer. It imitates the timeout that peer.NoticeLoss sets on real sockets.
	silenceLimit = 4 * time.Second
	// oneWaySilenceLimit is how long a connection survives when packets are lost in only one
	// direction. Heartbeats still arrive over such a connection, so a failover starts only after it
	// closes. The limit is half the simulated session timeout, which mirrors the real values of 4 s
	// and 9 s.
	oneWaySilenceLimit = sessionTimeout / 2
	// redialAfter is the interval between connection attempts while the other machine does not
	// respond.
	redialAfter = time.Second
	// setupTrips is how many round trips it takes to open a connection to a distant server. It
	// imitates TCP, TLS, and the three steps of a login with SCRAM.
	setupTrips = 5
)

// network is an in-memory simulation of TCP. It uses loopback addresses, so code that accidentally
// opens a real socket cannot reach another computer. A write never blocks. A dial blocks only while
// the other machine is unreachable.
type network struct {
	seed uint64
	// roundTrip is the distance between two servers. Zero means a local network. It must be set
	// before a server starts.
	roundTrip time.Duration
	speedup   time.Duration // divides the latency of each write

	mu        sync.Mutex // also guards all listeners and connections
	listeners map[string]*listener
	ports     map[*port]bool
	off       map[string]bool // hosts without power
	cut       map[string]bool // the hosts on one side of a network partition; clients reach both sides
	stalled   map[string]bool // hosts that accept connections, but neither send nor receive
	oneWay    oneWay
	isLinkCut bool // no packet passes between the two sites
	dials     map[[2]string]uint64
}

func newNetwork(seed uint64) *network {
	return &network{seed: seed, speedup: 1, listeners: map[string]*listener{}, ports: map[*port]bool{}, off: map[string]bool{},
		cut: map[string]bool{}, stalled: map[string]bool{}, dials: map[[2]string]uint64{}}
}

// port is one process's attachment to the simulated network. It is not a TCP port.
type port struct {
	network *network
	host    string
	conns   []*conn // the open connections, oldest first
	closed  bool
	foreign bool // the process belongs to another cluster, and clients stay away from it
}

// boot marks a host as powered on, before any process runs on it.
func (n *network) boot(host string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.off[host] = false
}

func (n *network) attach(host string, foreign bool) *port {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := &port{network: n, host: host, foreign: foreign}
	n.ports[p] = true
	n.off[host] = false
	return p
}

// close disconnects a process that has ended. Its peers see their connections close, or only
// silence if the machine has lost power.
func (p *port) close(powerLost bool) {
	n := p.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if p.closed {
		return
	}
	p.closed = true
	delete(n.ports, p)
	n.off[p.host] = powerLost
	for _, l := range n.listeners {
		if l.port == p {
			l.closeLocked()
		}
	}
	for _, c := range slices.Clone(p.conns) {
		if powerLost {
			c.peer.failAt(time.Now().Add(silenceLimit))
		}
		c.closeLocked(!powerLost)
	}
}

// oneWay is a network fault that blocks either the inbound or the outbound traffic between one host
// and all other servers. The zero value means no fault.
type oneWay struct {
	host    string
	inbound bool
	// If byConnection is true, the fault acts like a firewall: connections that were opened in the
	// opposite direction still work.
	//
	// If it is false, all packets in the blocked direction are lost. Open connections still carry
	// data the other way, until they time out for lack of TCP acknowledgements.
	byConnection bool
}

func (o oneWay) String() string {
	what, direction := "the packets", "from"
	if o.byConnection {
		what = "the connections"
	}
	if o.inbound {
		direction = "to"
	}
	return what + " " + direction
}

// loses reports whether packets from one host to another are lost. senderHasDialed is set if the
// sender opened the connection.
func (n *network) loses(from, to string, senderHasDialed bool) bool {
	if from == clientHost || to == clientHost || from == to {
		return false
	}
	if n.cut[from] != n.cut[to] {
		return true
	}
	if n.isLinkCut && strings.HasPrefix(from, secondSubnet) != strings.HasPrefix(to, secondSubnet) {
		return true
	}
	if n.oneWay.byConnection && !senderHasDialed {
		from, to = to, from
	}
	if n.oneWay.inbound {
		return to == n.oneWay.host
	}
	return from == n.oneWay.host
}

// separated reports whether a connection between two hosts loses packets in at least one direction.
func (n *network) separated(a, b string, firstHasDialed bool) bool {
	return n.loses(a, b, firstHasDialed) || n.loses(b, a, !firstHasDialed)
}

func (n *network) setOneWay(o oneWay) { n.update(func() { n.oneWay = o }) }

func (n *network) setLinkCut(isCut bool) { n.update(func() { n.isLinkCut = isCut }) }

// setCut cuts these hosts off from the others, and heals any previous cut.
func (n *network) setCut(hosts ...string) {
	n.update(func() {
		clear(n.cut)
		for _, host := range hosts {
			n.cut[host] = true
		}
	})
}

func (n *network) setStalled(host string, stalled bool) {
	n.update(func() { n.stalled[host] = stalled })
}

// update changes the state of the network, and tells all connections.
func (n *network) update(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
	var conns []*conn
	for p := range n.ports {
		conns = append(conns, p.conns...)
	}
	slices.SortFunc(conns, func(a, b *conn) int { return a.local.AddrPort().Compare(b.local.AddrPort()) })
	for _, c := range conns {
		c.networkChanged()
	}
}

// dial implements peer.Dialer.
func (p *port) dial(ctx context.Context, addr string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: &net.DNSError{Err: "no such host", Name: addr, IsNotFound: true}}
	}
	distance := p.network.distance(p.host, to.Addr().String())
	if distance > 0 && !clock.Sleep(ctx, distance) {
		return nil, ctx.Err()
	}
	for {
		c, err := p.connect(to)
		if c != nil {
			return secure(ctx, c, distance)
		}
		if err == nil && !clock.Sleep(ctx, redialAfter) {
			err = ctx.Err()
		}
		if err != nil {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
		}
	}
}

// distance returns the round-trip time between two hosts, apart from the random delays of packets.
func (n *network) distance(a, b string) time.Duration {
	if a == b || a == clientHost || b == clientHost {
		return 0
	}
	return n.roundTrip
}

// secure takes the time of a TLS handshake and a login, if the connection leads to a distant node.
func secure(ctx context.Context, c *conn, distance time.Duration) (net.Conn, error) {
	if distance == 0 || c.remote.Port == zooKeeperPort {
		return c, nil
	}
	for range setupTrips - 1 {
		clock.NoteProgress(ctx)
		if !clock.Sleep(ctx, distance) {
			_ = c.Close()
			return nil, ctx.Err()
		}
	}
	return c, nil
}

// connect returns neither a connection nor an error if the other machine is silent.
func (p *port) connect(to netip.AddrPort) (*conn, error) {
	n := p.network
	n.mu.Lock()
	defer n.mu.Unlock()
	host := to.Addr().String()
	if p.closed {
		return nil, syscall.ENETDOWN
	}
	if n.off[host] || n.separated(p.host, host, true) {
		return nil, nil
	}
	l := n.listeners[to.String()]
	if l == nil || l.port.foreign && p.host == clientHost {
		return nil, os.NewSyscallError("connect", syscall.ECONNREFUSED)
	}
	// Each connection has its own random source for its delays, so that they do not depend on the
	// order in which goroutines run.
	route := [2]string{p.host, to.String()}
	n.dials[route]++
	name := fnv.New64a()
	fmt.Fprint(name, route, n.dials[route])
	from := netip.AddrPortFrom(netip.MustParseAddr(p.host), uint16(20000+name.Sum64()%40000))
	near := newConn(p, from, to, rand.NewPCG(n.seed, name.Sum64()))
	far := newConn(l.port, to, from, rand.NewPCG(name.Sum64(), n.seed))
	near.hasDialed = true
	near.peer, far.peer = far, near
	l.waiting = append(l.waiting, far)
	l.alarm.ring()
	return near, nil
}

// listen opens a listener on the simulated network. Nodes and ZooKeeper use it instead of
// net.Listen.
func (p *port) listen(_ context.Context, addr string) (net.Listener, error) {
	n := p.network
	n.mu.Lock()
	defer n.mu.Unlock()
	at, err := netip.ParseAddrPort(addr)
	switch {
	case p.closed:
		err = syscall.ENETDOWN
	case err != nil || at.Addr().String() != p.host:
		err = syscall.EADDRNOTAVAIL
	case n.listeners[addr] != nil:
		err = fmt.Errorf("%s is in use", addr)
	}
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: err}
	}
	l := &listener{port: p, addr: net.TCPAddrFromAddrPort(at), alarm: newAlarm()}
	n.listeners[addr] = l
	return l, nil
}

// listener implements net.Listener for one goroutine at a time.
type listener struct {
	port     *port
	addr     *net.TCPAddr
	alarm    alarm
	waiting  []*conn
	deadline time.Time
	closed   bool
}

func (l *listener) Accept() (net.Conn, error) {
	mu := &l.port.network.mu
	mu.Lock()
	defer mu.Unlock()
	for {
		switch {
		case l.closed:
			return nil, net.ErrClosed
		case isDue(l.deadline):
			return nil, os.ErrDeadlineExceeded
		case len(l.waiting) > 0:
			c := l.waiting[0]
			l.waiting = l.waiting[1:]
			return c, nil
		}
		l.alarm.wait(mu, l.deadline)
	}
}

func (l *listener) SetDeadline(t time.Time) error {
	l.port.network.mu.Lock()
	defer l.port.network.mu.Unlock()
	l.deadline = t
	l.alarm.ring()
	return nil
}

func (l *listener) Close() error {
	l.port.network.mu.Lock()
	defer l.port.network.mu.Unlock()
	if l.closed {
		return net.ErrClosed
	}
	waiting := l.waiting
	l.closeLocked()
	for _, c := range waiting {
		c.closeLocked(true)
	}
	return nil
}

func (l *listener) closeLocked() {
	l.closed = true
	l.waiting = nil
	delete(l.port.network.listeners, l.addr.String())
	l.alarm.ring()
}

func (l *listener) Addr() net.Addr { return l.addr }
