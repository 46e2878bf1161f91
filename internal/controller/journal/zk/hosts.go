package zk

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"gregor/internal/config"
)

// defaultPort is used if an address in zookeeper.connect has no port.
const defaultPort = "2181"

// ParseConnect parses zookeeper.connect: "host:port,host:port/chroot". chroot is "" or starts with a slash.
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

// hosts is the list of servers for the client library. Names are resolved for each connection, because addresses may
// change. After a working connection is lost, the next server is tried without a pause.
type hosts struct {
	mu        sync.Mutex
	addrs     []string
	at        int
	tried     int       // servers tried since the last working connection
	connected time.Time // start of the last working connection
	// quick counts the consecutive connections that were lost within a second.
	quick int
}

func (h *hosts) Init(servers []string) error { h.addrs = servers; return nil }
func (h *hosts) Len() int                    { return len(h.addrs) }

// Next returns the next server to try. If pause is true, the library first fails all pending
// requests and sleeps for a second.
func (h *hosts) Next() (server string, pause bool) {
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

func (h *hosts) Connected() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tried, h.connected = 0, time.Now()
}

// dialer opens the connections of one session. After the session has ended, it refuses to connect.
// Otherwise the library would start a new session by itself, and send requests of the old session
// in the new session.
type dialer struct {
	dial func(ctx context.Context, addr string) (net.Conn, error)
	// limit is the longest read timeout. The library would wait ten times as long for the response
	// to its handshake.
	limit time.Duration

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

var errSessionOver = errors.New("the session with ZooKeeper has ended")

func newDialer(dial func(context.Context, string) (net.Conn, error), limit time.Duration) *dialer {
	d := &dialer{dial: dial, limit: limit}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	return d
}

// minDial is the smallest timeout for opening a connection. The library alone would allow only one
// second.
const minDial = 2 * time.Second

func (d *dialer) Dial(_, addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(d.ctx, max(timeout, minDial))
	defer cancel()
	c, err := d.dial(ctx, addr)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil && d.closed {
		_ = c.Close()
		err = errSessionOver
	}
	if err != nil {
		d.err = err
		return nil, err
	}
	d.conn = c
	return &limitedConn{Conn: c, dialer: d}, nil
}

// heard records the result of the first read on a connection. That result includes any failure of
// the login.
func (d *dialer) heard(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.err = err
	d.refused = err != nil && (d.refused || refusesSession(err))
}

func (d *dialer) wasRefused() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.refused
}

// failed returns the error of the last attempt to connect.
func (d *dialer) failed() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.err
}

// close closes the current connection and prevents new ones.
func (d *dialer) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	d.cancel()
	if d.conn != nil {
		_ = d.conn.Close()
	}
}

// deny prevents new connections, but keeps the current one.
func (d *dialer) deny() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	d.cancel()
}

// limitedConn caps the read deadlines of a connection, and reports the result of its first read.
type limitedConn struct {
	net.Conn
	dialer *dialer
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
