package replica

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// leader is the state of a leading replica during one leader epoch. The state need not survive a
// failover: followers report their positions with their next fetches, and clients retry
// unacknowledged requests.
type leader struct {
	p *Partition
	// The log field is replaced when the replica moves to another log directory, even within a
	// leader epoch. No append runs during the replacement. A read that still uses the old log fails
	// with log.ErrClosed, and is retried (see awaitSwitch).
	log   atomic.Pointer[log.Log]
	epoch int32
	start int64 // start is the log end offset at which the epoch began.

	leadership *leadership
	// wait is not nil while the new leader waits to learn whether tiered storage has newer records
	// than its log. It serves no requests during that time.
	wait atomic.Pointer[log.TierWait]
	// continued records the offset at which this leader's own records begin. It is set after the
	// new leader has checked whether tiered storage has newer records than the local log.
	continued atomic.Pointer[log.Continuation]
	// doubts holds, by producer id, the open transactions whose commit or abort marker may be
	// missing from this log, for example after an unclean election. The map does not change once
	// the leader serves requests.
	doubts map[int64]*Doubt
	// mirrored is the state of a mirrored topic when this epoch began, or nil. mirrorObstacle says
	// why the log cannot take the records of the source.
	mirrored       *metadata.Mirrored
	mirrorObstacle error
	// setAside counts the offsets that a reverse took out of the log when this epoch began.
	setAside int64
	// restoring orders the appends of a restore from a backup.
	restoring sync.Mutex
	// flushesRestored is set while a flush runs behind those appends.
	flushesRestored atomic.Bool

	mu             sync.Mutex
	partitionEpoch int32
	replicas       []int32
	// isr is the ISR that the controller has confirmed. It always contains this broker.
	isr []int32
	// proposed is the ISR change whose result is not known yet, or nil.
	proposed   *proposal
	remote     map[int32]*remoteReplica
	departures departures
	onlyCopy   onlyCopy
	acks       ackQueue
	// deletions holds the DeleteRecords requests that wait for the followers to raise their log
	// starts.
	deletions ackQueue
	// flushes holds the acks=1 requests that wait for an fsync (flush.messages).
	flushes ackQueue
	// recovering is true while the metadata has the leader recovery state RECOVERING for this
	// tiered partition. That state makes every new leader compare its log with tiered storage
	// before it serves requests. This leader sends AlterPartition to change the state to RECOVERED,
	// so that later leaders need not repeat the comparison.
	recovering bool
	resigned   bool
	last       int64 // the high watermark when this broker stopped leading
	seenEnd    int64 // seenEnd is the log end offset at the last call of startLagTimers.
}

// effects collects the callbacks and requests that result from a change under leader.mu.
// leader.runEffects runs them after the mutex is released, because they may call back into the
// leader.
type effects struct {
	due      []ack // due holds the acks=all requests whose records are committed.
	err      error // err is the result for the requests in due.
	deleted  []ack // deleted holds the completed DeleteRecords requests.
	flushed  []ack // flushed holds the acks=1 requests whose records are on disk.
	moved    bool  // moved is set if the high watermark has advanced.
	proposal *proposal
}

func (ld *leader) runEffects(c *effects) {
	for i := range c.due {
		c.due[i].done(c.err)
	}
	for i := range c.deleted {
		c.deleted[i].done(nil)
	}
	for i := range c.flushed {
		c.flushed[i].done(nil)
	}
	if c.moved {
		ld.p.advanced()
	}
	if c.proposal != nil {
		ld.p.manager.proposals.submit(c.proposal)
	}
}

func newLeader(p *Partition, l *log.Log, m *metadata.Partition) *leader {
	ld := &leader{
		p:              p,
		epoch:          m.LeaderEpoch,
		start:          l.EndOffset(),
		seenEnd:        l.EndOffset(),
		onlyCopy:       onlyCopy{end: l.EndOffset()},
		partitionEpoch: -1,
		remote:         make(map[int32]*remoteReplica),
	}
	ld.log.Store(l)
	// With tiered storage, assume at first that the leader recovery state is RECOVERING (KIP-704).
	// ld.update below clears the flag if the metadata says otherwise.
	ld.recovering = p.hasTier()
	ld.wait.Store(p.waitFor(l, m))
	ld.leadership = &leadership{}
	ld.leadership.newest.Store(ld)
	ld.update(m)
	return ld
}

// update applies the replica list and the ISR from the metadata, within the same leader epoch. It
// ignores the metadata if the leader already knows a newer partition epoch from an AlterPartition
// response.
func (ld *leader) update(m *metadata.Partition) {
	ld.mu.Lock()
	if m.PartitionEpoch < ld.partitionEpoch || ld.resigned {
		ld.mu.Unlock()
		return
	}
	if m.PartitionEpoch > ld.partitionEpoch {
		// The partition epoch has advanced, so stop waiting for the outstanding ISR change. Either
		// the controller has applied the change and this metadata reflects it, or the controller
		// will refuse it as stale.
		ld.proposed = nil
	}
	ld.partitionEpoch = m.PartitionEpoch
	ld.replicas = m.Replicas
	ld.departures = departuresOf(m)
	ld.recovering = ld.recovering && m.RecoveryState == metadata.LeaderRecovering
	ld.setISR(m.ISR)
	ld.assign(m)
	ld.mu.Unlock()
}

// setISR applies a committed ISR. ld.mu is held.
func (ld *leader) setISR(isr []int32) {
	if !slices.Contains(isr, ld.p.nodeID) {
		isr = append(slices.Clip(isr), ld.p.nodeID)
	}
	ld.isr = isr
	if len(isr) < len(ld.replicas) || ld.recovering {
		ld.p.manager.watch(ld)
	}
}

// minISR returns how many replicas must be in sync for acks=all: min.insync.replicas, but at most
// the number of replicas.
func (ld *leader) minISR() int { return min(ld.p.config.Load().MinInSyncReplicas, len(ld.replicas)) }

// hasMinISR reports whether enough replicas are in sync for acks=all.
func (ld *leader) hasMinISR() bool {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	return len(ld.isr) >= ld.minISR()
}

// advance raises the high watermark if possible, and answers the requests that waited for it.
func (ld *leader) advance() {
	var todo effects
	ld.mu.Lock()
	ld.settle(ld.now(), &todo)
	ld.mu.Unlock()
	ld.runEffects(&todo)
}

// appended updates the high watermark and wakes the followers after an append. It reports whether
// all records below offset are committed with enough in-sync replicas.
func (ld *leader) appended(offset int64) (committed bool) {
	var todo effects
	ld.mu.Lock()
	ld.settle(ld.now(), &todo)
	committed = !ld.resigned && ld.log.Load().HighWatermark() >= offset && ld.maximalISRSize() >= ld.minISR()
	followers := len(ld.remote) > 0
	ld.mu.Unlock()
	// Wake the followers' waiting fetches. If the high watermark has advanced, ld.runEffects below
	// does that anyway.
	if followers && !todo.moved {
		ld.p.appended()
	}
	ld.runEffects(&todo)
	return committed
}

// now returns the current time. A leader without followers does not use the time, so in that case
// now returns zero without reading the clock. ld.mu is held.
func (ld *leader) now() time.Time {
	if len(ld.remote) == 0 {
		return time.Time{}
	}
	return ld.p.manager.now()
}

// startLagTimers checks whether the log has grown. If so, it marks each follower that had reached
// the previous log end as caught up at this moment. The follower's lag time, which
// replica.lag.time.max.ms limits, thus starts now.
//
// The lag cannot be measured from the follower's last fetch of this partition. That fetch may be
// long ago, because incremental fetches omit idle partitions. ld.mu is held.
func (ld *leader) startLagTimers(now time.Time) {
	end := ld.log.Load().EndOffset()
	if end <= ld.seenEnd {
		return
	}
	for _, r := range ld.remote {
		if r.endOffset >= ld.seenEnd {
			r.lastCaughtUp = later(r.lastCaughtUp, now)
		}
	}
	ld.seenEnd = end
}

// settle updates the high watermark and the waiting requests after a change of the log end, the
// followers or the ISR. ld.mu is held.
func (ld *leader) settle(now time.Time, todo *effects) {
	// A resigned leader must not touch the high watermark. By now this replica may follow another
	// leader, which may have replaced some of its records. The offsets that its former followers
	// confirmed say nothing about the new records.
	if ld.resigned {
		return
	}
	ld.startLagTimers(now)
	ld.reportProgress(now, todo)
	if hw := ld.syncOnlyCopy(ld.nextHighWatermark(now)); hw >= 0 && ld.log.Load().SetHighWatermark(hw) {
		todo.moved = true
	}
	if ld.flushes.len() > 0 {
		todo.flushed = ld.flushes.upTo(ld.log.Load().EndOffset())
	}
	if ld.acks.len() > 0 {
		todo.due = ld.acks.upTo(ld.log.Load().HighWatermark())
		if len(todo.due) > 0 && ld.maximalISRSize() < ld.minISR() {
			todo.err = ld.p.errorf(ErrNotEnoughReplicasAfterAppend)
		}
	}
	ld.settleDeletions(todo)
}

// nextHighWatermark returns the new high watermark, or -1 if it must not move. The invariant is
// that every replica that the controller may elect cleanly contains all records below the high
// watermark. ld.mu is held.
func (ld *leader) nextHighWatermark(now time.Time) int64 {
	// While the ISR is smaller than min.insync.replicas, do not commit records of this leader
	// epoch, even those sent with acks=1. The replicas that have dropped out can still be elected
	// as eligible leader replicas (KIP-966), and would lack these records.
	if len(ld.isr) < ld.minISR() {
		return ld.inheritedEnd()
	}
	// After a replica has left the ISR, the controller may still believe that it has every
	// committed record. Commit nothing more until the controller has recorded that the replica is
	// behind.
	if ld.departures.holdCommits() {
		return -1
	}
	end := ld.log.Load().EndOffset()
	hw := end
	for _, id := range ld.replicas {
		r := ld.remote[id]
		if r == nil || r.endOffset >= hw {
			continue
		}
		// The high watermark waits for two kinds of followers:
		//   - Members of the ISR, or of the ISR that the leader has proposed. The leader cannot
		//     know which of the two the controller has. A member that has not fetched in this epoch
		//     has the end offset -1, and so blocks all commits.
		//   - Followers that are allowed to join the ISR and have nearly caught up. Under steady
		//     writes they could otherwise never reach the high watermark, and so never join.
		if ld.inMaximal(id) || r.caughtUp(end, now, ld.p.manager.lag()) && ld.eligible(id, r) {
			hw = r.endOffset
		}
	}
	return hw
}

// inMaximal reports whether a broker is in the ISR or in the proposed one. ld.mu is held.
func (ld *leader) inMaximal(id int32) bool {
	return slices.Contains(ld.isr, id) || ld.proposed != nil && slices.Contains(ld.proposed.isr, id)
}

// maximalISRSize returns the size of the ISR or of the proposed one, whichever is larger. ld.mu is
// held.
func (ld *leader) maximalISRSize() int {
	if ld.proposed == nil {
		return len(ld.isr)
	}
	return max(len(ld.isr), len(ld.proposed.isr))
}

// highWatermark returns the log's high watermark. After this leader has resigned, it returns the
// value at that moment.
func (ld *leader) highWatermark() int64 {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	if ld.resigned {
		return ld.last
	}
	return ld.log.Load().HighWatermark()
}

// await calls the done callback when all records below offset are committed, or with an error when
// this broker stops leading.
//
// If the callback runs immediately, await returns nil. Otherwise it returns a function that cancels
// the wait, and reports whether it was in time to prevent the callback.
func (ld *leader) await(offset int64, done func(error)) (cancel func() bool) {
	ld.mu.Lock()
	if ld.resigned {
		ld.mu.Unlock()
		done(ld.p.errorf(ErrNotLeader))
		return nil
	}
	if ld.log.Load().HighWatermark() >= offset {
		var err error
		if ld.maximalISRSize() < ld.minISR() {
			err = ld.p.errorf(ErrNotEnoughReplicasAfterAppend)
		}
		ld.mu.Unlock()
		done(err)
		return nil
	}
	defer ld.mu.Unlock()
	return ld.enqueue(&ld.acks, offset, done)
}

// awaitFlush is like await, but waits only until the records are synced to this broker's disk.
func (ld *leader) awaitFlush(offset int64, done func(error)) (cancel func() bool) {
	ld.mu.Lock()
	if ld.resigned || ld.log.Load().EndOffset() >= offset {
		var err error
		if ld.resigned {
			err = ld.p.errorf(ErrNotLeader)
		}
		ld.mu.Unlock()
		done(err)
		return nil
	}
	defer ld.mu.Unlock()
	return ld.enqueue(&ld.flushes, offset, done)
}

// enqueue adds a waiting request to one of the leader's queues, and returns the function that
// removes it. ld.mu is held.
func (ld *leader) enqueue(q *ackQueue, offset int64, done func(error)) (cancel func() bool) {
	id := q.add(offset, done)
	return func() bool {
		ld.mu.Lock()
		defer ld.mu.Unlock()
		return q.remove(id)
	}
}

// resign ends this leadership, and fails the waiting requests with ErrNotLeader. The next leader
// may still commit their records.
func (ld *leader) resign() {
	ld.mu.Lock()
	// Save the high watermark only in the first call of resign. By a second call, this replica may
	// be a follower, and may have adopted the new leader's high watermark.
	if !ld.resigned {
		ld.last = ld.log.Load().HighWatermark()
	}
	ld.resigned = true
	ld.proposed = nil
	due := slices.Concat(ld.acks.all(), ld.deletions.all(), ld.flushes.all())
	ld.mu.Unlock()
	for i := range due {
		due[i].done(ld.p.errorf(ErrNotLeader))
	}
}
