package fault

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"
)

var (
	errKilled = errors.New("the node was killed")
	// errNoRoute deliberately differs from "connection refused", so that other nodes cannot tell
	// whether the process at the address is alive.
	errNoRoute = errors.New("no route to host (injected)")
)

// Process represents one run of a node, from its start until Kill. The node accesses the network
// and the disk through it.
type Process struct {
	machine   *Machine
	alive     context.Context
	end       context.CancelFunc
	listeners []net.Listener
	relays    sync.WaitGroup
}

// NewProcess returns the Process for a new start of the machine's node.
func (m *Machine) NewProcess() *Process {
	alive, end := context.WithCancel(context.Background())
	return &Process{machine: m, alive: alive, end: end}
}

// Context returns a context that is canceled when the process is killed.
func (p *Process) Context() context.Context { return p.alive }

// Killed reports whether Kill was called.
func (p *Process) Killed() bool { return p.alive.Err() != nil }

// Kill cuts the node off from the network and the disk at the same moment. The node's goroutines
// keep running until the caller closes the node, but their sends and writes fail.
func (p *Process) Kill() {
	n := p.machine.network
	n.mu.Lock()
	defer n.mu.Unlock()
	p.end()
	for _, l := range p.listeners {
		_ = l.Close()
	}
	n.closeConns(func(c *conn) bool { return c.process == p })
}

// Wait waits for the goroutines that relay client connections. The caller must close the node
// first.
func (p *Process) Wait() { p.relays.Wait() }

// Listen opens a TCP listener at addr, whose connections end when the process is killed.
func (p *Process) Listen(ctx context.Context, addr string) (net.Listener, error) {
	var config net.ListenConfig
	l, err := config.Listen(ctx, "tcp", addr)
	// The port may briefly be in use: between fork and exec, a child process of the test holds a
	// copy of the previous listener's descriptor.
	for tries := 0; errors.Is(err, syscall.EADDRINUSE) && tries < 100; tries++ {
		time.Sleep(10 * time.Millisecond)
		l, err = config.Listen(ctx, "tcp", addr)
	}
	if err != nil {
		return nil, err
	}
	p.machine.network.mu.Lock()
	defer p.machine.network.mu.Unlock()
	if p.Killed() {
		_ = l.Close()
		return nil, errKilled
	}
	p.listeners = append(p.listeners, l)
	return listener{l.(*net.TCPListener), p}, nil
}

type listener struct {
	*net.TCPListener
	process *Process
}

func (l listener) Accept() (net.Conn, error) {
	c, err := l.TCPListener.Accept()
	if err != nil {
		return nil, err
	}
	return l.process.adopt(c, nil)
}

// Dial connects to another node.
func (p *Process) Dial(ctx context.Context, addr string) (net.Conn, error) {
	n := p.machine.network
	n.mu.Lock()
	to := n.owners[addr]
	err := p.checkRoute(to)
	n.mu.Unlock()
	if err != nil {
		return nil, err
	}
	c, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return p.adopt(c, to)
}

// checkRoute returns an error if the process is killed or cannot reach the machine. The caller
// holds Network.mu.
func (p *Process) checkRoute(to *Machine) error {
	switch {
	case p.Killed():
		return net.ErrClosed
	case !p.machine.reaches(to):
		return errNoRoute
	}
	return nil
}

// adopt registers a new connection with the network. It closes the connection instead if the
// process was killed or partitioned while the connection was being opened.
func (p *Process) adopt(tcp net.Conn, to *Machine) (net.Conn, error) {
	n := p.machine.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := p.checkRoute(to); err != nil {
		_ = tcp.Close()
		return nil, err
	}
	c := &conn{tcp, p, to}
	n.conns[c] = struct{}{}
	return c, nil
}

// conn is a TCP connection of a Process. It does not expose the underlying socket, so that no write
// can bypass its Write method.
type conn struct {
	net.Conn
	process *Process
	to      *Machine // the dialed machine; nil for an accepted connection
}

// Write fails once the process is killed. Kill disables the disk before it closes the connections,
// and in between the node must not report the resulting disk errors to its peers.
func (c *conn) Write(b []byte) (int, error) {
	if c.process.Killed() {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(b)
}

func (c *conn) NetConn() net.Conn { return c.Conn }

func (c *conn) Close() error {
	n := c.process.machine.network
	n.mu.Lock()
	delete(n.conns, c)
	n.mu.Unlock()
	return c.Conn.Close()
}
