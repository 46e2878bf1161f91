package plan

import "math"

// brokersPerCountedReplica decides which topics cache their replica count for each broker. A topic
// does so if replicas*brokersPerCountedReplica >= brokers. Smaller topics are counted on demand, to
// save memory in clusters with many topics and brokers.
const brokersPerCountedReplica = 8

type topic struct {
	firstPartition, endPartition int32
	firstReplica, endReplica     int32

	selected bool // selected is set if the goal lets the topic's partitions move.
	// factor is the replication factor after the plan, or 0 if the plan may not move this topic.
	factor int
	counts []int32 // counts is the replica count per broker, or nil for a small topic.

	differences *Differences

	// replicas is the number of replicas to divide among the brokers that may receive replicas.
	replicas float64
	// parts is the fraction of the topic's replicas that each broker should have. It is nil if the
	// plan may not move this topic.
	parts []float64
	// wasUneven is set if, when this planning pass began, some broker had far more or far fewer
	// replicas of the topic than its fair share.
	wasUneven bool
	// unevenPrice is how many bytes the plan is willing to copy to spread the topic more evenly by
	// one replica.
	unevenPrice float64

	// keepsRule is true if the topic is known to be spread evenly enough, so that topicPenalty need
	// not check again. It is cleared when a replica of the topic moves, or when the brokers' fair
	// shares are recomputed.
	keepsRule bool
}

func (m *model) setTopicShares() {
	partsByFactor := map[int][]float64{}
	for i := range m.topics {
		t := &m.topics[i]
		if t.factor == 0 {
			continue
		}
		if partsByFactor[t.factor] == nil {
			partsByFactor[t.factor] = m.brokerParts(t.factor)
		}
		t.parts = partsByFactor[t.factor]
		t.replicas = 0
		bytes := 0.0
		for _, p := range m.partitions[t.firstPartition:t.endPartition] {
			t.replicas += float64(p.factor)
			bytes += p.bytes + copyOverhead
		}
		for _, r := range m.replicas[t.firstReplica:t.endReplica] {
			if r.broker != none && !m.brokers[r.broker].open {
				t.replicas--
			}
		}
		t.unevenPrice = math.Round(bytes / float64(t.endPartition-t.firstPartition) / 8)
		t.keepsRule = false
		// Clear the flag before computing it, because topicPenalty is stricter while it is set.
		t.wasUneven = false
		t.wasUneven = m.topicPenalty(t) > 0
	}
}

// brokerParts returns each broker's fraction of an evenly spread topic with the given replication
// factor.
func (m *model) brokerParts(factor int) []float64 {
	brokers := make([]bounds, len(m.brokers))
	for i := range brokers {
		brokers[i].most = 1
	}
	factor = min(factor, len(m.open))
	parts := m.divide(float64(factor), m.rackBounds(layout{movable: int16(factor)}), brokers)
	for i := range parts {
		parts[i] /= float64(max(factor, 1))
	}
	return parts
}

func (m *model) topicCount(t *topic, b *broker) int {
	if t.counts != nil {
		return int(t.counts[b.index])
	}
	n := 0
	for _, r := range m.replicas[t.firstReplica:t.endReplica] {
		if r.broker == b.index {
			n++
		}
	}
	return n
}

// evenGauge returns a gauge for a broker's replica count in a topic. The acceptable range is the
// broker's fair share, rounded down and up.
func (t *topic) evenGauge(b *broker, count int) gauge {
	g := gauge{value: float64(count)}
	g.setCountShare(t.replicas * t.parts[b.index])
	if t.counts == nil {
		// The topic has few replicas compared with the number of brokers, so require no minimum per
		// broker. sumTopicPenalties relies on this: for a small topic, it skips the brokers without
		// a replica.
		g.low = 0
	}
	return g
}

// ruleGauge widens g, the range of how many replicas of the topic a broker should have. A slightly
// uneven topic then causes no moves. If the topic was already too uneven, g is returned unchanged.
//
// The wider range accepts Kafka's own round-robin placement of a new topic. Each full round gives
// every broker as many replicas as the replication factor. The last round may be incomplete, so
// brokers can differ by up to that number.
func (t *topic) ruleGauge(g gauge) gauge {
	if !t.wasUneven {
		factor := float64(t.factor)
		g.low = min(g.low-1, factor*math.Floor(g.low/factor))
		g.high = max(g.high+1, factor*math.Ceil(g.high/factor))
	}
	return g
}

func (m *model) topicGauge(t *topic, b *broker) gauge {
	return t.ruleGauge(t.evenGauge(b, m.topicCount(t, b)))
}

// addTopicChange adds to s the effect of a broker gaining or losing a replica of a topic.
func (m *model) addTopicChange(s *score, t *topic, b *broker, change float64) {
	if !b.open {
		return
	}
	even := t.evenGauge(b, m.topicCount(t, b))
	rule := t.ruleGauge(even)
	s.broken[ruleTopics] += rule.penaltyChange(change)
	s.price += t.unevenPrice * even.penaltyChange(change)
}

func (m *model) topicPenalty(t *topic) float64 {
	if t.parts == nil || t.keepsRule {
		return 0
	}
	penalty := m.sumTopicPenalties(t)
	t.keepsRule = penalty == 0
	return penalty
}

func (m *model) sumTopicPenalties(t *topic) float64 {
	sum := 0.0
	if t.counts != nil {
		for _, b := range m.open {
			g := m.topicGauge(t, b)
			sum += g.penalty(0)
		}
		return sum
	}
	replicas := m.replicas[t.firstReplica:t.endReplica]
	for _, r := range replicas {
		if r.broker != none && m.brokers[r.broker].open {
			m.brokers[r.broker].tally++
		}
	}
	for _, r := range replicas {
		if r.broker != none && m.brokers[r.broker].tally > 0 {
			b := m.brokers[r.broker]
			g := t.ruleGauge(t.evenGauge(b, b.tally))
			sum += g.penalty(0)
			b.tally = 0
		}
	}
	return sum
}
