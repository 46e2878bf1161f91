package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/topology"
	"gregor/internal/metadata"
	"gregor/internal/protocol/lag"
)

// withTimes extends the list of all offsets of a group for [lag.Committed]. It adds the assigned
// partitions that have no commit and the times of each partition, and marks the topics that the
// group no longer reads.
func (m *offsetFetch) withTimes(group string, topics []kmsg.OffsetFetchResponseGroupTopic) []kmsg.OffsetFetchResponseGroupTopic {
	assigned := m.assignedTopics(group)
	withoutCommit := map[string]bool{}
	for name := range assigned {
		if m.cluster != nil && m.cluster.Topics.Topic(name) != nil { // A classic group's leader may make up any names.
			withoutCommit[name] = true
		}
	}
	for _, t := range topics {
		delete(withoutCommit, t.Topic)
	}
	for _, name := range slices.Sorted(maps.Keys(withoutCommit)) {
		topics = append(topics, kmsg.OffsetFetchResponseGroupTopic{Topic: name})
	}
	for i := range topics {
		t := &topics[i]
		assignedMs := m.assignedTimes(t.Topic, assigned[t.Topic])
		var times []lag.Times
		for _, p := range t.Partitions {
			advancedMs := m.offsets[group].get(t.Topic, p.Partition).advancedMs
			times = append(times, lag.Times{AdvancedMs: advancedMs, AssignedMs: assignedMs[p.Partition], NowMs: m.wallMs})
			delete(assignedMs, p.Partition)
		}
		for _, p := range slices.Sorted(maps.Keys(assignedMs)) {
			t.Partitions = append(t.Partitions, m.fetchPartition(place{group, t.Topic, p}, nil, metadata.UUID{}))
			times = append(times, lag.Times{AssignedMs: assignedMs[p], NowMs: m.wallMs})
		}
		lag.Put(&t.UnknownTags, times)
		if m.hasUnsubscribed(group, t.Topic) {
			lag.SetUnsubscribed(&t.UnknownTags)
		}
	}
	return slices.DeleteFunc(topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool { return len(t.Partitions) == 0 })
}

// hasUnsubscribed reports whether a group has members, and certainly no longer reads a topic.
// Nobody knows what a group without members will read.
//
// A client may also commit for a topic to which no member subscribes. So the topic counts as read
// if it has a commit after the group's last record. A member's last commit before it gives a
// partition up comes earlier than that, because the record of the new assignment follows it.
func (m *Machine) hasUnsubscribed(id, topic string) bool {
	var changed int64
	switch e, g := m.epochGroups[id], m.groups[id]; {
	case e != nil && len(e.members) > 0 && e.reads[topic] == 0:
		changed = e.position
	case e == nil && g != nil && g.hasUnsubscribed(topic):
		changed = g.stored.position
	default:
		return false
	}
	for _, s := range m.offsets[id][topic] {
		if s.latest != nil && s.latest.position > changed {
			return false
		}
	}
	return true
}

// hasUnsubscribed judges a classic group by its last complete generation, so that the answer holds
// during a rebalance.
func (g *group) hasUnsubscribed(topic string) bool {
	return g.stored != nil && len(g.stored.members) > 0 && g.live.usesConsumerProtocol() &&
		!g.live.subscribes(topic) && len(g.stored.assigned[topic].partitions) == 0
}

// assignedTimes returns the time of each assigned partition that exists.
func (m *Machine) assignedTimes(name string, assigned assignedTopic) map[int32]int64 {
	if len(assigned.partitions) == 0 || m.cluster == nil {
		return nil
	}
	topic := m.cluster.Topics.Topic(name)
	times := map[int32]int64{}
	for _, p := range assigned.partitions {
		if ms := assigned.since.of(p); ms > 0 && topic != nil && p >= 0 && int(p) < len(topic.Partitions) {
			times[p] = ms
		}
	}
	return times
}

// assignedTopics returns what the members of a group read. The caller must not change the result.
func (m *Machine) assignedTopics(id string) map[string]assignedTopic {
	g := m.epochGroups[id]
	if classic := m.groups[id]; g == nil && classic != nil && classic.stored != nil {
		return classic.stored.assigned
	}
	if g == nil || len(g.members) == 0 || m.cluster == nil {
		return nil
	}
	topics := map[string]assignedTopic{}
	add := func(topic *metadata.Topic, set *targetedSet) {
		if topic == nil || set == nil {
			return
		}
		// After a compaction, a member's target may follow the last record that has a time.
		t := assignedTopic{since: set.since.with(set.highest, g.targetMs)}
		for p := range topic.Partitions {
			t.partitions = append(t.partitions, int32(p))
		}
		topics[topic.Name] = t
	}
	switch {
	case g.kind == Consumer:
		for name, set := range g.targeted {
			add(m.cluster.Topics.TopicByID(topicID(name)), set)
		}
	case g.topology != nil:
		for _, sub := range g.topology.Subtopologies {
			for _, name := range topology.Inputs(&sub) {
				add(m.cluster.Topics.Topic(name), g.targeted[sub.ID])
			}
		}
	}
	return topics
}
