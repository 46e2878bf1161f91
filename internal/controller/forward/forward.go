package forward

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/wake"
	"gregor/internal/controller"
	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// DefaultTimeout is how long a request waits for a controller to answer it (Kafka's
	// request.timeout.ms).
	DefaultTimeout = 30 * time.Second

	retryAfter  = 20 * time.Millisecond // pause before a refused request is sent again
	leaderCheck = 20 * time.Millisecond // how often to check for a new leader while requests wait
	// appliedWithin limits how long a response waits until this node has applied the change. The
	// limit allows for one slow disk, which can delay the change by 3 s.
	appliedWithin = 4 * time.Second
	// dialTimeout limits each step of opening a connection. It is short, so that a dead address
	// does not delay the connection to the next leader.
	dialTimeout = 3 * time.Second
	redialAfter = 100 * time.Millisecond // pause after a failed connection attempt
	// maxRefusal is how long a connection may answer only NOT_CONTROLLER before it is replaced.
	maxRefusal = 2 * time.Second
)

// Controller handles requests. done is called exactly once. A controller that is not active answers
// NOT_CONTROLLER.
type Controller interface {
	Do(ctx context.Context, from controller.Caller, req kmsg.Request, done func(kmsg.Response))
}

// Options are the settings of a Forwarder. Leader and Endpoint are required.
type Options struct {
	ClusterID string
	NodeID    int32
	// Local is the controller on this node, or nil if this node can never be the controller.
	Local Controller
	// Leader returns the id of the active controller, or -1. It is called often.
	Leader func() int32
	// Endpoint returns the address (host:port) of a node's controller listener.
	Endpoint func(id int32) (addr string, ok bool)
	// WrongEndpoint, if not nil, is told when an address from Endpoint leads to another node.
	WrongEndpoint func(id int32, addr string)
	// Applied returns the offset up to which this node has applied the metadata log. The response
	// of a remote controller is held back, for a limited time, until this offset includes the
	// change. If Applied is nil, the response is sent at once.
	Applied func() int64
	// AfterPublished, if not nil, delays a response of this node's own controller until the node
	// has applied the change. See [controller.Controller.AfterPublished].
	AfterPublished func(limit time.Duration, then func())
	// ProcessEnded, if not nil, is called when the active controller's address refuses connections,
	// which means that its process has ended. The Forwarder tests the address as soon as its
	// connection breaks, even if no request is pending. This speeds up a failover in ZooKeeper
	// mode, where there are no Raft connections that would reveal the failure.
	//
	// ProcessEnded must not block, and may be called repeatedly for the same node.
	ProcessEnded func(id int32)
	Dial         peer.Dialer
	Timeout      time.Duration // 0 means DefaultTimeout
	Logger       *slog.Logger
}

// Forwarder sends requests to the active controller.
type Forwarder struct {
	o      Options
	ctx    context.Context
	cancel context.CancelFunc
	wake   chan struct{} // wakes the goroutine; see wake.Up
	wg     sync.WaitGroup

	mu      sync.Mutex
	closed  bool
	calls   map[*call]struct{} // all unanswered calls
	waiting []*call            // calls that wait to be sent, or sent again
	// link is the connection to a remote controller, or nil. linked is that controller's node id.
	link   *peer.Conn
	linked int32
	// dialing is the id of the node to which a connection is being opened, or -1.
	dialing    int32
	cancelDial context.CancelFunc // cancels opening the connection
	redialAt   time.Time
	// refusedSince is when link began to answer only NOT_CONTROLLER, or zero.
	refusedSince time.Time
	// mustProbe is set when the connection to the controller breaks. The Forwarder then dials the
	// address again even if no request is pending, to learn whether the controller still runs.
	mustProbe bool
	logged    string // the last logged error, "" after a success
}

// call is a request that has not been answered yet.
type call struct {
	ctx      context.Context
	from     controller.Caller
	req      kmsg.Request
	done     func(kmsg.Response)
	deadline time.Time
	earliest time.Time // earliest time of the next attempt
}

// New returns a Forwarder. The caller must call Close.
func New(o Options) *Forwarder {
	if o.Timeout <= 0 {
		o.Timeout = DefaultTimeout
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	f := &Forwarder{o: o, wake: make(chan struct{}, 1), calls: make(map[*call]struct{}), linked: -1, dialing: -1}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	f.wg.Go(f.run)
	return f
}

// Do sends a request to the active controller. done is called exactly once, in any goroutine, and
// must not block. If no controller answers within the request's own timeout or Options.Timeout, the
// answer is REQUEST_TIMED_OUT. After Close it is NOT_CONTROLLER. The caller must not change req
// until done was called.
func (f *Forwarder) Do(ctx context.Context, from controller.Caller, req kmsg.Request, done func(kmsg.Response)) {
	now := time.Now()
	c := &call{ctx: ctx, from: from, req: req, done: done, deadline: now.Add(timeoutOf(req, f.o.Timeout))}
	f.mu.Lock()
	if f.closed {
		f.mu.Unlock()
		done(controller.Refusal(req, kerr.NotController))
		return
	}
	f.calls[c] = struct{}{}
	local := f.isLocal(f.o.Leader())
	if !local {
		f.waiting = append(f.waiting, c)
	}
	f.mu.Unlock()
	if local {
		f.ask(c)
	}
	// Wake the goroutine even for a local call, because it enforces the deadline.
	wake.Up(f.wake)
}

// Close answers all waiting requests with NOT_CONTROLLER and waits for the goroutines.
func (f *Forwarder) Close() {
	f.mu.Lock()
	f.closed = true
	f.mu.Unlock()
	f.cancel()
	f.wg.Wait()
	f.drop()
	f.mu.Lock()
	rest := slices.Collect(maps.Keys(f.calls))
	f.mu.Unlock()
	for _, c := range rest {
		f.finish(c, controller.Refusal(c.req, kerr.NotController))
	}
}

// timeoutOf returns how long a request may take: the limit, or the request's own timeout if that is
// shorter.
func timeoutOf(req kmsg.Request, limit time.Duration) time.Duration {
	if t, ok := req.(kmsg.TimeoutRequest); ok && t.Timeout() > 0 {
		return min(limit, time.Duration(t.Timeout())*time.Millisecond)
	}
	return limit
}

func (f *Forwarder) isLocal(leader int32) bool { return leader == f.o.NodeID && f.o.Local != nil }

// ask sends a call to the controller of this node.
func (f *Forwarder) ask(c *call) {
	local := Direct{Local: f.o.Local, AfterPublished: f.o.AfterPublished}
	local.doUntil(c.ctx, c.deadline, c.from, c.req, func(resp kmsg.Response) {
		if controller.IsNotController(resp) {
			f.retry(c)
			return
		}
		f.finish(c, resp)
	})
}

// finish answers a call, unless it was already answered.
func (f *Forwarder) finish(c *call, resp kmsg.Response) {
	f.mu.Lock()
	_, there := f.calls[c]
	delete(f.calls, c)
	f.mu.Unlock()
	if there {
		c.done(resp)
	}
}

// retry queues a call to be sent again.
func (f *Forwarder) retry(c *call) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, there := f.calls[c]; !there {
		return
	}
	c.earliest = time.Now().Add(retryAfter)
	f.waiting = append(f.waiting, c)
	wake.Up(f.wake)
}
