package plan

import (
	"errors"
	"math"
	"slices"
)

// meetDemands makes the mandatory moves of the goal, regardless of cost: it changes replication
// factors, and empties brokers and disks.
func (m *model) meetDemands() error {
	var incomplete []int32
	for i := range m.partitions {
		p := int32(i)
		if m.partitions[p].frozen {
			err := m.checkFrozen(p)
			if err != nil {
				return err
			}
			continue
		}
		if !m.mustChange(m.given(p)) {
			continue
		}
		err := m.checkFactor(p)
		if err != nil {
			return err
		}
		m.hasDemandedMoves = true
		m.vacate(p)
		incomplete = append(incomplete, p)
	}
	m.setShares()
	m.sortLargestFirst(incomplete)
	targets := newRanking(binsOf(m.open), countOf)
	for _, p := range incomplete {
		err := m.complete(p, targets)
		refusal, isRefused := errors.AsType[*Refusal](err)
		if isRefused && refusal.isAboutSettings && m.goal.Partial {
			m.withhold(p, refusal)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// mustChange reports whether the goal requires p to change. It assumes that the goal applies to
// p's topic.
func (m *model) mustChange(p *Partition) bool {
	if m.goal.ReplicationFactor > 0 && m.goal.ReplicationFactor != len(p.Replicas) {
		return true
	}
	if len(m.goal.Empty) == 0 && len(m.goal.EmptyDirs) == 0 {
		return false
	}
	return slices.ContainsFunc(p.Replicas, func(r Replica) bool { return m.givenDisk(r).leaving })
}

// sortLargestFirst sorts partitions by decreasing size, so that small partitions can fill the gaps
// left by large partitions. Partitions of similar size stay in index order, for memory locality.
func (m *model) sortLargestFirst(partitions []int32) {
	keys := make([]uint64, len(partitions))
	for i, p := range partitions {
		roughSize := math.Float64bits(m.partitions[p].bytes) >> 49 // Keep the exponent and three mantissa bits.
		keys[i] = ^roughSize<<32 | uint64(p)
	}
	slices.Sort(keys)
	for i, key := range keys {
		partitions[i] = int32(key)
	}
}

// vacate drops the replicas of a partition that exceed the new replication factor, and unassigns
// the replicas on disks that must be emptied.
func (m *model) vacate(p int32) {
	first := m.partitions[p].first
	for range m.partitions[p].slots - m.partitions[p].factor {
		r := m.mostDispensable(p)
		m.take(step{r, nil})
		m.replicas[r].tie = tiedToDisk // Keep m.complete from placing the dropped replica again.
	}
	for i, r := range m.replicasOf(p) {
		if r.disk != none && m.disks[r.disk].leaving {
			m.take(step{first + int32(i), nil})
		}
	}
}

// mostDispensable returns the next replica to drop when the replication factor is lowered.
// Out-of-sync replicas go first regardless of racks, so that the ISR does not shrink needlessly.
func (m *model) mostDispensable(p int32) int32 {
	best := int32(none)
	var bestReasons [7]float64
	for i, replica := range m.replicasOf(p) {
		r := m.partitions[p].first + int32(i)
		d := m.diskAt(replica.disk)
		if d == nil {
			continue
		}
		reasons := [7]float64{
			oneIf(m.isOutOfSync(p, d.broker)),
			oneIf(d.leaving),
			oneIf(m.leadsWorse(p, d.broker)),
			oneIf(m.isBarred(p, d.broker)),
			float64(m.othersInRack(r, d.broker.rack)),
			d.broker.count.value,
			d.broker.bytes.value,
		}
		if best == none || slices.Compare(reasons[:], bestReasons[:]) > 0 {
			best = r
			bestReasons = reasons
		}
	}
	return best
}

func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}

// complete assigns a disk to each unassigned replica of a partition.
func (m *model) complete(p int32, targets *ranking) error {
	var unplaced []int32
	hasSuccessor := false
	for i, replica := range m.replicasOf(p) {
		r := m.partitions[p].first + int32(i)
		if replica.disk != none || replica.tie == tiedToDisk {
			continue
		}
		if err := m.refuseBarred(p, m.successorOf(r)); err != nil {
			return err
		}
		switch {
		case m.placeOnOwnBroker(r, targets):
		case m.placeOnSuccessor(r, targets):
			hasSuccessor = true
		default:
			unplaced = append(unplaced, r)
		}
	}
	for _, r := range unplaced {
		best := m.bestPlace(r, targets, true)
		if !best.found {
			return m.refuseWithoutPlace(r)
		}
		m.takeAndRank(best.step, targets)
	}
	if m.partitions[p].factor < m.partitions[p].slots {
		m.regainRacks(p, targets)
	}
	if len(unplaced) == 0 || hasSuccessor || m.goal.FewerRacks {
		return nil
	}
	return m.checkRacks(p, unplaced[len(unplaced)-1])
}

// placeOnOwnBroker tries to move a replica from a directory being emptied to another directory of
// the same broker. It returns false if that is impossible, or if only another broker has enough
// space.
func (m *model) placeOnOwnBroker(r int32, targets *ranking) bool {
	home := m.diskAt(m.replicas[r].home)
	if home == nil || !home.broker.open {
		return false
	}
	s, allowed := m.stepTo(r, &home.broker.bin, true)
	if !allowed {
		return false
	}
	own := m.effect(s)
	if own.broken[ruleSpace] > 0 {
		other := m.bestPlace(r, targets, true).score
		if other.broken[ruleRacks] <= own.broken[ruleRacks] && other.broken[ruleSpace] < own.broken[ruleSpace] {
			return false
		}
	}
	m.takeAndRank(s, targets)
	if !m.goal.Even {
		m.replicas[r].tie = tiedToBroker
	}
	return true
}

// successorOf returns the broker that should take over a replica according to Goal.Successors, or
// nil.
func (m *model) successorOf(r int32) *broker {
	home := m.diskAt(m.replicas[r].home)
	if home == nil || !home.broker.leaving {
		return nil
	}
	id, named := m.goal.Successors[home.broker.id]
	if !named {
		return nil
	}
	return m.byID[id]
}

func (m *model) placeOnSuccessor(r int32, targets *ranking) bool {
	successor := m.successorOf(r)
	if successor == nil {
		return false
	}
	s, allowed := m.stepTo(r, &successor.bin, true)
	if allowed {
		m.takeAndRank(s, targets)
		m.replicas[r].tie = tiedToBroker
	}
	return allowed
}

// regainRacks moves replicas to other racks if dropping out-of-sync replicas has left a partition
// in too few racks.
func (m *model) regainRacks(p int32, targets *ranking) {
	for m.hasLostRacks(p) {
		var best choice
		for i, replica := range m.replicasOf(p) {
			r := m.partitions[p].first + int32(i)
			if replica.tie != untied || !m.isBadlySpread(r) {
				continue
			}
			// Unassign the replica during the search, so that the goal's restrictions on moves do
			// not apply to it.
			from := m.diskOf(r)
			crowding := float64(m.othersInRack(r, from.broker.rack))
			m.shift(r, nil)
			place := m.bestPlace(r, targets, true)
			m.shift(r, from)
			if place.score.broken[ruleRacks] < crowding {
				best.consider(place)
			}
		}
		if !best.found {
			return
		}
		m.takeAndRank(best.step, targets)
	}
}

// bestPlace returns the best move of replica r to any broker. It first tries the racks that spread
// the partition's replicas most evenly. It falls back to other racks only if no broker there can
// take the replica.
func (m *model) bestPlace(r int32, targets *ranking, demanded bool) choice {
	for rackChange := m.bestRackChange(r); rackChange <= int(m.partitionOf(r).slots); rackChange++ {
		best := m.bestPlaceWith(rackChange, r, targets, demanded)
		if best.found {
			return best
		}
	}
	return choice{}
}

// bestPlaceWith returns the best move of replica r that changes the partition's number of same-rack
// replica pairs by exactly rackChange. It compares only the first few suitable brokers in targets.
func (m *model) bestPlaceWith(rackChange int, r int32, targets *ranking, demanded bool) choice {
	var best choice
	compared := 0
	// Remember the last rejected rack, because brokers of one rack are often adjacent in the
	// ranking.
	unfitRack := int32(none)
	for _, target := range targets.entries {
		b := target.bin.broker
		if b.rack == unfitRack {
			continue
		}
		if m.rackChange(r, b) != rackChange {
			unfitRack = b.rack
			continue
		}
		s, allowed := m.stepTo(r, target.bin, demanded)
		if !allowed {
			continue
		}
		best.consider(choice{s, m.effect(s), true})
		compared++
		if compared == m.sampleSize() {
			break
		}
	}
	return best
}

// takeAndRank applies the replica move s to the model, and updates the ranking of the brokers.
func (m *model) takeAndRank(s step, brokers *ranking) {
	from := m.diskOf(s.replica)
	m.take(s)
	brokers.update(&s.to.broker.bin)
	if from != nil {
		brokers.update(&from.broker.bin)
	}
}
