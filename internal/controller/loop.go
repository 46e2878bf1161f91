package controller

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// run is the event loop. Only this goroutine uses the controller's state machine, c.machine.
func (c *Controller) run() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for ok := true; ok; {
		var next time.Duration
		select {
		case <-c.wake:
			next, ok = c.turn()
		case <-timer.C:
			// Handle the queued events first, so that c.tick does not fence a broker whose
			// heartbeat is waiting in the queue.
			if _, ok = c.turn(); ok {
				next = c.tick()
			}
		}
		if next > 0 {
			timer.Reset(next)
		}
	}
}

// turn runs one iteration of the event loop, which handles all queued events. next is the time
// until the next tick, or 0 if the timer need not be reset. ok is false once the controller has
// stopped.
func (c *Controller) turn() (next time.Duration, ok bool) {
	c.mu.Lock()
	queue, closed := c.queue, c.closed
	c.queue = nil
	c.mu.Unlock()
	for _, e := range queue {
		c.handle(e, closed)
	}
	if closed {
		c.drop()
		close(c.done)
		return 0, false
	}
	c.retryPostponed()
	if !c.ticking && c.machine != nil {
		next = c.tick()
	}
	c.ticking = c.machine != nil
	return next, true
}

func (c *Controller) handle(e event, closed bool) {
	switch {
	case e.do != nil:
		e.do()
	case c.machine == nil || closed:
		e.done(notController(e.req))
	default:
		c.decideRequest(e, 0)
	}
}

func (c *Controller) env() env {
	values, now := c.o.Config.Load(), c.clock.Now()
	status := c.Status()
	_, hasVoters := c.o.Journal.(journal.Quorum)
	return env{
		nowMs: now.MonotonicMs, wallAheadMs: now.WallMs - now.MonotonicMs,
		config: values, kraftVersion: status.KRaftVersion, newUUID: ident.NewUUID, random: c.o.Random,
		hasAuthorizer: values.HasAuthorizer(), mayLackRecords: c.mayLackRecords(), isStandby: c.isStandby,
		epoch: c.tenure.epoch, isOnlyVoter: hasVoters && slices.Equal(status.Voters, []int32{c.o.NodeID}),
	}
}

// The event loop writes metadata records, and the loader applies them once they are committed. When
// many brokers are fenced in a row, the loader falls behind. Heartbeat replies then queue behind
// the backlog, and every changed partition is in memory twice.
//
// So the event loop pauses when it is maxRecordsAhead records ahead of the loader, and checks again
// every catchUpPause.
const (
	maxRecordsAhead = 30_000
	catchUpPause    = 5 * time.Millisecond
)

// tick lets the state machine handle timeouts, and returns the time until the next tick.
func (c *Controller) tick() time.Duration {
	c.retryPostponed()
	c.renewSessions(c.waiting)
	for c.machine != nil {
		if c.committed < c.tickAfter {
			return catchUpPause
		}
		d, nextMs := c.machine.tick(c.env())
		c.decide(event{}, d)
		if nextMs > 0 {
			return time.Duration(nextMs) * time.Millisecond
		}
		if c.machine != nil && c.machine.nextOffset()-c.machine.sharedAt > maxRecordsAhead {
			c.tickAfter = c.machine.hard.image.Offset()
		}
		// Fencing a whole rack may take longer than a session timeout. Yield to the queue, so that
		// the heartbeats of healthy brokers are handled in time.
		if c.hasEvents() {
			return time.Nanosecond
		}
	}
	// This node is no longer the active controller, so the tick timer stops. Clear c.ticking now,
	// so that the event loop restarts the timer even if the node becomes active again in the very
	// next iteration.
	c.ticking = false
	return time.Hour
}

func (c *Controller) hasEvents() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.queue) > 0
}

// decide carries out d, the state machine's result for one event. It appends d's records to the
// metadata log, and sends or queues the reply. If the append fails, c.machine is nil afterwards.
func (c *Controller) decide(e event, d decision) {
	for _, w := range append(d.warnings, c.machine.electionWarnings(d.records)...) {
		c.o.Logger.Warn(w.message, w.attrs...)
	}
	for len(d.records) > 0 {
		n := len(d.records)
		if d.splittable {
			n = min(n, maxRecordsPerBatch)
		}
		refused, err := c.write(d.records[:n])
		if err != nil {
			// The state machine has applied the records, but they are not in the log. Later
			// decisions would build on them, so the state machine must be discarded. The metadata
			// log will next call Follow or Fail, which ends this node's leadership.
			if errors.Is(err, journal.ErrNotLeader) {
				c.o.Logger.Info("this node no longer leads the metadata log, and leaves a change to the next active controller")
			} else {
				c.o.Logger.Error("cannot write to the metadata log; the request fails and clients retry it", "error", err)
			}
			if errors.Is(err, journal.ErrUnexpectedOffset) {
				c.fail(err)
			}
			if e.done != nil {
				e.done(notController(e.req))
			}
			c.drop()
			return
		}
		if refused != nil {
			c.o.Logger.Error("a change was refused and not written", "error", refused, "records", n)
			if e.req != nil {
				d.reply = failAll(e.req, refused)
			}
			break
		}
		if !d.changesNothing {
			c.changed = c.machine.hard.image.Offset()
		}
		d.records = d.records[n:]
	}
	if e.done == nil {
		return
	}
	if d.upgradeQuorum {
		c.upgradeQuorum(e, d.reply)
		return
	}
	// A reply waits until all records so far are committed, not only those of its own request. The
	// state machine applies records before they are committed, so any reply can reveal uncommitted
	// state.
	//
	// For example, a partition leader asks to shrink its ISR, and then sends a request that changes
	// nothing. The second reply shows the smaller ISR. Suppose that it were sent at once, and a
	// controller failover then lost the ISR change. The leader would stop waiting for a replica
	// that the new controller still considers in sync.
	if c.changed > c.committed {
		c.waiting = append(c.waiting, pendingReply{c.changed, e, d.reply})
	} else {
		e.done(d.reply)
	}
}

// write applies records to the state machine, and appends them to the log as one batch. It can fail
// in two ways:
//
//   - refused is not nil: neither the state machine nor the log has changed.
//   - err is not nil: the caller must discard the state machine.
func (c *Controller) write(records []metadata.Record) (refused *apiError, err error) {
	offset := c.machine.nextOffset()
	values := encode(c.machine.hard.image, records)
	size := 0
	for _, v := range values {
		size += len(v) + recordOverhead
	}
	if size > journal.MaxBatchBytes {
		return errTooManyRecords, nil
	}
	// Apply before appending. A record that cannot be applied must never reach the log, because
	// every node would fail on it at every start. Applying now also lets the next decision build on
	// these records without waiting for their commit.
	if err := c.machine.apply(records, offset+int64(len(records))-1, c.tenure.epoch); err != nil {
		return refuse(kerr.UnknownServerError, "%v", err), nil
	}
	c.commits.begin(offset, c.tenure.epoch, c.o.Now())
	return nil, c.loader.tenures.within(c.tenure, func() error {
		return c.o.Journal.Append(c.tenure.epoch, offset, c.clock.WallMs(), values)
	})
}

// recordOverhead is an upper bound on the bytes that a record occupies in a batch, in addition to
// its value.
const recordOverhead = 32

// noteCommitted handles a newly committed image, and sends the replies that were waiting for its
// records.
func (c *Controller) noteCommitted(image *metadata.Image) {
	if c.machine != nil {
		c.machine.shareTopics(image)
	}
	c.releaseReplies(image.Offset())
}

// releaseReplies is called when the metadata log is committed up to offset. It sends the replies
// that were waiting for those records.
func (c *Controller) releaseReplies(offset int64) {
	c.committed = offset
	c.commits.end(offset, c.tenure.epoch, c.o.Now())
	n := 0
	// A new leader could commit different records at the same offsets. Comparing offsets is still
	// safe: the event loop learns of the new leader before it sees those records, and then fails
	// all waiting requests.
	for n < len(c.waiting) && c.waiting[n].offset <= offset {
		c.renewSessions(c.waiting[n : n+1])
		c.waiting[n].done(c.waiting[n].reply)
		c.waiting[n] = pendingReply{}
		n++
	}
	c.waiting = c.waiting[n:]
}

// renewSessions renews the session of each broker whose heartbeat was accepted, but is still
// unanswered. A reply is held until the metadata log is committed, and the broker may send no
// further heartbeat until it has the reply. Without the renewal, a slow commit could get a healthy
// broker fenced. The fencing of a dead broker is delayed by at most one commit.
func (c *Controller) renewSessions(replies []pendingReply) {
	for _, w := range replies {
		resp, ok := w.reply.(*kmsg.BrokerHeartbeatResponse)
		if !ok || resp.ErrorCode != 0 {
			continue
		}
		if s := c.machine.soft.sessions[w.req.(*kmsg.BrokerHeartbeatRequest).BrokerID]; s != nil {
			s.renewedMs = c.clock.MonotonicMs()
		}
	}
}

// lead creates the state machine when this node becomes the active controller. The image contains
// all records before t.nextOffset, except those of an open metadata transaction.
func (c *Controller) lead(t tenure, image *metadata.Image, inTxn bool) {
	c.drop()
	// The image must contain all committed records. Otherwise the controller could reuse epochs and
	// producer ids, or elect a replica that has left the ISR.
	if image.Offset()+1 != t.nextOffset {
		c.fail(fmt.Errorf("the metadata image ends at offset %d, but the next record gets offset %d", image.Offset(), t.nextOffset))
		return
	}
	m, err := newMachine(c.o.ClusterID, image, c.clock.MonotonicMs())
	if err != nil {
		c.fail(err)
		return
	}
	// Give this period of leadership a unique id. The epoch is not enough: when the voters change,
	// this node stops leading and resumes within the same epoch.
	m.tenure = int64(t.epoch)<<32 | int64(t.number)
	c.machine, c.tenure = m, t
	c.changed = image.Offset()
	c.leader.Store(c.o.NodeID)
	c.o.Logger.Info("this node is the active controller", "epoch", t.epoch, "offset", t.nextOffset)
	records, err := c.firstRecords()
	if err != nil {
		c.fail(err)
		return
	}
	// Abort the metadata transaction that the previous leader has left open (KIP-868).
	if inTxn {
		records = append([]metadata.Record{&metadata.AbortTransactionRecord{Reason: new("Controller failover")}}, records...)
	}
	c.decide(event{}, decision{records: records})
	if c.machine != nil {
		c.decide(event{}, decision{records: m.markMissedDepartures(c.env()), splittable: true})
	}
	if c.machine != nil {
		c.waiting = append(c.waiting, pendingReply{
			offset: c.machine.hard.image.Offset(),
			event:  event{done: func(kmsg.Response) { c.becameActive() }},
		})
		c.releaseReplies(c.committed)
	}
}

// becameActive releases the callers of WaitActive, and calls Options.OnActive, once a new leader's
// first records are committed. It does nothing if this node has lost the leadership meanwhile.
func (c *Controller) becameActive() {
	if c.machine == nil {
		return
	}
	select {
	case <-c.active:
	default:
		close(c.active)
	}
	if c.o.OnActive != nil {
		c.o.OnActive(c.Committed())
	}
}

// firstRecords returns the records that a new leader writes before it serves requests. In a new
// cluster these are the bootstrap records. In an existing cluster they lower the feature levels
// that gregor does not support, so that its brokers can register.
func (c *Controller) firstRecords() ([]metadata.Record, error) {
	if len(c.machine.hard.image.Features()) > 0 {
		records, err := c.machine.adoptFeatures()
		for _, r := range records {
			c.o.Logger.Warn("this program does not support a finalized feature and lowers its level",
				"record", metadata.Versioned{Record: r}.JSON())
		}
		return records, err
	}
	first, err := c.o.Bootstrap()
	if err != nil {
		return nil, err
	}
	records, elr := make([]metadata.Record, len(first)), false
	for i, r := range first {
		records[i] = r.Record
		if f, ok := r.Record.(*metadata.FeatureLevelRecord); ok && f.Name == metadata.ELRVersionFeature && f.FeatureLevel > 0 {
			elr = true
		}
	}
	if elr {
		records = append(records, c.machine.minISRRecords(c.env())...)
	}
	return records, nil
}

func (c *Controller) follow(leader int32) {
	c.drop()
	before := c.leader.Swap(leader)
	if leader >= 0 {
		c.o.Logger.Info("another node is the active controller", "leader", leader)
	} else if before >= 0 {
		c.o.Logger.Info("there is no active controller for now")
	}
	if leader >= 0 && c.o.OnLeader != nil {
		c.o.OnLeader()
	}
}

// drop discards the state machine when this node stops being the active controller, and fails all
// pending requests.
func (c *Controller) drop() {
	// Discarding the state machine is enough to roll back the uncommitted records. Nothing else has
	// seen them: the rest of this node and the brokers receive only committed records, and replies
	// wait for the commit. If this node leads again, it builds a new state machine from the
	// committed image.
	c.machine, c.tickAfter = nil, -1
	c.leader.CompareAndSwap(c.o.NodeID, -1)
	c.retryPostponed()
	// The next leader may or may not commit the records of the waiting requests. NOT_CONTROLLER
	// leaves the outcome open, and makes the senders retry at the next leader.
	waiting := c.waiting
	c.waiting = nil
	for _, w := range waiting {
		if w.req != nil {
			w.done(notController(w.req))
		} else {
			w.done(nil)
		}
	}
}

func notController(req kmsg.Request) kmsg.Response { return failAll(req, errNotController) }
