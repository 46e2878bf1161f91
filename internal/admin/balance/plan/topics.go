package plan

import "math"

// brokersPerCountedReplica is the threshold for topic.counts: a topic keeps per-broker counts if it
// has at least one replica per this many brokers. Smaller topics are counted on demand, to save
// memory in clusters with many topics and brokers.
const brokersPerCountedReplica = 8

type topic struct {
	firstPartition, endPartition int32
	firstReplica, endReplica     int32

	selected bool    // selected is set if the goal lets the topic's partitions move.
	factor   int     // factor is the final replication factor, or 0 if not selected.
	counts   []int32 // counts is the replica count per broker, or nil for a small topic.

	differences *Differences

	replicas float64   // replicas is the number of replicas to divide among open brokers.
	parts    []float64 // parts is each broker's fraction of the replicas, or nil if not selected.
	// wasUneven is set if some broker was far from its share of the topic at the start of the
	// round.
	wasUneven bool
	// unevenPrice is the number of bytes worth copying to bring a broker one replica closer to its
	// share of the topic.
	unevenPrice float64

	// keepsRule caches that topicPenalty returned 0, which means that the topic is spread evenly
	// enough. Any change to the replicas or to the acceptable ranges clears it.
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
		t.wasUneven = false // Make topicPenalty use the wider tolerance; see ruleGauge.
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
		g.low = 0 // sumTopicPenalties skips brokers without replicas of a small topic.
	}
	return g
}

// ruleGauge widens the acceptable range of g, a result of evenGauge, so that a slightly uneven
// topic causes no moves. The range stays narrow if the topic was already too uneven.
//
// The tolerance covers Kafka's own placement of a new topic. That placement is round-robin, and
// each full round gives every broker t.factor replicas. The last round is incomplete, so brokers
// can differ by up to t.factor replicas.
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
