package client

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/properties"
	"gregor/internal/zookeeper/proto"
)

// State is the state of a session. It combines ZooKeeper.States and Watcher.Event.KeeperState of
// the Java client.
type State int

const (
	Connecting State = iota
	Connected
	Closed
	AuthFailed
	Expired
)

// String returns the name of the state as the ZooKeeper shell shows it in its prompt.
func (s State) String() string {
	return [...]string{"CONNECTING", "CONNECTED", "CLOSED", "AUTH_FAILED", "CLOSED"}[s]
}

// event returns the name of the state as it is printed in a watch event.
func (s State) event() string {
	return [...]string{"Disconnected", "SyncConnected", "Closed", "AuthFailed", "Expired"}[s]
}

// Event reports that a watch has fired, or that the state of the session has changed.
type Event struct {
	State State
	Kind  string // "None" for a change of state
	Path  string
}

// String formats the event as ZooKeeper's Java client prints it.
func (e Event) String() string {
	path := "null"
	if e.Kind != "None" {
		path = e.Path
	}
	return fmt.Sprintf("WatchedEvent state:%s type:%s path:%s", e.State.event(), e.Kind, path)
}

// ErrNotConnected is returned for a request on a session that has ended.
var ErrNotConnected = errors.New("Not connected") //nolint:staticcheck // the same text as in ZooKeeper

const (
	// maxFrame limits the size of a reply. It is far above the default of jute.maxbuffer, which a
	// long list of children can exceed.
	maxFrame       = 64 << 20
	reconnectPause = time.Second
)

// Client is one session with a ZooKeeper server. When the connection breaks, it reconnects and
// restores its watches and credentials. Requests are answered in order. Replies and watch events
// are delivered in the order in which the server sent them.
type Client struct {
	servers []string
	chroot  string // prefix of all paths; "" if there is no chroot
	timeout time.Duration
	dial    Dialer
	event   func(Event) // receives watch events and state changes in order

	mu       sync.Mutex
	state    State
	closing  bool
	conn     net.Conn // nil unless connected
	waiting  []*request
	sent     []*request
	xid      int32
	session  int64
	password []byte
	lastZxid int64
	auths    []*proto.AuthRequest
	watches  watches
	failed   error // the error of the last connection attempt, or nil

	cancel context.CancelFunc
	done   chan struct{}
}

// request is an encoded request that waits to be sent or answered.
type request struct {
	xid   int32
	op    proto.Op
	body  []byte
	reply chan reply
}

type reply struct {
	body []byte
	err  error // a proto.Code, or ErrNotConnected
}

// ParseConnectString splits a string of the form host:port,host:port/chroot. The default port is
// 2181.
func ParseConnectString(s string) (servers []string, chroot string, err error) {
	hosts := s
	if i := strings.IndexByte(s, '/'); i >= 0 {
		hosts, chroot = s[:i], strings.TrimSuffix(s[i:], "/")
		if chroot != "" {
			if err := CheckPath(chroot); err != nil {
				return nil, "", err
			}
		}
	}
	for _, h := range properties.List(hosts) {
		if _, _, err := net.SplitHostPort(h); err != nil {
			h = net.JoinHostPort(strings.Trim(h, "[]"), "2181")
		}
		servers = append(servers, h)
	}
	if len(servers) == 0 {
		return nil, "", fmt.Errorf("%q names no server: give host:port, for example localhost:2181", s)
	}
	return servers, chroot, nil
}

// Dialer connects to a server.
type Dialer func(ctx context.Context, addr string) (net.Conn, error)

// Dial starts a session, and does not wait for the connection.
func Dial(ctx context.Context, connect string, timeout time.Duration, dial Dialer, event func(Event)) (*Client, error) {
	servers, chroot, err := ParseConnectString(connect)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	c := &Client{
		servers:  servers,
		chroot:   chroot,
		timeout:  timeout,
		dial:     dial,
		event:    event,
		password: make([]byte, 16),
		watches:  watches{},
		cancel:   cancel,
		done:     make(chan struct{}),
	}
	go c.run(ctx)
	return c, nil
}

// Call sends a request and waits for its reply. The error is a proto.Code, ErrNotConnected, a
// decoding error or the error of ctx.
func (c *Client) Call(ctx context.Context, req proto.Request) (proto.Reply, error) {
	call := &request{op: req.Op(), body: req.Append(nil), reply: make(chan reply, 1)}
	if err := c.enqueue(call, req); err != nil {
		return nil, err
	}
	select {
	case r := <-call.reply:
		if r.err != nil {
			return nil, r.err
		}
		return proto.DecodeReply(call.op, r.body)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (c *Client) enqueue(call *request, req proto.Request) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state > Connected {
		return ErrNotConnected
	}
	c.xid++
	call.xid = c.xid
	if auth, ok := req.(*proto.AuthRequest); ok {
		call.xid = proto.XidAuth
		c.auths = append(c.auths, auth)
	}
	if c.conn == nil {
		c.waiting = append(c.waiting, call)
		return nil
	}
	c.send(call)
	return nil
}

// send writes a request. If the write fails, it closes the connection, which makes the client
// reconnect.
func (c *Client) send(call *request) {
	frame := proto.RequestHeader{Xid: call.xid, Op: call.op}.Append(make([]byte, 4))
	frame = append(frame, call.body...)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	if call.reply != nil {
		c.sent = append(c.sent, call)
	}
	if _, err := c.conn.Write(frame); err != nil {
		_ = c.conn.Close()
	}
}

// Close ends the session. If the client is connected, Close waits up to two seconds for the server
// to confirm.
func (c *Client) Close() {
	c.mu.Lock()
	open := c.state <= Connected
	connected := c.conn != nil
	c.closing = true
	c.mu.Unlock()
	if connected {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		_, _ = c.Call(ctx, &proto.CloseSessionRequest{})
		cancel()
	}
	c.end(Closed)
	c.cancel()
	<-c.done
	if open {
		c.event(Event{State: Closed, Kind: "None"})
	}
}

// end closes the connection and fails all pending requests. It sets the session's state to s,
// unless the session has already ended.
func (c *Client) end(s State) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state <= Connected {
		c.state = s
	}
	if c.conn != nil {
		_ = c.conn.Close()
	}
	c.failAll(ErrNotConnected)
}

func (c *Client) State() State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state
}

// Failure returns the error of the last connection attempt, or nil if it succeeded.
func (c *Client) Failure() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failed
}

// shouldReconnect reports whether the session is still open and Close has not been called.
func (c *Client) shouldReconnect() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state <= Connected && !c.closing
}

// failAll fails all pending requests with err. The caller holds c.mu.
func (c *Client) failAll(err error) {
	for _, call := range append(c.sent, c.waiting...) {
		call.reply <- reply{err: err}
	}
	c.sent, c.waiting = nil, nil
}

// run keeps the session connected.
func (c *Client) run(ctx context.Context) {
	defer close(c.done)
	for tried := 0; ; tried++ {
		conn, err := c.connect(ctx, c.servers[tried%len(c.servers)])
		c.mu.Lock()
		c.failed = err
		c.mu.Unlock()
		if err == nil {
			tried = -1
			c.read(ctx, conn)
			if c.shouldReconnect() && ctx.Err() == nil {
				c.event(Event{State: Connecting, Kind: "None"})
			}
		}
		if ctx.Err() != nil || !c.shouldReconnect() {
			c.end(Closed)
			return
		}
		if err != nil && (tried+1)%len(c.servers) == 0 {
			c.mu.Lock()
			c.failAll(proto.ConnectionLoss)
			c.mu.Unlock()
		}
		clock.Sleep(ctx, reconnectPause)
	}
}

// connect opens a connection, and resumes the session or starts one.
func (c *Client) connect(ctx context.Context, server string) (net.Conn, error) {
	dialing, cancel := context.WithTimeout(ctx, min(c.timeout, 10*time.Second))
	defer cancel()
	conn, err := c.dial(dialing, server)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	if err := c.handshake(conn); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

func (c *Client) handshake(conn net.Conn) error {
	_ = conn.SetDeadline(time.Now().Add(min(c.timeout, 10*time.Second)))
	hello := proto.ConnectRequest{
		LastZxidSeen: c.lastZxid,
		TimeoutMs:    int32(c.timeout.Milliseconds()),
		SessionID:    c.session,
		Password:     c.password,
		HasReadOnly:  true,
	}
	frame := hello.Append(make([]byte, 4))
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	if _, err := conn.Write(frame); err != nil {
		return err
	}
	body, err := readFrame(conn)
	if err != nil {
		return err
	}
	welcome, err := proto.DecodeConnectResponse(body)
	if err != nil {
		return err
	}
	_ = conn.SetDeadline(time.Time{})
	if welcome.SessionID == 0 || welcome.TimeoutMs <= 0 {
		c.end(Expired)
		c.event(Event{State: Expired, Kind: "None"})
		return proto.SessionExpired
	}
	c.mu.Lock()
	c.session, c.password = welcome.SessionID, welcome.Password
	c.timeout = time.Duration(welcome.TimeoutMs) * time.Millisecond
	c.mu.Unlock()
	c.event(Event{State: Connected, Kind: "None"})
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state > Connected {
		return ErrNotConnected
	}
	c.state, c.conn = Connected, conn
	for _, a := range c.auths {
		c.send(&request{xid: proto.XidAuth, op: a.Op(), body: a.Append(nil)})
	}
	if set := c.watches.request(c.lastZxid); set != nil {
		c.send(&request{xid: proto.XidSetWatches, op: set.Op(), body: set.Append(nil)})
	}
	waiting := c.waiting
	c.waiting = nil
	for _, call := range waiting {
		if call.xid == proto.XidAuth { // already sent above, as part of c.auths
			call.reply <- reply{}
			continue
		}
		c.send(call)
	}
	return nil
}

// read handles replies and events until the connection breaks, and sends pings meanwhile.
func (c *Client) read(ctx context.Context, conn net.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	pinging := make(chan struct{})
	go func() {
		defer close(pinging)
		c.ping(ctx)
	}()
	for {
		_ = conn.SetReadDeadline(time.Now().Add(c.timeout * 2 / 3))
		body, err := readFrame(conn)
		if err == nil {
			err = c.handleMessage(body)
		}
		if err != nil {
			break
		}
	}
	cancel()
	<-pinging
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = conn.Close()
	c.conn = nil
	if c.state == Connected {
		c.state = Connecting
	}
	c.failAll(proto.ConnectionLoss)
}

// ping sends periodic pings to keep the session alive. Their replies also keep reads on an idle
// connection from timing out.
func (c *Client) ping(ctx context.Context) {
	tick := time.NewTicker(max(c.timeout/3, 10*time.Millisecond))
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		c.mu.Lock()
		if c.conn != nil {
			c.send(&request{xid: proto.XidPing, op: proto.OpPing})
		}
		c.mu.Unlock()
	}
}

// handleMessage handles one reply or watch event from the server.
func (c *Client) handleMessage(body []byte) error {
	d := proto.NewDecoder(body)
	h := d.ReplyHeader()
	if err := d.Err(); err != nil {
		return err
	}
	if h.Zxid > 0 {
		c.mu.Lock()
		c.lastZxid = max(c.lastZxid, h.Zxid)
		c.mu.Unlock()
	}
	switch h.Xid {
	case proto.XidPing, proto.XidSetWatches:
		return nil
	case proto.XidNotification:
		e := d.WatcherEvent()
		if err := d.Err(); err != nil {
			return err
		}
		c.mu.Lock()
		c.watches.fired(e.Type, e.Path)
		c.mu.Unlock()
		c.event(Event{State: Connected, Kind: e.Type.String(), Path: c.WithoutChroot(e.Path)})
		return nil
	case proto.XidAuth:
		if h.Err != proto.OK {
			c.event(Event{State: AuthFailed, Kind: "None"})
			c.end(AuthFailed)
			return proto.AuthFailed
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.sent) == 0 || c.sent[0].xid != h.Xid {
		if h.Xid == proto.XidAuth { // the reply to credentials that were resent after a reconnect
			return nil
		}
		return fmt.Errorf("unexpected reply to request %d", h.Xid)
	}
	call := c.sent[0]
	c.sent = c.sent[1:]
	call.reply <- reply{body: d.Rest(), err: h.Err.Err()}
	return nil
}

// readFrame reads one message.
func readFrame(r io.Reader) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n > maxFrame {
		return nil, fmt.Errorf("the server announced a message of %d bytes; the limit is %d", n, maxFrame)
	}
	var body []byte
	for uint32(len(body)) < n { // memory is allocated as the bytes arrive
		part := make([]byte, min(n-uint32(len(body)), 1<<20))
		if _, err := io.ReadFull(r, part); err != nil {
			return nil, err
		}
		body = append(body, part...)
	}
	return body, nil
}

// WithChroot converts a client's path to the server's path by prepending the chroot.
func (c *Client) WithChroot(path string) string {
	if path == "/" {
		return cmp.Or(c.chroot, "/")
	}
	return c.chroot + path
}

func (c *Client) WithoutChroot(path string) string {
	return cmp.Or(strings.TrimPrefix(path, c.chroot), "/")
}
