package controller

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/wake"
	"gregor/internal/config"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Caller identifies the sender of a request.
type Caller struct {
	Principal  string
	ClientID   string
	ClientHost string
	Listener   string
	// Broker is true if the broker sends the request on its own behalf. The request then goes to
	// the active controller without an Envelope, and is authorized with the broker's principal.
	Broker bool
	// IDInUse is set for a BrokerRegistration if another process is registered with the same broker
	// id, and is still connected.
	IDInUse bool
	// Gregor is true if the request came over a connection from a gregor node, of any release.
	Gregor bool
}

// NodeCaller returns the Caller of a request that a node makes for itself, not for a client.
// asBroker is the value of [Caller.Broker].
func NodeCaller(asBroker bool) Caller {
	return Caller{Principal: "User:ANONYMOUS", ClientID: "broker", ClientHost: "/127.0.0.1", Broker: asBroker}
}

// Options are the settings of a Controller. NodeID, ClusterID, Journal and Config are required.
type Options struct {
	NodeID    int32
	ClusterID string
	Journal   journal.Journal // owned by the controller, which closes it
	Config    *config.Live
	// Bootstrap returns the first records of an empty metadata log. The default is
	// BootstrapRecords.
	Bootstrap func() ([]metadata.Versioned, error)
	Logger    *slog.Logger
	// Now is the clock for durations, such as the sessions of brokers. The default is time.Now.
	Now func() time.Time
	// WallClock returns the time for timestamps, which may jump forward or backward. The default is
	// Now.
	WallClock func() time.Time
	// Random returns a number in [0, n). The default is rand.IntN.
	Random func(n int) int
	// Stepped disables the goroutines. The caller runs the controller with Step, StepLoader and
	// Tick, as the simulation does.
	Stepped bool
	// OnFail is called once if the metadata log has failed, because of the disk or of damaged data.
	OnFail func(error)
	// OnActive is called with the committed image each time this node becomes the active
	// controller. It must not block. The node uses it to start probing the brokers, because a new
	// controller has seen no heartbeats yet. Dead brokers are then reported with [Controller.Lost].
	OnActive func(*metadata.Image)
	// OnLeader is called each time another node becomes the active controller. It must not block.
	OnLeader func()
}

// Controller follows the metadata log. While this node is the leader of that log, the Controller is
// active, and decides which records are appended.
type Controller struct {
	o      Options
	clock  clock.Clock
	loader *loader
	wake   chan struct{} // wakes the event loop
	done   chan struct{}
	active chan struct{} // closed when this node first becomes the active controller
	leader atomic.Int32

	publishing *publishing
	requests   sync.WaitGroup // requests that run in their own goroutines

	// mu guards the fields queue, closed and failed. It is not held while a request is processed.
	mu     sync.Mutex
	queue  []event
	closed bool
	failed error

	// Only the event loop uses the following fields.
	machine *machine // nil unless this node is the active controller
	// ticking is true while the timer for the controller's periodic work is running.
	ticking bool
	stopped bool
	// tenure identifies the period of leadership in which the current state machine was created.
	tenure tenure
	// waiting contains the replies whose records are not committed yet, ordered by offset.
	waiting   []pendingReply
	postponed []postponed
	committed int64 // last offset that the loader has applied
	// changed is the offset of the last appended record that changes the metadata. Replies wait
	// until it is committed.
	changed int64
	// tickAfter is a metadata offset. The controller's periodic work pauses until this offset is
	// committed and applied, so that it does not run too far ahead of the log.
	tickAfter int64
	commits   commitTimer
}

// event is an item for the event loop: a request, or a function to run.
type event struct {
	from Caller
	req  kmsg.Request
	done func(kmsg.Response)
	do   func()
	// hosts records which of the host names in req were found in DNS.
	hosts map[string]bool
}

// pendingReply is a reply that is sent when its offset is committed.
type pendingReply struct {
	offset int64
	event
	reply kmsg.Response
}

// Open starts the controller and its metadata log. The controller becomes active once this node is
// elected leader of that log; see WaitActive. A sole voter is elected at once. The caller must call
// Close.
func Open(ctx context.Context, o Options) (*Controller, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Random == nil {
		o.Random = rand.IntN
	}
	if o.Bootstrap == nil {
		o.Bootstrap = func() ([]metadata.Versioned, error) { return BootstrapRecords(), nil }
	}
	c := &Controller{
		o:         o,
		clock:     clock.New(o.Now, o.WallClock),
		wake:      make(chan struct{}, 1),
		done:      make(chan struct{}),
		active:    make(chan struct{}),
		committed: -1,
		tickAfter: -1,
	}
	c.leader.Store(-1)
	c.loader = newLoader(o.ClusterID, o.Logger)
	c.loader.stepped = o.Stepped
	c.publishing = newPublishing(o, c.Committed())
	c.loader.onImage = func(delta *metadata.Delta, image *metadata.Image) {
		c.publishing.enqueue(publication{delta: delta, image: image})
		c.enqueue(event{do: func() { c.noteCommitted(image) }})
	}
	c.loader.onLead = func(t tenure, image *metadata.Image, inTxn bool) {
		c.enqueue(event{do: func() { c.lead(t, image, inTxn) }})
	}
	c.loader.onFollow = func(epoch, leader int32) { c.enqueue(event{do: func() { c.follow(leader) }}) }
	c.loader.onFail = c.fail
	saving, cancel := context.WithCancel(context.Background())
	c.loader.saver = saver{journal: o.Journal, config: o.Config, log: o.Logger, now: o.Now, stepped: o.Stepped, ctx: saving, cancel: cancel}
	c.loader.saver.retry = c.loader.saveAgain
	if err := o.Journal.Start(c.loader); err != nil {
		cancel()
		return nil, err
	}
	if !o.Stepped {
		go c.loader.run()
		go c.publishing.run()
		go c.run()
	}
	// Campaign at once, so that a starting quorum does not wait for the election timeout.
	o.Journal.Campaign()
	return c, nil
}

// WaitActive waits until this node is the active controller and has written its first records.
func (c *Controller) WaitActive(ctx context.Context) error {
	select {
	case <-c.active:
		return nil
	case <-c.done:
		return c.whyEnded()
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *Controller) whyEnded() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failed != nil {
		return c.failed
	}
	return journal.ErrClosed
}

// Do handles a request on this node's controller. If this node is not the active controller, the
// response is NOT_CONTROLLER.
//
// The done callback receives the response exactly once, after any change is committed. It may run
// in any goroutine, and must not block. The caller must not modify req before then. To wait until
// the local broker has applied the change too, use [Controller.AfterPublished].
func (c *Controller) Do(ctx context.Context, from Caller, req kmsg.Request, done func(kmsg.Response)) {
	if c.handleQuorumRequest(ctx, req, done) {
		return
	}
	e := event{from: from, req: req, done: done}
	names := quotaHosts(req)
	if len(names) == 0 || !c.Active() {
		c.submit(e)
		return
	}
	c.inBackground(req, done, func() { // the event loop must not wait for DNS
		e.hosts = lookUp(ctx, names)
		c.submit(e)
	})
}

// inBackground runs handle in a goroutine that Close waits for. After Close, it answers req with
// NOT_CONTROLLER instead.
func (c *Controller) inBackground(req kmsg.Request, done func(kmsg.Response), handle func()) {
	c.mu.Lock()
	closed := c.closed
	if !closed {
		c.requests.Go(handle)
	}
	c.mu.Unlock()
	if closed {
		done(notController(req))
	}
}

func (c *Controller) submit(e event) {
	if !c.enqueue(e) {
		e.done(notController(e.req))
	}
}

// Write makes a metadata change that no Kafka request can express. It passes the newest metadata to
// the decide callback, appends the records that the callback returns, and waits until they are
// committed.
//
// The callback runs in the event loop. It must not block or keep the image, and must return valid
// records. If the records lower the brokers' default retention, topics with deletion.protection
// keep their previous retention.
//
// Write returns journal.ErrNotLeader if this node is not the active controller, or loses that role
// before the commit.
func (c *Controller) Write(ctx context.Context, decide func(*metadata.Image) []metadata.Record) error {
	// Wrap the change in a dummy request, because the event loop answers a request once its records
	// are committed. It replies with the response allocated here on success, and with anything else
	// on failure.
	req, written := kmsg.NewPtrIncrementalAlterConfigsRequest(), kmsg.NewPtrIncrementalAlterConfigsResponse()
	replied := make(chan kmsg.Response, 1)
	e := event{req: req, done: func(resp kmsg.Response) { replied <- resp }}
	queued := c.enqueue(event{do: func() {
		if c.machine == nil {
			e.done(nil)
			return
		}
		records := decide(c.machine.hard.image)
		pins, warnings := c.machine.pinsForDefaults(records)
		c.decide(event{}, decision{records: pins, splittable: true, warnings: warnings})
		if c.machine == nil {
			e.done(nil)
			return
		}
		// The records go into one batch if they fit.
		c.decide(e, decision{records: records, splittable: true, reply: written})
	}})
	if !queued {
		return journal.ErrClosed
	}
	select {
	case resp := <-replied:
		if resp != written {
			return journal.ErrNotLeader
		}
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Lost tells the controller that a broker's process has ended, as shown by its closed port. The
// controller fences the broker at once, without waiting for the session timeout. Lost does nothing
// if the broker has registered again since the given broker epoch, or if this node is not the
// active controller.
func (c *Controller) Lost(broker int32, epoch int64) {
	c.enqueue(event{do: func() {
		if c.machine != nil {
			c.decide(event{}, c.machine.lost(c.env(), broker, epoch))
		}
	}})
}

// Active reports whether this node believes that it is the active controller. Another node may
// already have taken over.
func (c *Controller) Active() bool { return c.leader.Load() == c.o.NodeID }

// Committed returns the newest committed metadata image that this node knows. The broker on this
// node may not have applied it yet.
func (c *Controller) Committed() *metadata.Image { return c.loader.image.Load() }

// AddControllerPublisher subscribes p to metadata changes. Unlike with AddPublisher, p keeps
// receiving them even if this node's broker hangs. The authorizer needs this, for example.
//
// The controller calls p in the goroutine that applies committed records, before it replies to the
// request that caused the change. So p must never wait for a disk or for another goroutine. It must
// not keep the delta after the call.
func (c *Controller) AddControllerPublisher(ctx context.Context, p metadata.Publisher) error {
	return c.loader.do(ctx, func() error { return subscribe(&c.loader.publishers, p, c.Committed()) })
}

// Leader returns the id of the active controller, or -1 if there is none.
func (c *Controller) Leader() int32 { return c.leader.Load() }

// Status returns the state of the metadata log.
func (c *Controller) Status() journal.Status { return c.o.Journal.Status() }

// Close stops the controller and its journal. Pending requests are answered with NOT_CONTROLLER,
// although their changes may have been committed.
func (c *Controller) Close() error {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.signal()
	if c.o.Stepped {
		c.Step()
	}
	<-c.done
	err := c.o.Journal.Close()
	c.requests.Wait()
	c.loader.close()
	c.publishing.close()
	return err
}

// fail stops the controller for good and reports the error to the node.
func (c *Controller) fail(err error) {
	c.mu.Lock()
	first := c.failed == nil && !c.closed
	if first {
		c.failed, c.closed = fmt.Errorf("the metadata log has failed: %w", err), true
	}
	c.mu.Unlock()
	if !first {
		return
	}
	c.o.Logger.Error("the metadata log has failed; this node stops", "error", err)
	c.signal()
	if c.o.OnFail != nil {
		c.o.OnFail(err)
	}
}

func (c *Controller) enqueue(e event) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return false
	}
	c.queue = append(c.queue, e)
	c.signal()
	return true
}

func (c *Controller) signal() { wake.Up(c.wake) }
