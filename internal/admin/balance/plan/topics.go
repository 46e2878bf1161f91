package plan

import "math"

// brokersPerCountedReplica decides which topics keep a count for each broker. The replicas of a smaller topic are counted when
// needed, because a million topics cannot have a thousand counts each.
const brokersPerCountedReplica = 8

type topic struct {
	firstPartition, endPartition int32
	firstReplica, endReplica     int32

	selected bool    // the goal allows its partitions to move
	factor   int     // the number of replicas of a partition after the plan; 0 if it is not selected
	counts   []int32 // its replicas on each broker; nil for a small topic

	differences *Differences

	replicas    float64   // those that are shared among the open brokers
	parts       []float64 // each broker's part of them; nil if it is not selected
	wasUneven   bool      // a broker had much more or less than its share at the beginning of the round
	unevenPrice float64   // the bytes that are worth copying to have one replica fewer beyond a rounded share

	keepsRule bool // topicPenalty has found nothing, and neither the replicas nor the bands have changed since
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
		t.wasUneven = false // so that topicPenalty measures by the wide band
		t.wasUneven = m.topicPenalty(t) > 0
	}
}

// brokerParts returns the part of a topic's replicas that each broker has if the topic is spread evenly.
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

// evenGauge returns a broker's replicas of a topic, with its rounded share as the band.
func (t *topic) evenGauge(b *broker, count int) gauge {
	g := gauge{value: float64(count)}
	g.setCountShare(t.replicas * t.parts[b.index])
	if t.counts == nil {
		g.low = 0 // sumTopicPenalties does not visit the brokers that have nothing of a small topic
	}
	return g
}

// ruleGauge widens an evenGauge to what the rule of topics demands.
//
// The band of a topic that is not lopsided includes what Kafka's placement makes of a new topic. That goes round the brokers, and
// each full round gives a broker as many replicas as a partition has. The last round is cut short, so some get that many more.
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

// addTopicChange adds to a score what it means that a broker gets or loses a replica of a topic.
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
