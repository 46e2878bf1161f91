package replica

import (
	"slices"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// proposal is a change of the ISR that a leader requests from the controller (KIP-497). Until the
// controller answers, the old or the new ISR may be valid.
type proposal struct {
	ld  *leader
	isr []int32
	// epochs contains the broker epoch of each member of isr, or -1 if it is unknown. The
	// controller refuses a member that has restarted since its fetch, and may therefore have lost
	// unsynced records (KIP-903).
	epochs []int64
	// partitionEpoch is the partition epoch that the proposal is based on. The controller refuses
	// the proposal if the partition has changed since, so a delayed request cannot overwrite a
	// newer ISR.
	partitionEpoch int32
	grows          bool
	progress       logreport.Progress
}

// expand proposes to expand the ISR with the followers that have caught up. ld.mu is held.
func (ld *leader) expand(now time.Time, todo *effects) {
	// Only one ISR change may be outstanding. The controller may already have accepted ld.proposed,
	// so the high watermark must keep waiting for its members. A second proposal would overwrite
	// that list of members.
	if ld.proposed != nil || ld.resigned || len(ld.isr) >= len(ld.replicas) {
		return
	}
	hw := ld.log.Load().HighWatermark()
	var join []int32
	for _, id := range ld.replicas {
		r := ld.remote[id]
		// A member of the ISR can be elected, so a follower may join only if it has every committed
		// record. Reaching the high watermark is not enough, because a new leader's high watermark
		// can lag behind what the previous leader has committed. So the follower must have reached
		// ld.start, the start offset of the current leader epoch, as well. Everything that earlier
		// leaders have committed lies below ld.start.
		if r == nil || slices.Contains(ld.isr, id) || r.endOffset < hw ||
			r.endOffset < ld.start || r.endOffset < 0 || now.Before(r.refusedUntil) {
			continue
		}
		if ld.eligible(id, r) {
			join = append(join, id)
		}
	}
	if len(join) > 0 {
		todo.proposal = ld.propose(append(slices.Clone(ld.isr), join...), true)
	}
}

// shrink proposes an ISR without lagging followers. ld.mu is held.
func (ld *leader) shrink(now time.Time, todo *effects) {
	if ld.proposed != nil || ld.resigned || len(ld.isr) == 1 || ld.wait.Load() != nil {
		return
	}
	end, lag := ld.log.Load().EndOffset(), ld.p.manager.lag()
	isr := slices.DeleteFunc(slices.Clone(ld.isr), func(id int32) bool {
		r := ld.remote[id]
		return r != nil && !r.caughtUp(end, now, lag)
	})
	if len(isr) < len(ld.isr) {
		ld.p.manager.logger.Info("removing lagging followers from the ISR",
			"topic", ld.p.topic, "partition", ld.p.index, "isr", ld.isr, "proposed", isr,
			"high_watermark", ld.log.Load().HighWatermark(), "log_end", end)
		// ld.isr stays unchanged until the controller has accepted the proposal, so the high
		// watermark keeps waiting for the lagging followers. Otherwise a leader that is cut off
		// from the cluster could shrink the ISR to itself and acknowledge records, while the
		// controller elects a follower that lacks them.
		todo.proposal = ld.propose(isr, false)
	}
}

// propose stores a change of the ISR, which the caller then submits. ld.mu is held.
func (ld *leader) propose(isr []int32, grows bool) *proposal {
	// Every AlterPartition request also tells the controller that the leader is RECOVERED. So send
	// none while the leader is still waiting to learn whether tiered storage has newer records than
	// its log.
	if ld.p.manager.o.Alter == nil || ld.wait.Load() != nil {
		return nil
	}
	pr := &proposal{ld: ld, isr: isr, partitionEpoch: ld.partitionEpoch, grows: grows, progress: ld.progress(isr)}
	for _, id := range isr {
		epoch := unknownBrokerEpoch
		if id == ld.p.nodeID {
			epoch = ld.p.manager.brokerEpoch()
		} else if r := ld.remote[id]; r != nil && r.brokerEpoch >= 0 {
			epoch = r.brokerEpoch
		}
		pr.epochs = append(pr.epochs, epoch)
	}
	// Setting ld.proposed makes the high watermark wait for the members of the proposed ISR. Set it
	// now, still under the lock with which the followers' offsets were checked. The controller's
	// response would be too late: until then, the leader could commit records without a follower
	// that the controller has already made electable.
	ld.proposed = pr
	return pr
}

// accepted applies an ISR change that the controller has accepted.
func (ld *leader) accepted(pr *proposal, isr []int32, leaderEpoch, partitionEpoch int32) {
	var todo effects
	ld.mu.Lock()
	// A metadata update can reach this leader before the AlterPartition response does. In that case
	// ignore the response, because its ISR may be older than ld.isr.
	if ld.proposed == pr && !ld.resigned && leaderEpoch == ld.epoch && partitionEpoch >= ld.partitionEpoch {
		ld.proposed = nil
		ld.recovering = false
		ld.partitionEpoch = partitionEpoch
		now := ld.now()
		ld.progressAccepted(pr, partitionEpoch, now)
		ld.setISR(isr)
		ld.settle(now, &todo)
		ld.expand(now, &todo)
	}
	ld.mu.Unlock()
	ld.runEffects(&todo)
}

// refusedPause is the backoff after the controller has refused to add a follower to the ISR.
// Without it, the leader would ask again at every fetch of that follower.
const refusedPause = 500 * time.Millisecond

// refused discards an ISR change that the controller has rejected. Call it only if the response
// proves that the change was not applied, and that its partition epoch is still current.
//
// After any other error, an earlier attempt to send the same change may have succeeded. The high
// watermark must then keep waiting for the members of the proposed ISR until new metadata arrives.
func (ld *leader) refused(pr *proposal) {
	var todo effects
	ld.mu.Lock()
	if ld.proposed == pr {
		ld.proposed = nil
		now := ld.p.manager.now()
		ld.departures.askAt = now.Add(refusedPause)
		for _, id := range pr.isr {
			if r := ld.remote[id]; r != nil && !slices.Contains(ld.isr, id) {
				r.refusedUntil = now.Add(refusedPause)
			}
		}
		ld.settle(now, &todo)
	}
	ld.mu.Unlock()
	ld.runEffects(&todo)
}

// isStillWanted reports whether pr is still the outstanding ISR change of an active leader.
func (pr *proposal) isStillWanted() bool {
	pr.ld.mu.Lock()
	defer pr.ld.mu.Unlock()
	return pr.ld.proposed == pr && !pr.ld.resigned
}

// review asks the controller to expand the ISR with the followers that have caught up. If the
// shrink argument is true, it also asks to remove lagging followers.
//
// It returns true if it must be called again later. That is the case while an unfenced replica is
// outside the ISR, or while the leader still has to send an AlterPartition request.
func (ld *leader) review(now time.Time, shrink bool) (missing bool) {
	var todo effects
	ld.mu.Lock()
	// The result, missing, tells the caller to run review again. Compute it before ld.settle
	// updates the high watermark. In the opposite order, this could happen:
	//  1. ld.settle holds the high watermark back, to wait for a follower.
	//  2. The follower's broker is fenced.
	//  3. The result is false, because fenced brokers do not count.
	//  4. review does not run again, so the high watermark stays stuck.
	missing = !ld.resigned && (slices.ContainsFunc(ld.replicas, ld.mayReturn) || ld.owesProgress())
	ld.settle(now, &todo)
	if shrink {
		ld.shrink(now, &todo)
	}
	ld.expand(now, &todo)
	ld.mu.Unlock()
	ld.runEffects(&todo)
	return missing
}

// mayReturn reports whether a replica could rejoin the ISR: it is not a member, and its broker is
// not fenced. ld.mu is held.
func (ld *leader) mayReturn(id int32) bool {
	if slices.Contains(ld.isr, id) {
		return false
	}
	b := ld.p.manager.broker(id)
	return b == nil || !b.Fenced
}

// broker returns a registered broker from the newest metadata.
func (m *Manager) broker(id int32) *metadata.Broker {
	if image := m.current.Load(); image != nil {
		return image.Broker(id)
	}
	return nil
}

func (m *Manager) now() time.Time { return m.o.Clock() }

func (m *Manager) lag() time.Duration {
	if m.o.LagTime == nil {
		return 30 * time.Second
	}
	return m.o.LagTime()
}

func (m *Manager) brokerEpoch() int64 {
	if m.o.BrokerEpoch == nil {
		return unknownBrokerEpoch
	}
	return m.o.BrokerEpoch()
}
