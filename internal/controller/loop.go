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

// run is the event loop. It owns the machine.
func (c *Controller) run() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for ok := true; ok; {
		var next time.Duration
		select {
		case <-c.wake:
			next, ok = c.turn()
		case <-timer.C:
			// First handle heartbeats in the queue, so that they count before a session expires.
			if _, ok = c.turn(); ok {
				next = c.tick()
			}
		}
		if next > 0 {
			timer.Reset(next)
		}
	}
}

// turn handles everything in the queue. next is the time until the next tick, if that changed. ok is false when the
// controller has stopped.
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

// A series of fencings waits for the loader after this many records. Replies to heartbeats wait behind them, and their partitions are in
// memory twice.
const (
	maxRecordsAhead = 30_000
	catchUpPause    = 5 * time.Millisecond
)

// tick lets the machine handle timeouts, and returns the time until the next tick.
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
		// Fencing a whole rack may take longer than a session. The heartbeats of the other brokers must count meanwhile.
		if c.hasEvents() {
			return time.Nanosecond
		}
	}
	c.ticking = false // the next machine needs a tick, even if the very next turn creates it
	return time.Hour
}

func (c *Controller) hasEvents() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.queue) > 0
}

// decide appends the records of a decision and lets the reply wait for them, unless they change nothing. A reply without
// records may still depend on earlier decisions, so it waits for those.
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
			// The machine's state has records that are not in the log, so the machine is dropped. The journal calls
			// Follow or Fail next.
			c.o.Logger.Error("cannot write to the metadata log; the request fails and clients retry it", "error", err)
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
	if c.changed > c.committed {
		c.waiting = append(c.waiting, pendingReply{c.changed, e, d.reply})
	} else {
		e.done(d.reply)
	}
}

// write appends records as one batch. If it refuses them, neither the state nor the log has changed.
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
	if err := c.machine.apply(records, offset+int64(len(records))-1, c.tenure.epoch); err != nil {
		return refuse(kerr.UnknownServerError, "%v", err), nil
	}
	c.commits.begin(offset, c.tenure.epoch, c.o.Now())
	return nil, c.loader.tenures.within(c.tenure, func() error {
		return c.o.Journal.Append(c.tenure.epoch, offset, c.clock.WallMs(), values)
	})
}

// recordOverhead is an upper limit for what a batch adds to the value of a record.
const recordOverhead = 32

// noteCommitted is called when the loader has made an image.
func (c *Controller) noteCommitted(image *metadata.Image) {
	if c.machine != nil {
		c.machine.shareTopics(image)
	}
	c.releaseReplies(image.Offset())
}

// releaseReplies sends the replies that wait for offsets up to this one.
func (c *Controller) releaseReplies(offset int64) {
	c.committed = offset
	c.commits.end(offset, c.tenure.epoch, c.o.Now())
	n := 0
	for n < len(c.waiting) && c.waiting[n].offset <= offset {
		c.renewSessions(c.waiting[n : n+1])
		c.waiting[n].done(c.waiting[n].reply)
		c.waiting[n] = pendingReply{}
		n++
	}
	c.waiting = c.waiting[n:]
}

// renewSessions renews the sessions of the brokers whose accepted heartbeats are among some unsent replies. A broker need not send
// the next heartbeat before it has the answer, so the time that a commit takes says nothing about that broker. A broker that has
// died sends no further heartbeat, so it is fenced at most one commit later than otherwise.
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

// lead creates the machine when this node becomes the active controller. The image has everything before t.nextOffset,
// except the records of an open transaction.
func (c *Controller) lead(t tenure, image *metadata.Image, inTxn bool) {
	c.drop()
	if image.Offset()+1 != t.nextOffset {
		c.fail(fmt.Errorf("the metadata image ends at offset %d, but the next record gets offset %d", image.Offset(), t.nextOffset))
		return
	}
	m, err := newMachine(c.o.ClusterID, image, c.clock.MonotonicMs())
	if err != nil {
		c.fail(err)
		return
	}
	m.tenure = int64(t.epoch)<<32 | int64(t.number) // an epoch has one leader, but a change of the voters makes it lead anew
	c.machine, c.tenure = m, t
	c.changed = image.Offset()
	c.leader.Store(c.o.NodeID)
	c.o.Logger.Info("this node is the active controller", "epoch", t.epoch, "offset", t.nextOffset)
	records, err := c.firstRecords()
	if err != nil {
		c.fail(err)
		return
	}
	if inTxn { // left open by the previous leader (KIP-868)
		records = append([]metadata.Record{&metadata.AbortTransactionRecord{Reason: new("Controller failover")}}, records...)
	}
	c.decide(event{}, decision{records: records})
	if c.machine != nil {
		c.decide(event{}, decision{records: m.markMissedDepartures(c.env()), splittable: true})
	}
	if c.machine != nil {
		c.waiting = append(c.waiting, pendingReply{offset: c.machine.hard.image.Offset(), event: event{done: func(kmsg.Response) { c.becameActive() }}})
		c.releaseReplies(c.committed)
	}
}

// becameActive is called when the first records are committed, or when this node lost the leadership before that.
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

// firstRecords returns what a new leader writes first: the bootstrap records of a new cluster, or changes of features
// that this program does not support.
func (c *Controller) firstRecords() ([]metadata.Record, error) {
	if len(c.machine.hard.image.Features()) > 0 {
		records, err := c.machine.adoptFeatures()
		for _, r := range records {
			c.o.Logger.Warn("this program does not support a finalized feature and lowers its level", "record", metadata.Versioned{Record: r}.JSON())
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

// drop discards the machine, and with it decisions that may not be committed.
func (c *Controller) drop() {
	c.machine, c.tickAfter = nil, -1
	c.leader.CompareAndSwap(c.o.NodeID, -1)
	c.retryPostponed()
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
