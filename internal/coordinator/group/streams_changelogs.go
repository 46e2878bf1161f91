package group

import (
	"maps"
	"slices"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/group/topology"
	"gregor/internal/protocol/ident"
)

// Measurement asks how large the changelogs of a streams group's tasks are. The receiver gets the first and the end offsets of
// [Measurement.Topics], and passes them to [Measurement.Sum].
//
// Kafka Streams learns where a changelog ends only from a record that it restores. So it cannot tell the lag of a warm-up task if one of
// the task's changelogs is empty, or has had no record since the state on its disk was written. Then the coordinator asks the leaders.
type Measurement struct {
	plan      *topology.Plan
	index     *topology.Index
	startedMs int64
	// A store that uses its source topic as its changelog is restored up to the committed offset. Only warm-up tasks have an entry.
	committed map[ident.TopicPartition]int64
	sizes     map[string][]changelogSize // by subtopology and partition; nil before Sum
}

// changelogSize has sums over the changelogs of a task.
type changelogSize struct {
	unknown bool
	end     int64
	records int64 // at most
}

// Topics returns the names of the changelogs.
func (c *Measurement) Topics() []string {
	return slices.Concat(slices.Collect(maps.Values(c.index.Changelogs))...)
}

// Sum takes the offsets by topic and partition. Those that are not known are negative or missing.
func (c *Measurement) Sum(starts, ends map[string][]int64) {
	c.sizes = make(map[string][]changelogSize, len(c.index.Changelogs))
	for set, topics := range c.index.Changelogs {
		sizes := make([]changelogSize, c.plan.Tasks[set])
		for _, topic := range topics {
			for p := range sizes {
				c.add(&sizes[p], ident.TopicPartition{Topic: topic, Partition: int32(p)}, starts[topic], ends[topic])
			}
		}
		c.sizes[set] = sizes
	}
}

func (c *Measurement) add(size *changelogSize, at ident.TopicPartition, starts, ends []int64) {
	p := int(at.Partition)
	if p >= min(len(starts), len(ends)) || starts[p] < 0 || ends[p] < 0 {
		size.unknown = true
		return
	}
	end := ends[p]
	if committed, limited := c.committed[at]; limited {
		end = min(end, committed)
	}
	size.end += end
	size.records += max(end-starts[p], 0)
}

// lag returns how many records a copy of a task's state must restore at most, if it is at an offset. c may be nil.
func (c *Measurement) lag(t assign.Task, offset int64) (lag int64, known bool) {
	if c == nil || t.Partition < 0 || int(t.Partition) >= len(c.sizes[t.Set]) {
		return 0, false
	}
	size := c.sizes[t.Set][t.Partition]
	if size.unknown || size.end == 0 && offset > 0 { // the changelogs were empty, but are no longer
		return 0, false
	}
	return min(size.records, size.end-offset), true
}

// measurementTimeoutMs is how long a group waits for a measurement before it asks for another.
const measurementTimeoutMs = 15_000

// measurementIntervalMs is the least time between two measurements: a second, and five for the largest groups.
func measurementIntervalMs(plan *topology.Plan) int64 { return max(1000, int64(plan.TaskCount)/20) }

// measureIfNeeded asks for a measurement if the member cannot tell the lag of a warm-up task. It covers all tasks of the group, so that
// those with little state need not wait their turn for a warm-up.
func (m *Machine) measureIfNeeded(g *epochGroup, mb *epochMember) *Measurement {
	if m.now < g.soft.measureMs || len(warmupsIn(g.target[mb.id])) == 0 {
		return nil
	}
	if !mb.progress.lacksLag(m.now - int64(m.limits(g).HeartbeatIntervalMs)) {
		return nil
	}
	plan := m.planOf(g)
	if !isReady(plan) {
		return nil
	}
	g.soft.measureMs = m.now + measurementTimeoutMs
	c := &Measurement{plan: plan, index: g.topologyIndex(), startedMs: m.now, committed: map[ident.TopicPartition]int64{}}
	for _, other := range g.members {
		for _, t := range warmupsIn(other.assigned) {
			m.noteCommitted(g, t, c)
		}
	}
	return c
}

func (m *Machine) noteCommitted(g *epochGroup, t assign.Task, c *Measurement) {
	for _, topic := range c.index.Changelogs[t.Set] {
		if _, isInput := c.index.Reader[topic]; !isInput {
			continue
		}
		committed := int64(0)
		if s := m.offsets[g.id].get(topic, t.Partition); s != nil && s.latest != nil {
			committed = max(s.latest.at, 0)
		}
		c.committed[ident.TopicPartition{Topic: topic, Partition: t.Partition}] = committed
	}
}

// measured stores a measurement. One of another plan may be of other topics, another group of the same name, or another coordinator.
func (m *Machine) measured(g *epochGroup, c *Measurement) {
	if c.plan != m.planOf(g) {
		return
	}
	g.soft.measurement = c
	g.soft.measureMs = m.now + measurementIntervalMs(c.plan)
}

// recentMeasurement returns the last measurement, or nil if another would have followed by now had it still been needed.
func (m *Machine) recentMeasurement(g *epochGroup) *Measurement {
	c := g.soft.measurement
	if c != nil && m.now-c.startedMs > measurementIntervalMs(c.plan)+2*int64(m.limits(g).HeartbeatIntervalMs) {
		g.soft.measurement = nil
	}
	return g.soft.measurement
}
