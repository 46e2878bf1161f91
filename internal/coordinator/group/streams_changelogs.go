package group

import (
	"maps"
	"slices"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/group/topology"
	"gregor/internal/protocol/ident"
)

// Measurement is a request to measure the changelogs of a streams group's tasks, and later holds
// the result. The broker looks up the start and end offsets of [Measurement.Topics], and passes
// them to [Measurement.Sum].
//
// Kafka Streams learns the end offset of a changelog only when it restores a record. So it cannot
// report the lag of a warm-up task if a changelog is empty, or has no records beyond the state on
// disk. In that case the coordinator asks the partition leaders.
type Measurement struct {
	plan      *topology.Plan
	index     *topology.Index
	startedMs int64
	// committed contains the group's committed offsets in source topics that also serve as
	// changelogs. Kafka Streams restores a state store from such a topic only up to the committed
	// offset. Only the partitions of warm-up tasks have entries.
	committed map[ident.TopicPartition]int64
	sizes     map[string][]changelogSize // by subtopology and partition; set by Measurement.Sum
}

// changelogSize sums the end offsets and the record counts of all changelogs of a task.
type changelogSize struct {
	unknown bool
	end     int64
	records int64 // an upper bound, since compaction leaves gaps
}

// Topics returns the names of the changelogs.
func (c *Measurement) Topics() []string {
	return slices.Concat(slices.Collect(maps.Values(c.index.Changelogs))...)
}

// Sum computes each task's changelog size from start and end offsets, which are indexed by topic
// and partition. An unknown offset is negative or missing.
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

// lag returns an upper bound of the records that a member must still restore for task t, given the
// sum of its changelog offsets. c may be nil.
func (c *Measurement) lag(t assign.Task, offset int64) (lag int64, known bool) {
	if c == nil || t.Partition < 0 || int(t.Partition) >= len(c.sizes[t.Set]) {
		return 0, false
	}
	size := c.sizes[t.Set][t.Partition]
	// If the changelogs were empty when measured, but the member reports an offset above 0, the
	// measurement is stale.
	if size.unknown || size.end == 0 && offset > 0 {
		return 0, false
	}
	return min(size.records, size.end-offset), true
}

// measurementTimeoutMs is how long a streams group waits for the sizes of its changelogs before it
// requests them again.
const measurementTimeoutMs = 15_000

// measurementIntervalMs returns the minimum time between two lookups of a group's changelog sizes:
// one second, rising to five seconds for the largest groups.
func measurementIntervalMs(plan *topology.Plan) int64 { return max(1000, int64(plan.TaskCount)/20) }

// measureIfNeeded returns a request to look up the sizes of a streams group's changelogs, or nil.
// The sizes are needed if mb has a warm-up task whose lag it does not know. The request covers all
// tasks of the group, so that tasks with little state can be reassigned without a warm-up.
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
		if s := m.offsets[g.id].get(topic, t.Partition); s != nil && s.latest != nil && !m.isOutdated(topic, s.latest) {
			committed = max(s.latest.at, 0)
		}
		c.committed[ident.TopicPartition{Topic: topic, Partition: t.Partition}] = committed
	}
}

// measured stores the changelog sizes that the broker has looked up for a streams group. It ignores
// them if the group's topics and tasks have been recomputed since the lookup began, because the
// sizes may then be for the wrong topics or group.
func (m *Machine) measured(g *epochGroup, c *Measurement) {
	if c.plan != m.planOf(g) {
		return
	}
	g.soft.measurement = c
	g.soft.measureMs = m.now + measurementIntervalMs(c.plan)
}

// recentMeasurement returns the last measured changelog sizes, or nil if they are stale. They are
// stale after the measurement interval plus two heartbeat intervals. By then, a group that still
// needs the sizes would have measured them again.
func (m *Machine) recentMeasurement(g *epochGroup) *Measurement {
	c := g.soft.measurement
	if c != nil && m.now-c.startedMs > measurementIntervalMs(c.plan)+2*int64(m.limits(g).HeartbeatIntervalMs) {
		g.soft.measurement = nil
	}
	return g.soft.measurement
}
