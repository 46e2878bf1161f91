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

	gozk "github.com/go-zookeeper/zk"
)

// Options are the settings of a Client. For all fields except Connect, the zero value means Kafka's default.
type Options struct {
	Connect           string                                                   // zookeeper.connect: "host:port,host:port/chroot"
	SessionTimeout    time.Duration                                            // zookeeper.session.timeout.ms; ZooKeeper may change it
	ConnectionTimeout time.Duration                                            // zookeeper.connection.timeout.ms: how long Connect waits; 0: SessionTimeout
	MaxInFlight       int                                                      // zookeeper.max.in.flight.requests
	OwnZnodes         bool                                                     // zookeeper.set.acl: a new cluster is protected, and an open one becomes so
	Identified        bool                                                     // Dial logs in or shows a certificate
	Dial              func(ctx context.Context, addr string) (net.Conn, error) // nil: TCP
	DialWithoutLogin  func(ctx context.Context, addr string) (net.Conn, error) // for four-letter words; nil: Dial
	Logger            *slog.Logger
	OnDrop            func(warning string) // for a tool, which has no log: it has dropped the waiting requests of others; may be nil
	Problems          *health.Board
	Now               func() time.Time // for timestamps in znodes
	// Check may refuse what the path holds. Connect calls it before it creates a znode.
	Check func(Cluster) error
	// BeginAnew says how to get an empty cluster, for the warning that ZooKeeper has lost its data.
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
		o.Dial = dialTCP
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

// Client is a connection to ZooKeeper that survives the end of its sessions. If a session expires, the client starts
// a new one, registers the broker again, and informs the engine. It retries forever. Its methods can be called from
// any goroutine.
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

	creating sync.RWMutex // is held for reading while a request creates znodes
	owners   []gozk.ACL   // of new znodes; nil: they are open

	mu      sync.Mutex
	current *session
	changed chan struct{} // closed when current or its connection changes
	closed  bool
	engines []*Engine
	regs    []*registration

	lockedOut     bool      // the ACLs of the log do not let this client read it
	accessChanged time.Time // when lockedOut last changed
}

// Connect starts a session. It waits for ZooKeeper for up to Options.ConnectionTimeout, and creates missing znodes:
// the chroot, Kafka's and those of this program. It returns an error if the path belongs to a cluster of Apache
// Kafka. The caller must call Close.
func Connect(ctx context.Context, o Options) (*Client, error) {
	return connect(ctx, o, (*Client).prepare)
}

// connect starts a session, and calls prepare within the connection timeout.
func connect(ctx context.Context, o Options, prepare func(*Client, context.Context) error) (*Client, error) {
	o.setDefaults()
	addrs, chroot, err := ParseConnect(o.Connect)
	if err != nil {
		return nil, err
	}
	c := &Client{o: o, hosts: addrs, chroot: chroot, id: randomID(), log: o.Logger, slots: make(chan struct{}, o.MaxInFlight), changed: make(chan struct{})}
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

// begin waits for the first answer and calls prepare.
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
		if !errors.Is(err, errSessionOver) { // otherwise the next session tries again
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	text, tcp := "", &net.OpError{}
	if err := c.lastError(); err != nil {
		if !errors.As(err, &tcp) {
			return fmt.Errorf("cannot connect to ZooKeeper at %s within %v (zookeeper.connection.timeout.ms): %w", strings.Join(c.hosts, ","), c.o.ConnectionTimeout, err)
		}
		text = ": " + err.Error()
	}
	return fmt.Errorf("ZooKeeper does not answer at %s within %v (zookeeper.connection.timeout.ms); start it, or correct zookeeper.connect%s",
		strings.Join(c.hosts, ","), c.o.ConnectionTimeout, text)
}

// inSession calls f, and again if its session ends.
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
	return s.dialer.failed()
}

// Close ends the session. ZooKeeper then deletes everything that was registered in it.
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

// forget removes an engine, which then no longer hears about sessions.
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
