package plan

import (
	"cmp"
	"math"
	"slices"
)

// repair adds replica moves to the plan for each balancing rule that is still violated, even if
// more data must then be copied. It reports whether it changed the model.
func (m *model) repair() bool {
	changed := m.evenCounts()
	changed = m.evenOutBrokers(bytesOf, anyPartner, m.transferBytes) || changed
	for _, b := range m.open {
		disks := b.openDiskBins()
		changed = m.evenOut(disks, countOf, anyPartner, m.transferReplica) || changed
		changed = m.evenOut(disks, bytesOf, anyPartner, m.transferDiskBytes) || changed
	}
	for t := range m.topics {
		changed = m.spreadTopic(&m.topics[t], anyPartner, m.exchangeForTopic) || changed
	}
	return changed
}

// evenCounts gives each broker its share of the replicas.
func (m *model) evenCounts() bool {
	changed := m.evenOutBrokers(countOf, anyPartner, m.transferReplica)
	return m.evenOut(binsOf(m.open), countOf, anyPartner, m.transferThroughThird) || changed
}

// evensCounts reports whether moving one replica between two brokers or disks brings their replica
// counts closer to the acceptable ranges.
func evensCounts(from, to gauge) bool { return from.penaltyChange(-1)+to.penaltyChange(+1) < 0 }

// transferReplica moves one replica from a broker or disk with too many replicas to one with too
// few.
func (m *model) transferReplica(from, to *bin) bool {
	return evensCounts(from.count, to.count) && m.takeBestSized(from, to, m.sample(from, to, m.sampleSize()))
}

// takeBestSized applies one of the given replica moves: the one that best balances disks and
// topics. Among equally good moves, it prefers a replica of the right size to even out the bytes.
func (m *model) takeBestSized(from, to *bin, steps []step) bool {
	var best choice
	for _, s := range steps {
		wanted := wantedSize(from, to)
		d := m.diskOf(s.replica)
		if d.count.outside(0) > 0 {
			// This disk has too many replicas. Aim to fix its size at the same time: with 3
			// replicas and 30 GB too much, prefer replicas of 10 GB.
			wanted = d.bytes.surplus() / d.count.surplus()
		}
		// Ignore the effect on the byte balance here. It would always favour the largest replica,
		// and the brokers or disks would overshoot their target sizes.
		change := m.effect(s)
		change.broken[ruleBytes] = 0
		change.broken[ruleDiskBytes] = 0
		bytes := m.partitionOf(s.replica).bytes
		change.price += math.Abs(bytes-wanted) - bytes
		best.consider(choice{s, change, true})
	}
	return best.found && m.takeIfBetter(best.step)
}

// wantedSize returns the preferred size of a replica to move between two brokers or disks. Moving
// replicas of this size until the replica counts are even also evens out the bytes.
func wantedSize(from, to *bin) float64 {
	toShed := (from.bytes.value - from.bytes.high) / max(from.count.outside(0), 1)
	toGain := (to.bytes.low - to.bytes.value) / max(-to.count.outside(0), 1)
	return max(toShed, toGain, 0)
}

// transferThroughThird shifts one replica's worth of load through a third broker: one replica moves
// from the source to the third broker, and another from the third broker to the target. This helps
// when racks forbid every direct move.
func (m *model) transferThroughThird(from, to *bin) bool {
	if !m.goal.Even || !evensCounts(from.count, to.count) || from.movableCount() == 0 {
		return false
	}
	tried := 0
	for i := range m.scattered(len(m.open)) {
		third := &m.open[i].bin
		if third == from || third == to {
			continue
		}
		first, found := m.smallest(third, to)
		if found {
			second, found := m.smallest(from, third)
			if found && m.takeIfBetter(first, second) {
				return true
			}
		}
		tried++
		if tried == m.sampleSize() {
			break
		}
	}
	return false
}

func (m *model) smallest(from, to *bin) (step, bool) { return m.closest(from, to, 0, 0, math.Inf(1)) }

// offer is one half of an exchange of replicas. The zero offer means that no replica moves in that
// direction.
type offer struct {
	step  step
	bytes float64
	price float64
}

func (m *model) offers(steps []step) []offer {
	offers := make([]offer, len(steps))
	for i, s := range steps {
		change := m.effect(s)
		offers[i] = offer{s, m.partitionOf(s.replica).bytes, change.price}
		if change.broken[ruleTopics] > 0 {
			// This move makes the topic's distribution over the brokers less even. Add the cost of
			// the extra move that would correct that.
			offers[i].price += offers[i].bytes + m.negligibleBytes + copyOverhead
		}
	}
	return offers
}

// transferBytes moves a large replica from an overloaded broker or disk to an underloaded one. If
// that would unbalance the replica counts, it moves a small replica back in exchange.
func (m *model) transferBytes(from, to *bin) bool {
	gap := from.bytes.surplus() - to.bytes.surplus()
	need := max(from.bytes.outside(0), -to.bytes.outside(0))
	if need <= 0 || gap <= byteMargin(min(from.bytes.share, to.bytes.share)) {
		return false
	}
	large := m.sample(from, to, 2*m.sampleSize())
	if len(large) == 0 {
		return false
	}
	small := m.sample(to, from, 2*m.sampleSize())
	// If replica sizes vary widely, the random samples may miss the best candidates. So add the
	// source's replica that is closest to the needed size, and the target's smallest replica.
	fitting, found := m.closest(from, to, min(need, gap/2), 0, gap)
	if found {
		large = append(large, fitting)
	}
	smallest, found := m.smallest(to, from)
	if found {
		small = append(small, smallest)
	}
	returns := m.offers(small)
	if from.count.penaltyChange(-1)+to.count.penaltyChange(+1) <= 0 {
		returns = append(returns, offer{})
	}

	given, returned := m.bestExchange(from.bytes, to.bytes, m.offers(large), returns)
	switch {
	case given.step.to == nil:
		return false
	case returned.step.to == nil:
		return m.takeIfBetter(given.step)
	}
	return m.takeIfBetter(m.exchange(given.step, returned.step))
}

// transferDiskBytes tries to even out the bytes on two disks. It does nothing if both are already
// close to their target sizes.
func (m *model) transferDiskBytes(from, to *bin) bool {
	if from.bytes.isNearEnough() && to.bytes.isNearEnough() {
		return false
	}
	return m.transferBytes(from, to)
}

// bestExchange chooses a pair of replicas to swap between two brokers or disks. The offers argument
// lists the candidates on the source, and the returns argument those on the target. The best pair
// reduces the imbalance most per copied byte. The results are zero if no swap is worth the copying.
func (m *model) bestExchange(from, to gauge, offers, returns []offer) (bestGiven, bestReturned offer) {
	gap := from.surplus() - to.surplus()
	need := max(from.outside(0), -to.outside(0))
	bestYield := 0.0
	for _, given := range offers {
		for _, returned := range returns {
			net := given.bytes - returned.bytes
			gain := min(net, need, gap-net)
			if gain < min(need, m.negligibleBytes) {
				continue
			}
			price := max(given.price+returned.price, copyOverhead)
			// Adding need/4 to every price favours one large swap over many small ones.
			yield := gain / (price + need/4)
			if yield > bestYield && gain*maxPricePerByte > price && from.penaltyChange(-net)+to.penaltyChange(net) < 0 {
				bestGiven = given
				bestReturned = returned
				bestYield = yield
			}
		}
	}
	return bestGiven, bestReturned
}

// exchange takes two replica moves in opposite directions. Where possible, it sends each replica to
// the disk that the other one leaves. This keeps the replica count of each disk unchanged.
func (m *model) exchange(a, b step) (step, step) {
	return m.preferDisk(a, m.diskOf(b.replica)), m.preferDisk(b, m.diskOf(a.replica))
}

func (m *model) preferDisk(s step, d *disk) step {
	if d != s.to && m.needsCopy(m.replicas[s.replica].partition, s.to) && m.mayGoToDisk(s.replica, d, false) {
		s.to = d
	}
	return s
}

// fillWithTopics moves replicas from brokers with too many to brokers with too few. It picks
// replicas of unevenly spread topics, so that each move fixes both imbalances. A new broker
// receives most of its replicas this way.
func (m *model) fillWithTopics() {
	transfer := func(from, to *bin, steps []step) bool {
		return from.count.outside(0) > 0 && to.count.outside(0) < 0 && m.takeBestSized(from, to, steps)
	}
	for t := range m.topics {
		m.spreadTopic(&m.topics[t], oppositeOnly, transfer)
	}
}

// spreadTopic evens out a topic's replicas across the brokers. For each uneven pair of brokers, it
// collects a sample of the allowed replica moves. The transfer callback then chooses among them.
func (m *model) spreadTopic(t *topic, with partners, transfer func(from, to *bin, steps []step) bool) bool {
	if !m.hasBudget() || m.topicPenalty(t) == 0 {
		return false
	}
	replicas := map[int32][]int32{}
	for r := t.firstReplica; r < t.endReplica; r++ {
		replicas[m.replicas[r].broker] = append(replicas[m.replicas[r].broker], r)
	}
	measure := func(b *bin) gauge { return m.topicGauge(t, b.broker) }
	var steps []step
	return m.evenOutBrokers(measure, with, func(from, to *bin) bool {
		m.work++
		if !evensCounts(measure(from), measure(to)) {
			return false
		}
		candidates := replicas[from.broker.index]
		steps = steps[:0]
		for i := range m.scattered(len(candidates)) {
			if m.replicas[candidates[i]].broker != from.broker.index {
				continue // An earlier step has moved this replica.
			}
			s, allowed := m.stepTo(candidates[i], to, false)
			if allowed {
				steps = append(steps, s)
			}
			if len(steps) == m.sampleSize() {
				break
			}
		}
		return len(steps) > 0 && transfer(from, to, steps)
	})
}

// exchangeForTopic spreads a topic more evenly, by applying the most cost-effective of the given
// replica moves. If that move alone would break a more important balancing rule, it may also move
// another replica in the opposite direction.
func (m *model) exchangeForTopic(from, to *bin, steps []step) bool {
	offers := m.offers(steps)
	slices.SortStableFunc(offers, func(a, b offer) int { return cmp.Compare(a.price, b.price) })
	returns := m.sample(to, from, m.sampleSize())

	var best []step
	bestPrice := math.Inf(1)
	consider := func(steps ...step) {
		change, allowed := m.effectOf(steps...)
		gain := -change.broken[ruleTopics]
		if allowed && gain > 0 && change.isGain() && change.price/gain < bestPrice {
			best = append(best[:0], steps...)
			bestPrice = change.price / gain
		}
	}
	for i, given := range offers {
		if best != nil && i >= m.sampleSize()/4 {
			break
		}
		consider(given.step)
		for _, returned := range returns {
			consider(m.exchange(given.step, returned))
		}
	}
	m.take(best...)
	return best != nil
}
