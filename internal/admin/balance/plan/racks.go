package plan

import "math"

// findRacks assigns a number to each rack. As in Kafka, all running brokers without broker.rack
// count as one rack.
func (m *model) findRacks() {
	hasRacks := false
	for _, b := range m.cluster.Brokers {
		hasRacks = hasRacks || b.Rack != ""
	}
	numbers := map[string]int32{}
	for _, b := range m.brokers {
		name := m.rackName(b)
		if name == "" && b.down && hasRacks {
			continue
		}
		number, known := numbers[name]
		if !known {
			number = int32(len(m.racks))
			numbers[name] = number
			m.racks = append(m.racks, nil)
		}
		b.rack = number
		if b.open {
			m.racks[number] = append(m.racks[number], b)
		}
	}
}

func (m *model) rackName(b *broker) string {
	if int(b.index) >= len(m.cluster.Brokers) {
		return ""
	}
	return m.cluster.Brokers[b.index].Rack
}

// othersInRack counts the replicas of r's partition that are in the given rack, excluding r.
func (m *model) othersInRack(r int32, rack int32) int {
	first := m.partitionOf(r).first
	n := 0
	for i, other := range m.siblings(r) {
		if first+int32(i) != r && other.broker != none && m.brokers[other.broker].rack == rack {
			n++
		}
	}
	return n
}

// rackChange returns the change in the number of same-rack replica pairs if r moves to the given
// broker. Replicas of unknown rack are assumed to be in the target's rack, so that a move never
// worsens the spread unnoticed.
func (m *model) rackChange(r int32, to *broker) int {
	from := m.replicas[r].broker
	if from == none {
		return m.othersInRack(r, to.rack)
	}
	rack := m.brokers[from].rack
	if rack == to.rack {
		return 0
	}
	return m.othersInRack(r, to.rack) + m.othersInRack(r, none) - m.othersInRack(r, rack)
}

// pairsInRacks counts the pairs of a partition's replicas that share a rack. The fewer there are,
// the better it is spread.
func (m *model) pairsInRacks(p int32) int {
	replicas := m.replicasOf(p)
	pairs := 0
	for i, a := range replicas {
		if a.broker == none || m.brokers[a.broker].rack == none {
			continue
		}
		for _, b := range replicas[:i] {
			if b.broker != none && m.brokers[b.broker].rack == m.brokers[a.broker].rack {
				pairs++
			}
		}
	}
	return pairs
}

// hasUnknownRack reports whether a partition has a replica whose rack is not known.
func (m *model) hasUnknownRack(p int32) bool {
	for _, r := range m.replicasOf(p) {
		if r.broker != none && m.brokers[r.broker].rack == none {
			return true
		}
	}
	return false
}

// bestRackChange finds the best move of replica r for spreading its partition over racks. It
// returns by how much that move changes the number of replica pairs that share a rack, so a
// negative result is an improvement. It considers the brokers that may receive replicas, and
// ignores disk space.
func (m *model) bestRackChange(r int32) int {
	best := math.MaxInt
	for _, rack := range m.racks {
		for _, b := range rack {
			if m.hasReplica(m.replicas[r].partition, b) {
				continue
			}
			best = min(best, m.rackChange(r, b))
			if m.othersInRack(r, b.rack) == 0 && m.diskOf(r) == nil {
				return best
			}
			break
		}
	}
	return best
}

// isBadlySpread reports whether moving a replica to another rack would spread its partition better.
func (m *model) isBadlySpread(r int32) bool {
	from := m.diskOf(r)
	if len(m.racks) < 2 || from == nil || from.broker.rack == none {
		return false
	}
	return m.othersInRack(r, from.broker.rack) > 0 && m.bestRackChange(r) < 0
}

// spreadOverRacks moves replicas out of racks that hold too many replicas of the same partition.
func (m *model) spreadOverRacks() {
	if len(m.racks) < 2 {
		return
	}
	var crowded []int32
	for p := range m.partitions {
		if !m.partitions[p].frozen && m.pairsInRacks(int32(p)) > 0 {
			crowded = append(crowded, int32(p))
		}
	}
	m.sortLargestFirst(crowded)
	m.neededSteps += len(crowded)
	targets := newRanking(binsOf(m.open), countOf)
	for _, p := range crowded {
		if m.hasBudget() {
			m.spreadPartition(p, targets)
		}
	}
}

func (m *model) spreadPartition(p int32, targets *ranking) {
	first := m.partitions[p].first
	for {
		var best choice
		for i := range m.replicasOf(p) {
			r := first + int32(i)
			if m.replicas[r].tie == untied && m.isBadlySpread(r) {
				best.consider(m.bestPlace(r, targets, false))
			}
		}
		if !best.found || best.score.broken[ruleRacks] >= 0 {
			return
		}
		m.takeAndRank(best.step, targets)
	}
}
