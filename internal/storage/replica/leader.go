package replica

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// leader is the state of a leader in one leader epoch. A failover loses it: the followers' positions return with their fetches,
// and clients without an acknowledgement send again.
type leader struct {
	p     *Partition
	log   leaderLog
	epoch int32
	start int64 // log end when the epoch began

	leadership *leadership
	wait       atomic.Pointer[Wait]             // not nil: it serves nobody yet, see tier_resume.go
	continued  atomic.Pointer[log.Continuation] // how that wait has ended
	doubts     map[int64]*Doubt                 // by producer id; it does not change once the leader serves

	mu             sync.Mutex
	partitionEpoch int32
	replicas       []int32
	isr            []int32   // as the controller knows it; always contains this broker
	proposed       *proposal // a change of the ISR without a known result; nil: none
	remote         map[int32]*remoteReplica
	departures     departures
	acks           ackQueue
	deletions      ackQueue // DeleteRecords that wait for the followers' log starts
	flushes        ackQueue // acks=1 that wait for the disk (flush.messages=1)
	recovering     bool     // the metadata says so, and would make the next leader of this tiered partition wait too
	resigned       bool
	last           int64 // high watermark when it resigned
	seenEnd        int64 // log end at the last check for lagging followers
}

// effects are the consequences of a change under the leader's mutex. They are handled after it is released.
type effects struct {
	due      []ack
	err      error // of due
	deleted  []ack // DeleteRecords that every replica has followed
	flushed  []ack // acks=1 that are on disk
	moved    bool  // the high watermark
	proposal *proposal
}

func (ld *leader) do(c *effects) {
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
	ld := &leader{p: p, epoch: m.LeaderEpoch, start: l.EndOffset(), seenEnd: l.EndOffset(), partitionEpoch: -1, remote: make(map[int32]*remoteReplica)}
	ld.log.store(l)
	ld.recovering = p.hasTier() // update compares that with the metadata
	ld.wait.Store(p.waitFor(l, m))
	ld.leadership = &leadership{}
	ld.leadership.newest.Store(ld)
	ld.update(m)
	return ld
}

// update applies replicas and ISR from the metadata, within the same leader epoch. The controller's answer to a proposal can be
// newer; then older metadata is ignored.
func (ld *leader) update(m *metadata.Partition) {
	ld.mu.Lock()
	if m.PartitionEpoch < ld.partitionEpoch || ld.resigned {
		ld.mu.Unlock()
		return
	}
	if m.PartitionEpoch > ld.partitionEpoch {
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

// minISR returns how many replicas must be in sync for acks=all: min.insync.replicas, but at most the number of replicas.
func (ld *leader) minISR() int { return min(ld.p.config.Load().MinInSyncReplicas, len(ld.replicas)) }

// hasMinISR reports whether enough replicas are in sync for acks=all.
func (ld *leader) hasMinISR() bool {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	return len(ld.isr) >= ld.minISR()
}

// advance raises the high watermark, and answers the requests that waited for it. It is called after each append and each
// change of the ISR.
func (ld *leader) advance() {
	var todo effects
	ld.mu.Lock()
	ld.settle(ld.now(), &todo)
	ld.mu.Unlock()
	ld.do(&todo)
}

// appended is called after an append that ends at offset. It reports whether all of it is committed.
func (ld *leader) appended(offset int64) (committed bool) {
	var todo effects
	ld.mu.Lock()
	ld.settle(ld.now(), &todo)
	committed = !ld.resigned && ld.log.HighWatermark() >= offset && ld.maximalISRSize() >= ld.minISR()
	followers := len(ld.remote) > 0
	ld.mu.Unlock()
	if followers && !todo.moved { // otherwise do wakes them
		ld.p.appended()
	}
	ld.do(&todo)
	return committed
}

// now returns the time, or zero without followers, which alone need it. ld.mu is held.
func (ld *leader) now() time.Time {
	if len(ld.remote) == 0 {
		return time.Time{}
	}
	return ld.p.manager.now()
}

// lagFrom starts the lag time of followers that had all records until now. The fetches do not mention an idle partition. ld.mu
// is held.
func (ld *leader) lagFrom(now time.Time) {
	end := ld.log.EndOffset()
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

// settle updates the high watermark and the waiting requests after a change of the log end, the followers or the ISR. ld.mu is
// held.
func (ld *leader) settle(now time.Time, todo *effects) {
	if ld.resigned {
		return
	}
	ld.lagFrom(now)
	ld.tellProgress(now, todo)
	if hw := ld.nextHighWatermark(now); hw >= 0 && ld.log.SetHighWatermark(hw) {
		todo.moved = true
	}
	if ld.flushes.len() > 0 {
		todo.flushed = ld.flushes.upTo(ld.log.EndOffset())
	}
	if ld.acks.len() > 0 {
		todo.due = ld.acks.upTo(ld.log.HighWatermark())
		if len(todo.due) > 0 && ld.maximalISRSize() < ld.minISR() {
			todo.err = ld.p.errorf(ErrNotEnoughReplicasAfterAppend)
		}
	}
	ld.settleDeletions(todo)
}

// nextHighWatermark returns the new high watermark, or -1 if it must not move. It is the lowest log end of the replicas that the
// controller may elect next: the ISR, the proposed ISR, and followers that could join at any moment. Below min.insync.replicas
// nothing new is committed (KIP-966), because an eligible leader replica must have all committed records. ld.mu is held.
func (ld *leader) nextHighWatermark(now time.Time) int64 {
	if len(ld.isr) < ld.minISR() {
		return ld.inheritedEnd()
	}
	if ld.departures.holdCommits() {
		return -1
	}
	end := ld.log.EndOffset()
	hw := end
	for _, id := range ld.replicas {
		r := ld.remote[id]
		if r == nil || r.endOffset >= hw {
			continue
		}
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

// maximalISRSize returns the size of the ISR or of the proposed one, whichever is larger. ld.mu is held.
func (ld *leader) maximalISRSize() int {
	if ld.proposed == nil {
		return len(ld.isr)
	}
	return max(len(ld.isr), len(ld.proposed.isr))
}

// highWatermark returns the high watermark of this leader epoch.
func (ld *leader) highWatermark() int64 {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	if ld.resigned {
		return ld.last
	}
	return ld.log.HighWatermark()
}

// await calls done when all records below offset are committed, or with an error when this broker stops leading. If it was
// called before await returns, cancel is nil. Otherwise cancel stops the wait, and reports whether it did so before done was
// called.
func (ld *leader) await(offset int64, done func(error)) (cancel func() bool) {
	ld.mu.Lock()
	if ld.resigned {
		ld.mu.Unlock()
		done(ld.p.errorf(ErrNotLeader))
		return nil
	}
	if ld.log.HighWatermark() >= offset {
		var err error
		if ld.maximalISRSize() < ld.minISR() {
			err = ld.p.errorf(ErrNotEnoughReplicasAfterAppend)
		}
		ld.mu.Unlock()
		done(err)
		return nil
	}
	id := ld.acks.add(offset, done)
	ld.mu.Unlock()
	return func() bool {
		ld.mu.Lock()
		defer ld.mu.Unlock()
		return ld.acks.remove(id)
	}
}

// awaitFlush is await for records that must be on this broker's disk, committed or not.
func (ld *leader) awaitFlush(offset int64, done func(error)) (cancel func() bool) {
	ld.mu.Lock()
	if ld.resigned || ld.log.EndOffset() >= offset {
		var err error
		if ld.resigned {
			err = ld.p.errorf(ErrNotLeader)
		}
		ld.mu.Unlock()
		done(err)
		return nil
	}
	id := ld.flushes.add(offset, done)
	ld.mu.Unlock()
	return func() bool {
		ld.mu.Lock()
		defer ld.mu.Unlock()
		return ld.flushes.remove(id)
	}
}

// resign ends the waiting requests with an error. The next leader may still commit their records.
func (ld *leader) resign() {
	ld.mu.Lock()
	if !ld.resigned { // at a second call the log may already have the high watermark of another leader
		ld.last = ld.log.HighWatermark()
	}
	ld.resigned = true
	ld.proposed = nil
	due := slices.Concat(ld.acks.all(), ld.deletions.all(), ld.flushes.all())
	ld.mu.Unlock()
	for i := range due {
		due[i].done(ld.p.errorf(ErrNotLeader))
	}
}
