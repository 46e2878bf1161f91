package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
)

// The committed offsets of a deleted topic must be removed, so that a later topic of the same name
// does not inherit them. With many groups the cleanup takes several steps, and a new topic may get
// the name before it ends. So the coordinator remembers how far its log had advanced when it
// learned of the deletion. Offsets that were committed up to that point belong to the old topic:
// they are hidden from clients, and get a tombstone. Later offsets stay.
//
// The cleanup misses an offset if the coordinator was loading, or lost its leadership halfway.
// isOutdated recognizes a missed offset by its topic id.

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

// deleteOffsetsOfDeletedTopics makes one pass over the groups that may have offsets of
// m.deletedTopics. Topics that are deleted during the pass are handled together in the next pass.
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
			m.deleteOffsetOfDeletedTopic(p)
		}
		return len(m.offsets[id]) + len(m.inTransactions[id])
	}
	m.forGroups(m.groupsOfTopics(maps.Keys(round)), visit, func() {
		for topic, position := range round {
			if m.deletedTopics[topic] == position {
				delete(m.deletedTopics, topic)
			}
		}
		m.deleteOffsetsOfDeletedTopics()
	})
}

// deleteOffsetOfDeletedTopic writes a tombstone, unless one of the partition's offsets is still
// needed. A tombstone deletes them all, also those in open transactions.
func (m *Machine) deleteOffsetOfDeletedTopic(p place) {
	isNeeded := false
	m.eachOffsetAt(p, func(_ place, o *offset) {
		isNeeded = isNeeded || !m.isOfDeletedTopic(p.topic, o)
	})
	if !isNeeded {
		m.out.Append(offsetTombstone(p.group, p.topic, p.partition))
	}
}

// isOfDeletedTopic reports whether an offset belongs to a deleted topic, and is about to get a
// tombstone. It returns false if the offset's topic id still exists or is in the trash, because
// sweepTrash handles those offsets.
func (m *Machine) isOfDeletedTopic(topic string, o *offset) bool {
	deletedAt, isDeleted := m.deletedTopics[topic]
	return isDeleted && o.position <= deletedAt && m.cluster.keptTopic(o.topicID) == nil
}

// isOutdated reports whether a committed offset must be hidden from clients, because it belongs to
// an earlier topic of the same name. A consumer that used the offset would skip the first records
// of the new topic.
//
// If the offset has an unknown topic id, isOutdated assumes that the topic was deleted, and not
// that this broker has yet to learn of it. The coordinator that accepted the commit knew the topic,
// and a later coordinator has metadata that is at least as new.
//
// The assumption can be wrong if Apache Kafka wrote the offset, or if the metadata was restored
// from a backup. So the offset is only hidden and not deleted. It stays until it is overwritten or
// expires.
func (m *Machine) isOutdated(topic string, o *offset) bool {
	return m.isOfDeletedTopic(topic, o) || m.hasLeftName(topic, o.topicID)
}

// hasLeftName reports whether the topic with the given id no longer has the given name, because it
// was deleted, and perhaps restored under another name. It returns false if the id is zero.
func (m *Machine) hasLeftName(name string, id metadata.UUID) bool {
	if id.IsZero() || m.cluster == nil {
		return false
	}
	current := m.cluster.Topics.Topic(name)
	return current == nil || current.ID != id
}

// namesDeletedTopic reports whether a TxnOffsetCommit must be refused for one of its topics:
//   - The topic was deleted after the broker checked the request.
//   - The offsets under the topic's name are still being deleted or moved. That writes tombstones,
//     which would also erase a new offset in an open transaction.
func (m *Machine) namesDeletedTopic(req *kmsg.TxnOffsetCommitRequest) bool {
	moving := m.movingTopics(req.Group)
	return slices.ContainsFunc(req.Topics, func(t kmsg.TxnOffsetCommitRequestTopic) bool {
		_, deleted := m.deletedTopics[t.Topic]
		return deleted || moving[t.Topic] || m.hasLeftName(t.Topic, t.TopicID)
	})
}
