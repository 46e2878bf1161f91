package zk

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/wake"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
)

// EngineOptions configures an Engine.
type EngineOptions struct {
	NodeID int32
	// Endpoint is the address (host:port) where this node answers requests for the active
	// controller: its inter-broker listener.
	Endpoint string
	// Directory is the id of a log directory that this process has locked, or "". It lets the node
	// recognize its own dead predecessor. If ZooKeeper shows a leader with the same node id and
	// directory, that process must have died, because this one now holds the lock. Without
	// Directory, the node knows that its predecessor is dead only after registering as a broker.
	Directory string
	// Passive makes the node only read the log, and stay out of controller elections until Activate
	// is called. It is for a broker whose startup checks may still fail. As the controller, that
	// broker would stall the cluster. If it was started on a copy of a running broker's disk, it
	// could even depose the original.
	Passive bool
	Logger  *slog.Logger
	Now     func() time.Time
}

// Engine is a journal.Journal that stores the metadata log in ZooKeeper. A single goroutine talks
// to ZooKeeper and calls the journal.Handler. The methods queue their work for that goroutine.
type Engine struct {
	c   *Client
	o   EngineOptions
	log *slog.Logger
	// writer is the id that this process stores in the znode /gregor/head when it becomes the
	// leader. If ZooKeeper's response is lost, the id shows whether the write succeeded.
	writer string
	wake   chan struct{}
	// done is closed when the engine's goroutine has ended. It is nil before Start.
	done   chan struct{}
	ctx    context.Context
	cancel context.CancelFunc

	// watchedHead is the zxid that /gregor/head had when the last watch was set on it.
	watchedHead atomic.Int64

	mu        sync.Mutex // guards the following fields
	tasks     []func(ctx context.Context)
	appends   []proposal
	status    journal.Status
	endpoint  string // address of status.Leader
	changed   chan struct{}
	fence     *fence // fencing token for the leader's writes; nil on other nodes
	next      int64  // offset of the next append
	resigning bool   // Resign was called; appends are refused
	closed    bool
	failed    error
	onLead    []chan struct{} // signalled when this node becomes the leader
	// endedID is the id of a node whose process was reported to have exited, or -1.
	endedID   int32
	campaigns bool // Campaign was called

	// Only the engine's own goroutine uses the following fields.
	handler        journal.Handler
	head           head
	headVersion    int32
	position       position
	reportedEpoch  int32
	reportedLeader int32
	controller     owner
	passive        bool // this node only reads the log, and stays out of elections
	// yieldUntil is the time until which this node stays out of elections after Resign.
	yieldUntil time.Time
}

// proposal is a batch passed to Append.
type proposal struct {
	bytes record.Batch
	batch journal.Batch
}

var _ journal.Journal = (*Engine)(nil)

// Open creates the journal of a node. The caller must close the engine first and then c.
func Open(c *Client, o EngineOptions) (*Engine, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.NodeID < 0 {
		return nil, fmt.Errorf("zk: invalid node id %d", o.NodeID)
	}
	e := &Engine{
		c: c, o: o, log: o.Logger, writer: c.id, wake: make(chan struct{}, 1), endedID: -1, reportedLeader: -1, reportedEpoch: -1,
		changed: make(chan struct{}), status: journal.Status{Leader: -1, Epoch: 0, LeaderCommitted: -1},
		passive: o.Passive, controller: owner{id: -1},
	}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, ErrClosed
	}
	c.engines = append(c.engines, e)
	return e, nil
}

// Start implements journal.Journal.
func (e *Engine) Start(h journal.Handler) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed || e.done != nil {
		return journal.ErrClosed
	}
	e.handler, e.done = h, make(chan struct{})
	go e.run()
	return nil
}

// Append implements journal.Journal.
func (e *Engine) Append(epoch int32, offset, timestampMs int64, values [][]byte) error {
	batch, err := journal.Encode(epoch, offset, timestampMs, values)
	if err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.failed != nil:
		return e.failed
	case e.closed:
		return journal.ErrClosed
	case e.fence == nil || e.fence.epoch != epoch || e.resigning:
		return fmt.Errorf("%w: at epoch %d", journal.ErrNotLeader, epoch)
	case offset != e.next:
		return fmt.Errorf("%w: offset %d, but the log ends at %d", journal.ErrUnexpectedOffset, offset, e.next)
	}
	e.next = batch.NextOffset()
	e.status.EndOffset = e.next
	e.appends = append(e.appends, proposal{batch, journal.Batch{
		Offset: offset, LastOffset: batch.LastOffset(), Epoch: epoch, TimestampMs: timestampMs, SizeBytes: len(batch), Values: values,
	}})
	e.signal()
	return nil
}

// Campaign implements journal.Journal. Even without this call, a node campaigns whenever there is
// no leader.
func (e *Engine) Campaign() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.campaigns = true
	e.signal()
}

// Activate lets a node that was opened with [EngineOptions.Passive] take part in controller
// elections. The argument replaces [EngineOptions.Directory]. Call it only after Start.
func (e *Engine) Activate(directory string) {
	e.enqueue(func(context.Context) {
		e.o.Directory, e.passive = directory, false
		e.Campaign()
	})
}

// PeerEnded tells the engine that the process of another node has ended. If that node is the
// leader, this node takes over at once, without waiting for the leader's ZooKeeper session to
// expire. A mistaken call is safe, because the takeover blocks further writes by the old leader.
func (e *Engine) PeerEnded(id int32) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if id == e.o.NodeID || e.status.Leader != id {
		return
	}
	e.endedID = id
	e.signal()
}

// Status implements journal.Journal.
func (e *Engine) Status() journal.Status {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.status
}

// Endpoint returns the address at which a node serves requests for the active controller. Only the
// leader's address is known.
func (e *Engine) Endpoint(id int32) (addr string, ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if id < 0 || id != e.status.Leader || e.endpoint == "" {
		return "", false
	}
	return e.endpoint, true
}

// Close implements journal.Journal. It does not end the ZooKeeper session. So if this node is the
// active controller, no other node can take over until the ZooKeeper Client is closed.
func (e *Engine) Close() error {
	e.mu.Lock()
	already := e.closed
	e.closed, e.fence = true, nil
	done := e.done
	e.notify()
	e.mu.Unlock()
	e.cancel()
	if done != nil {
		<-done
	}
	if !already {
		e.c.forget(e)
	}
	return nil
}

// expired revokes a leadership that was won in the session s, so that further appends fail. The
// Client calls it when s ends, before the next session starts.
func (e *Engine) expired(s *session) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.fence != nil && e.fence.s == s {
		e.fence = nil
	}
}

// enqueue schedules f to run on the engine's own goroutine, and returns false if the engine is not
// running. The context passed to f ends when the engine stops.
func (e *Engine) enqueue(f func(ctx context.Context)) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed || e.failed != nil || e.done == nil {
		return false
	}
	e.tasks = append(e.tasks, f)
	e.signal()
	return true
}

// perform runs f on the engine's own goroutine, and waits for its result.
func (e *Engine) perform(ctx context.Context, f func(ctx context.Context) error) error {
	ran := make(chan error, 1)
	if !e.enqueue(func(ctx context.Context) { ran <- f(ctx) }) {
		return journal.ErrClosed
	}
	return journal.Await(ctx, ran, e.done)
}

func (e *Engine) signal() { wake.Up(e.wake) }

// notify wakes all callers that wait for a change of the status. The caller must hold e.mu.
func (e *Engine) notify() {
	close(e.changed)
	e.changed = make(chan struct{})
}

// await waits until the given condition is true. It evaluates the condition with e.mu locked.
func (e *Engine) await(ctx context.Context, holds func() bool) error {
	for {
		e.mu.Lock()
		if holds() {
			e.mu.Unlock()
			return nil
		}
		if e.failed != nil || e.closed {
			err := errors.Join(journal.ErrClosed, e.failed)
			e.mu.Unlock()
			return err
		}
		changed := e.changed
		e.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// signalLead returns a channel that gets a signal whenever this node becomes the leader.
func (e *Engine) signalLead() chan struct{} {
	led := make(chan struct{}, 1)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.onLead = append(e.onLead, led)
	return led
}

// leading returns the fencing token that this node must attach to its ZooKeeper writes as the
// leader. It returns nil if the node does not lead.
func (e *Engine) leading() *fence {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.fence
}
