package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The offsets of a deleted topic are deleted, because a later topic with the same name is a different one. With many groups that
// takes several decisions, and meanwhile the name may be in use again. So the machine remembers the log position at which it heard
// of the deletion. Offsets up to that position belong to the old topic: they are not returned, and get a tombstone. Later ones stay.
//
// Some offsets miss that: the shard was loading, lost its leadership during the round, or got the commit after the deletion. They are
// recognized by the id of their topic, see isOutdated.

// topicsDeleted begins to delete the offsets of deleted topics.
func (m *Machine) topicsDeleted(topics []string) {
	running := len(m.deletedTopics) > 0
	for _, topic := range topics {
		m.deletedTopics[topic] = m.position
	}
	if !running {
		m.deleteOffsetsOfDeletedTopics()
	}
}

// deleteOffsetsOfDeletedTopics makes one round over the groups that may have such offsets. Topics that are deleted meanwhile
// share the next round.
func (m *Machine) deleteOffsetsOfDeletedTopics() {
	if len(m.deletedTopics) == 0 {
		return
	}
	round := maps.Clone(m.deletedTopics)
	inRound := func(topic string) bool {
		_, found := round[topic]
		return found
	}
	visit := func(id string) int {
		g := m.groups[id]
		if g == nil {
			return 0
		}
		m.out.Divisible = true
		for _, p := range m.places(g, inRound) {
			// With a newer offset, an older one in an open transaction needs no tombstone: it loses when that commits.
			latest := m.offsets[id].get(p.topic, p.partition).seen(true)
			if latest == nil || m.isOfDeletedTopic(p.topic, latest) {
				m.out.Append(offsetTombstone(p.group, p.topic, p.partition))
			}
		}
		return len(m.offsets[id]) + len(m.inTransactions[id])
	}
	ids := slices.Collect(maps.Keys(m.inTransactions))
	for topic := range round {
		ids = slices.AppendSeq(ids, maps.Keys(m.groupsByTopic[topic]))
	}
	m.forGroups(ids, visit, func() {
		for topic, position := range round {
			if m.deletedTopics[topic] == position {
				delete(m.deletedTopics, topic)
			}
		}
		m.deleteOffsetsOfDeletedTopics()
	})
}

// isOfDeletedTopic reports whether an offset only waits for its tombstone.
func (m *Machine) isOfDeletedTopic(topic string, o *offset) bool {
	position, deleted := m.deletedTopics[topic]
	return deleted && o.position <= position
}

// isOutdated reports whether an offset must not be returned, because it was committed for another topic than the one that has the name
// now. A consumer would skip the first records of the new topic.
//
// A topic that is only too new for m.cluster cannot have offsets. A commit is checked against an image that its broker has fully applied,
// so that image is older than the one that ended the broker's leadership, and m.cluster gets each image before the replicas do. That
// argument does not cover a log that Apache Kafka wrote, or metadata that was restored. So such an offset gets no tombstone: it is
// overwritten or expires.
func (m *Machine) isOutdated(topic string, o *offset) bool {
	if m.isOfDeletedTopic(topic, o) {
		return true
	}
	if o.topicID == [16]byte{} || m.cluster == nil {
		return false
	}
	current := m.cluster.Topics.Topic(topic)
	return current == nil || current.ID != o.topicID
}

// namesDeletedTopic reports whether a transaction's commit must wait until old offsets are deleted. A tombstone also removes the
// offsets in open transactions, so it could not delete the old offset and keep the new one.
func (m *Machine) namesDeletedTopic(req *kmsg.TxnOffsetCommitRequest) bool {
	return slices.ContainsFunc(req.Topics, func(t kmsg.TxnOffsetCommitRequestTopic) bool {
		_, deleted := m.deletedTopics[t.Topic]
		return deleted
	})
}
