package fetcher

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/health"
	"gregor/internal/base/wake"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// loop connects a Machine to the leader from which it fetches. The loop's goroutine handles
// connecting, timers, and added or removed partitions. The connection's goroutine handles ordinary
// responses and sends the next fetch, because a goroutine switch would add latency to produce
// requests with acks=all.
type loop struct {
	o       *Options
	machine *Machine
	woken   chan struct{}

	// connectingSince is the time of the first attempt to connect. It is nil while the loop is
	// connected or needs no connection.
	connectingSince atomic.Pointer[time.Time]

	mu             sync.Mutex
	pendingChanges []followChange
	responses      []fetchReply
	continued      []diskResult

	driving    sync.Mutex // driving guards machine and the fields below.
	conn       Conn
	generation int       // generation counts connections, to detect stale responses.
	connectAt  time.Time // connectAt is the earliest time to connect again.
	failures   int
	reported   bool      // reported is set while Options.Failures lists a failure of this loop.
	next       time.Time // next is when the loop's timer fires, or zero if no timer is needed.
	connErr    error     // why the connection must be closed
}

// followChange is a queued event of one follower.
type followChange struct {
	f     Follower
	event followEvent
}

type followEvent int8

const (
	followBegins followEvent = iota
	followEnds
	recordsFlushed
	delayEnded
)

// diskResult is the outcome of a partition's work in the background.
type diskResult struct {
	fp  *followedPartition
	err error
}

// fetchReply is a response for the fetcher's goroutine.
type fetchReply struct {
	generation int
	resp       kmsg.Response
	release    func() // release frees the response's buffer, and may be nil.
	err        error
}

func newLoop(o *Options, broker int32) *loop {
	l := &loop{o: o, machine: newMachine(o, broker), woken: make(chan struct{}, 1)}
	l.machine.diskDone = l.diskDone
	return l
}

func (l *loop) diskDone(fp *followedPartition, err error) {
	l.mu.Lock()
	l.continued = append(l.continued, diskResult{fp, err})
	l.mu.Unlock()
	l.wake()
}

func (l *loop) wake() { wake.Up(l.woken) }

func (l *loop) enqueue(f Follower, event followEvent) {
	l.mu.Lock()
	l.pendingChanges = append(l.pendingChanges, followChange{f, event})
	l.mu.Unlock()
	l.wake()
}

func (l *loop) reply(r fetchReply) {
	if l.driving.TryLock() {
		taken := l.handleNow(r)
		l.driving.Unlock()
		if taken {
			return
		}
	}
	l.mu.Lock()
	l.responses = append(l.responses, r)
	l.mu.Unlock()
	l.wake()
}

// handleNow handles a response, and sends the next requests. It runs on the connection's goroutine,
// and blocks only for disk I/O. If it returns false, it has done nothing, and the caller must queue
// the response for the loop's goroutine. The caller holds l.driving.
func (l *loop) handleNow(r fetchReply) bool {
	if r.err != nil || r.generation != l.generation || l.conn == nil || l.connErr != nil || l.hasQueuedEvents() {
		return false
	}
	l.handle(r)
	var at time.Time
	if l.connErr == nil {
		at = l.sendAll()
	}
	if l.connErr != nil || !l.machine.HasWork() || !at.Equal(l.next) {
		l.wake()
	}
	return true
}

// hasQueuedEvents reports whether any partition changes or responses wait for the loop's goroutine.
func (l *loop) hasQueuedEvents() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.pendingChanges)+len(l.responses) > 0
}

func (l *loop) run() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	defer func() {
		l.driving.Lock()
		defer l.driving.Unlock()
		l.disconnect(nil)
		l.drain() // releases the memory of the last responses
	}()
	for l.o.Context.Err() == nil {
		l.driving.Lock()
		l.drain()
		l.next = l.drive()
		wait := time.Hour
		if !l.next.IsZero() {
			wait = max(l.next.Sub(l.o.Clock()), 0)
		}
		l.driving.Unlock()
		timer.Reset(wait)
		select {
		case <-l.o.Context.Done():
		case <-l.woken:
		case <-timer.C:
		}
	}
}

// applyChanges passes the queued events of partitions to the fetcher's state machine.
func (l *loop) applyChanges() {
	l.mu.Lock()
	changes := l.pendingChanges
	l.pendingChanges = nil
	continued := l.continued
	l.continued = nil
	l.mu.Unlock()
	now := l.o.Clock()
	for _, c := range changes {
		switch c.event {
		case followBegins:
			l.machine.add(c.f, now)
		case followEnds:
			l.machine.remove(c.f)
		case recordsFlushed:
			l.machine.flushed(c.f, now)
		case delayEnded:
			l.machine.endDelay(c.f, now)
		}
	}
	for _, r := range continued {
		l.machine.continued(r.fp, r.err, now)
	}
}

// drain handles all queued partition changes and responses. The caller holds l.driving.
func (l *loop) drain() {
	l.applyChanges()
	l.mu.Lock()
	responses := l.responses
	l.responses = nil
	l.mu.Unlock()
	l.closeIfBroken()
	for _, r := range responses {
		l.handle(r)
		l.closeIfBroken()
	}
}

// handle passes a response to the fetcher, and notes if the connection must be closed.
func (l *loop) handle(r fetchReply) {
	if r.generation == l.generation && l.conn != nil {
		err := r.err
		if err == nil {
			err = l.machine.Received(r.resp, l.o.Clock())
		}
		l.connErr = err
		if err == nil {
			l.failures = 0
			l.clearFailure()
		}
	}
	if r.release != nil {
		r.release()
	}
}

func (l *loop) closeIfBroken() {
	if err := l.connErr; err != nil {
		l.connErr = nil
		l.disconnect(err)
	}
}

// minConnectPause is the first pause after a connection failed.
const minConnectPause = 20 * time.Millisecond

// connectTimeout limits one attempt to connect to the leader. A long attempt could be stuck on an
// old address after the leader has restarted with a new one.
const connectTimeout = 5 * time.Second

// drive connects if there is something to fetch, and sends requests. It returns the time at which
// it must be called again even if nothing happens, or the zero time.
func (l *loop) drive() time.Time {
	if !l.machine.HasWork() {
		l.clearFailure()
		l.connectingSince.Store(nil)
		l.disconnect(nil)
		return time.Time{}
	}
	if l.conn == nil && !l.connect() {
		return l.connectAt
	}
	return l.sendAll()
}

// sendAll sends all requests that are ready. It returns the earliest time at which a paused
// partition may be fetched again, or the zero time.
func (l *loop) sendAll() time.Time {
	for {
		req := l.machine.Next(l.o.Clock())
		if req == nil {
			return l.machine.deadline()
		}
		l.send(req)
	}
}

func (l *loop) connect() bool {
	if l.o.Clock().Before(l.connectAt) {
		return false
	}
	ctx, cancel := context.WithTimeout(l.o.Context, connectTimeout)
	defer cancel()
	l.connectingSince.CompareAndSwap(nil, new(time.Now()))
	conn, err := l.o.Connect(ctx, l.machine.broker)
	if err != nil {
		l.pause(err)
		return false
	}
	l.connectingSince.Store(nil)
	l.conn = conn
	l.generation++
	return true
}

func (l *loop) pause(cause error) {
	pause := backoff.Doubled(minConnectPause, l.o.Config().Backoff, l.failures)
	l.failures++
	l.reported = true
	l.o.Failures.Note(health.ReplicationFailed, l.subject(), cause.Error())
	l.connectAt = l.o.Clock().Add(pause)
	// Warn only at the third failure, because a leader that has just failed is usually replaced
	// before then.
	if l.failures == 3 && l.o.Context.Err() == nil {
		l.o.Logger.Warn("cannot fetch from the leader; trying again", "leader", l.machine.broker, "error", cause.Error(), "retry_in", pause)
	}
}

// subject returns the name under which connection failures appear in the health report.
func (l *loop) subject() string { return fmt.Sprint("from broker ", l.machine.broker) }

// clearFailure removes the health problem of a connection that works again, or is no longer needed.
func (l *loop) clearFailure() {
	if l.reported {
		l.reported = false
		l.o.Failures.Clear(health.ReplicationFailed, l.subject())
	}
}

// disconnect closes the connection, if there is one. If cause is not nil, the next attempt to
// connect waits for a backoff.
func (l *loop) disconnect(cause error) {
	if l.conn == nil {
		return
	}
	l.conn.Close()
	l.conn = nil
	l.machine.ConnectionLost()
	if cause != nil {
		l.pause(cause)
	}
}

func (l *loop) send(req kmsg.Request) {
	generation := l.generation
	if f, ok := req.(*kmsg.FetchRequest); ok {
		l.conn.SendFetch(f, func(resp *kmsg.FetchResponse, release func(), err error) {
			l.reply(fetchReply{generation, resp, release, err})
		})
		return
	}
	l.conn.Send(req, func(resp kmsg.Response, err error) {
		l.reply(fetchReply{generation, resp, nil, err})
	})
}
