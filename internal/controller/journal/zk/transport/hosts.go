package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/neterr"
	"gregor/internal/config"
)

// defaultPort is used if an address in zookeeper.connect has no port.
const defaultPort = "2181"

// ParseConnect parses zookeeper.connect: "host:port,host:port/chroot". chroot is "" or starts with
// a slash.
func ParseConnect(connect string) (hosts []string, chroot string, err error) {
	list := connect
	if at := strings.IndexByte(connect, '/'); at >= 0 {
		list, chroot = connect[:at], strings.TrimRight(connect[at:], "/")
	}
	if !config.IsZnodePath(chroot) {
		return nil, "", fmt.Errorf("zookeeper.connect %q: %q is not a valid ZooKeeper path", connect, chroot)
	}
	for h := range strings.SplitSeq(list, ",") {
		h = strings.TrimSpace(h)
		if h == "" {
			continue
		}
		if _, _, err := net.SplitHostPort(h); err != nil {
			h = net.JoinHostPort(strings.Trim(h, "[]"), defaultPort)
		}
		hosts = append(hosts, h)
	}
	if len(hosts) == 0 {
		return nil, "", fmt.Errorf("zookeeper.connect %q has no host; expected host:port, ... and an optional path", connect)
	}
	return hosts, chroot, nil
}

// Hosts is the list of servers for the client library. Names are resolved for each connection,
// because addresses may change. After a working connection is lost, the next server is tried
// without a pause.
type Hosts struct {
	mu        sync.Mutex
	addrs     []string
	at        int
	tried     int       // servers tried since the last working connection
	connected time.Time // start of the last working connection
	// quick counts the consecutive connections that were lost within a second.
	quick int
}

// Init sets the addresses of the servers.
func (h *Hosts) Init(servers []string) error { h.addrs = servers; return nil }

// Len returns the number of servers.
func (h *Hosts) Len() int { return len(h.addrs) }

// Next returns the next server to try. If pause is true, the ZooKeeper client library first fails
// all pending requests and sleeps for a second.
func (h *Hosts) Next() (server string, pause bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	server = h.addrs[h.at%len(h.addrs)]
	h.at++
	h.tried++
	if h.tried > 1 {
		return server, (h.tried-1)%len(h.addrs) == 0
	}
	if time.Since(h.connected) > time.Second {
		h.quick = 0
		return server, false
	}
	h.quick++ // do not reconnect in a tight loop to a server that accepts connections and closes them
	return server, h.quick > maxQuick
}

// maxQuick is how many short-lived connections in a row are replaced without a pause.
const maxQuick = 5

// Connected records that a server has accepted the session.
func (h *Hosts) Connected() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tried, h.connected = 0, time.Now()
}

// Dialer opens the connections of one session. After the session has ended, it refuses to connect.
// Otherwise the library would start a new session by itself, and send requests of the old session
// in the new session.
type Dialer struct {
	dial func(ctx context.Context, addr string) (net.Conn, error)
	// limit caps every read timeout. The ZooKeeper client library would otherwise wait ten times
	// its normal read timeout for the response to its handshake.
	limit time.Duration

	lastZxid atomic.Int64

	mu     sync.Mutex
	conn   net.Conn
	closed bool
	// err is the error of the last attempt to connect, or nil if the server answered.
	err error
	// refused is true if, since the last successful attempt, a server has closed a connection
	// without answering.
	refused bool
	ctx     context.Context
	cancel  context.CancelFunc
}

// NewDialer returns a Dialer that connects with dial, and caps each read timeout at limit.
func NewDialer(dial func(context.Context, string) (net.Conn, error), limit time.Duration) *Dialer {
	d := &Dialer{dial: dial, limit: limit}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	return d
}

// MinDialTimeout is the smallest timeout for opening a connection. The library alone would allow
// only one second.
const MinDialTimeout = 2 * time.Second

// Dial opens a connection for the ZooKeeper client library. It fails after Deny or Close.
func (d *Dialer) Dial(_, addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(d.ctx, max(timeout, MinDialTimeout))
	defer cancel()
	c, err := d.dial(ctx, addr)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil && d.closed {
		_ = c.Close()
		err = net.ErrClosed
	}
	if err != nil {
		d.err = err
		return nil, err
	}
	d.conn = c
	return &zxidHider{Conn: &limitedConn{Conn: c, dialer: d}, last: &d.lastZxid}, nil
}

// LastZxid returns the newest zxid that the session has seen, or 0.
func (d *Dialer) LastZxid() int64 { return d.lastZxid.Load() }

// heard records the result of the first read on a new ZooKeeper connection. A failed login also
// shows up as an error of that read.
func (d *Dialer) heard(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.err = err
	d.refused = err != nil && (d.refused || RefusesSession(err))
}

// WasRefused reports whether, since the last successful attempt to connect, a server has closed
// a connection without answering.
func (d *Dialer) WasRefused() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.refused
}

// LastError returns the error of the last attempt to connect.
func (d *Dialer) LastError() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.err
}

// Close closes the current connection and prevents new ones.
func (d *Dialer) Close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	d.cancel()
	if d.conn != nil {
		_ = d.conn.Close()
	}
}

// Deny prevents new connections, but keeps the current one.
func (d *Dialer) Deny() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	d.cancel()
}

// limitedConn caps the read deadlines of a connection, and reports the result of its first read.
type limitedConn struct {
	net.Conn
	dialer *Dialer
	heard  bool
}

func (c *limitedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if !c.heard {
		c.heard = true
		c.dialer.heard(err)
	}
	return n, err
}

func (c *limitedConn) SetReadDeadline(t time.Time) error {
	if latest := time.Now().Add(c.dialer.limit); t.After(latest) {
		t = latest
	}
	return c.Conn.SetReadDeadline(t)
}

// RefusesSession reports whether a connection was accepted, and closed before the first answer.
func RefusesSession(err error) bool {
	return errors.Is(err, io.EOF) || neterr.IsReset(err)
}
