package replica

import (
	"slices"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// proposal is a change of the ISR that a leader requests from the controller (KIP-497). Until the controller answers, the old
// or the new ISR may be valid.
type proposal struct {
	ld             *leader
	isr            []int32
	epochs         []int64 // the broker epoch of each, -1 if not known (KIP-903)
	partitionEpoch int32   // that the change is based on
	grows          bool
	progress       logreport.Progress
}

// expand proposes an ISR with the followers that have caught up: they have all committed records, and all records from before
// this epoch, some of which may be committed. ld.mu is held.
func (ld *leader) expand(now time.Time, todo *effects) {
	if ld.proposed != nil || ld.resigned || len(ld.isr) >= len(ld.replicas) {
		return
	}
	hw := ld.log.HighWatermark()
	var join []int32
	for _, id := range ld.replicas {
		r := ld.remote[id]
		if r == nil || slices.Contains(ld.isr, id) || r.endOffset < hw || r.endOffset < ld.start || r.endOffset < 0 || now.Before(r.refusedUntil) {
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
	end, lag := ld.log.EndOffset(), ld.p.manager.lag()
	isr := slices.DeleteFunc(slices.Clone(ld.isr), func(id int32) bool {
		r := ld.remote[id]
		return r != nil && !r.caughtUp(end, now, lag)
	})
	if len(isr) < len(ld.isr) {
		ld.p.manager.logger.Info("removing lagging followers from the ISR", "topic", ld.p.topic, "partition", ld.p.index, "isr", ld.isr, "proposed", isr,
			"high_watermark", ld.log.HighWatermark(), "log_end", end)
		todo.proposal = ld.propose(isr, false)
	}
}

// propose stores a change of the ISR, which the caller then submits. ld.mu is held.
func (ld *leader) propose(isr []int32, grows bool) *proposal {
	if ld.p.manager.o.Alter == nil || ld.wait.Load() != nil { // each proposal says that the leader has recovered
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
	ld.proposed = pr
	return pr
}

// accepted applies the controller's answer to a proposal.
func (ld *leader) accepted(pr *proposal, isr []int32, leaderEpoch, partitionEpoch int32) {
	var todo effects
	ld.mu.Lock()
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
	ld.do(&todo)
}

// refusedPause is how long a follower is not proposed again after the controller refused it. Otherwise each fetch would propose
// it.
const refusedPause = 500 * time.Millisecond

// refused discards a proposal. It may be called only if the controller did not apply it and the partition epoch is right.
// Otherwise the proposed ISR may be valid, and counts until the metadata comes.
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
	ld.do(&todo)
}

// isStillWanted reports whether the leader still wants a proposal.
func (pr *proposal) isStillWanted() bool {
	pr.ld.mu.Lock()
	defer pr.ld.mu.Unlock()
	return pr.ld.proposed == pr && !pr.ld.resigned
}

// review checks whether followers must leave the ISR or can return. It reports whether some are missing that are not fenced,
// or the controller has yet to hear of them.
func (ld *leader) review(now time.Time, shrink bool) (missing bool) {
	var todo effects
	ld.mu.Lock()
	missing = !ld.resigned && (slices.ContainsFunc(ld.replicas, ld.mayReturn) || ld.owesProgress()) // first, so that settle sees every fence that this has seen
	ld.settle(now, &todo)
	if shrink {
		ld.shrink(now, &todo)
	}
	ld.expand(now, &todo)
	ld.mu.Unlock()
	ld.do(&todo)
	return missing
}

// mayReturn reports whether a replica is outside of the ISR although its broker is not fenced. ld.mu is held.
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
