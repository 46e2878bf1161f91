package zk

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/controller/journal/zk/transport"
	"gregor/internal/network/peer"

	gozk "github.com/go-zookeeper/zk"
)

// Options are the settings of a Client. For all fields except Connect, the zero value means Kafka's
// default.
type Options struct {
	Connect        string        // zookeeper.connect: "host:port,host:port/chroot"
	SessionTimeout time.Duration // zookeeper.session.timeout.ms; subject to the server's limits
	// ConnectionTimeout is how long Connect waits (zookeeper.connection.timeout.ms). The default is
	// SessionTimeout.
	ConnectionTimeout time.Duration
	MaxInFlight       int // zookeeper.max.in.flight.requests
	// OwnZnodes is zookeeper.set.acl. If it is set, ACLs protect the cluster's znodes. They are
	// also added to an existing cluster that had none.
	OwnZnodes bool
	// Identified is true if Dial authenticates, with a login or a certificate.
	Identified bool
	// Dial opens a connection to a server. The default is plain TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// DialWithoutLogin opens a connection for ZooKeeper's four-letter commands. The default is
	// Dial.
	DialWithoutLogin func(ctx context.Context, addr string) (net.Conn, error)
	Logger           *slog.Logger
	// OnDrop, if not nil, receives a warning when this client deletes admin requests from ZooKeeper
	// because an unauthorized client could have written them. It is for command line tools, which
	// have no logger.
	OnDrop   func(warning string)
	Problems *health.Board
	// Now returns the time for the timestamps in znodes.
	Now func() time.Time
	// Check, if not nil, is called with the cluster found in ZooKeeper, before any znode is
	// created. If it returns an error, Connect fails.
	Check func(Cluster) error
	// BeginAnew is advice on how to start an empty cluster. It is appended to the warning that
	// ZooKeeper has lost its data.
	BeginAnew string
}

func (o *Options) setDefaults() {
	if o.SessionTimeout <= 0 {
		o.SessionTimeout = 18 * time.Second
	}
	if o.ConnectionTimeout <= 0 {
		o.ConnectionTimeout = o.SessionTimeout
	}
	if o.MaxInFlight <= 0 {
		o.MaxInFlight = 10
	}
	if o.Dial == nil {
		o.Dial = peer.DialTCP
	}
	if o.DialWithoutLogin == nil {
		o.DialWithoutLogin = o.Dial
	}
	if o.OnDrop == nil {
		o.OnDrop = func(string) {}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
}

// ErrClosed is returned after Close.
var ErrClosed = errors.New("connection to ZooKeeper is closed")

// Client is a connection to ZooKeeper. If its session expires, it starts a new one, registers the
// broker again, and notifies each [Engine]. It retries forever. It is safe for concurrent use.
type Client struct {
	o      Options
	hosts  []string
	chroot string
	id     string // random id of this process, written to ZooKeeper
	log    *slog.Logger
	slots  chan struct{} // limits the number of requests in flight

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	// The creating mutex guards the owners field. It is held for reading while a request that may
	// create znodes is in flight.
	creating sync.RWMutex
	// owners are the identities in the ACL of new znodes. It is nil if anybody may change new
	// znodes.
	owners []gozk.ACL

	mu      sync.Mutex
	current *session
	changed chan struct{} // closed when current or its connection changes
	closed  bool
	engines []*Engine
	regs    []*registration

	// lockedOut is true while ZooKeeper's ACLs keep this client from reading the metadata log.
	lockedOut     bool
	accessChanged time.Time // when lockedOut last changed
}

// Connect starts a session, waiting up to Options.ConnectionTimeout. It creates the chroot and the
// cluster's znodes if they are missing. It returns an error if the chroot holds an Apache Kafka
// cluster. The caller must call Close.
func Connect(ctx context.Context, o Options) (*Client, error) {
	return connect(ctx, o, (*Client).prepare)
}

// connect creates a client, waits for its ZooKeeper session, and then calls the prepare function.
// The connection timeout covers both the wait and the call.
func connect(ctx context.Context, o Options, prepare func(*Client, context.Context) error) (*Client, error) {
	o.setDefaults()
	addrs, chroot, err := transport.ParseConnect(o.Connect)
	if err != nil {
		return nil, err
	}
	c := &Client{
		o:       o,
		hosts:   addrs,
		chroot:  chroot,
		id:      randomID(),
		log:     o.Logger,
		slots:   make(chan struct{}, o.MaxInFlight),
		changed: make(chan struct{}),
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.wg.Go(c.run)
	if err := c.begin(ctx, prepare); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func randomID() string {
	var b [12]byte
	_, _ = rand.Read(b[:])
	return hex.EncodeToString(b[:])
}

// begin waits until a session is connected, and calls prepare. It gives up after the connection
// timeout.
func (c *Client) begin(ctx context.Context, prepare func(*Client, context.Context) error) error {
	limit, cancel := context.WithTimeout(ctx, c.o.ConnectionTimeout)
	defer cancel()
	said := time.AfterFunc(min(2*time.Second, c.o.ConnectionTimeout/2), func() {
		c.log.Info("waiting for ZooKeeper", "connect", c.o.Connect, "timeout", c.o.ConnectionTimeout, "error", c.lastError())
	})
	defer said.Stop()
	for {
		s, err := c.live(limit)
		if err != nil {
			break
		}
		err = s.await(limit)
		if err == nil {
			err = s.readOwners(limit)
		}
		if err == nil {
			err = prepare(c, limit)
		}
		if err != nil && limit.Err() != nil {
			break
		}
		// If the session has ended, try again in the next session.
		if !errors.Is(err, errSessionOver) {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	text, tcp := "", &net.OpError{}
	if err := c.lastError(); err != nil {
		if !errors.As(err, &tcp) {
			return fmt.Errorf("cannot connect to ZooKeeper at %s within %v (zookeeper.connection.timeout.ms): %w",
				strings.Join(c.hosts, ","), c.o.ConnectionTimeout, err)
		}
		text = ": " + err.Error()
	}
	return fmt.Errorf(
		"ZooKeeper does not answer at %s within %v (zookeeper.connection.timeout.ms); start it, or correct zookeeper.connect%s",
		strings.Join(c.hosts, ","), c.o.ConnectionTimeout, text)
}

// inSession calls f with the current session. If that session ends during the call, inSession calls
// f again with the next session.
func (c *Client) inSession(ctx context.Context, f func(*session) error) error {
	for {
		s, err := c.live(ctx)
		if err == nil {
			err = f(s)
		}
		if !errors.Is(err, errSessionOver) {
			return err
		}
	}
}

func (c *Client) lastError() error {
	c.mu.Lock()
	s := c.current
	c.mu.Unlock()
	if s == nil {
		return nil
	}
	return s.dialer.LastError()
}

// Close ends the session. ZooKeeper then deletes the session's ephemeral znodes.
func (c *Client) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.cancel()
	c.wg.Wait()
}

// path returns the full path in ZooKeeper, including the chroot.
func (c *Client) path(p string) string {
	if p == "/" && c.chroot != "" {
		return c.chroot
	}
	return c.chroot + p
}

// forget unregisters an engine, so that it is no longer notified when a session ends.
func (c *Client) forget(e *Engine) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.engines = slices.DeleteFunc(c.engines, func(o *Engine) bool { return o == e })
}

// hasRegistered reports whether this process has registered a broker.
func (c *Client) hasRegistered(id int32) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.regs, func(r *registration) bool { return r.info.ID == id })
}
