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

// topicDeletion describes a deleted topic whose offsets are still being deleted.
type topicDeletion struct {
	// position is the value of Machine.position when the coordinator learned of the deletion.
	// Offsets that were committed later are not deleted.
	position int64
	trashed  metadata.UUID // the topic's id if it can be restored from the trash, and otherwise zero
}

// topicsDeleted begins to delete the offsets of deleted topics.
func (m *Machine) topicsDeleted(topics []string, trashed map[string]metadata.UUID) {
	running := len(m.deletedTopics) > 0
	for _, topic := range topics {
		d, isRepeated := m.deletedTopics[topic]
		// A second topic of the same name may be deleted while the committed offsets of the first
		// topic are still being cleaned up. Then leave the first topic's id in d.trashed, because
		// the remaining offsets belong to that topic.
		if !isRepeated {
			d.trashed = trashed[topic]
		}
		d.position = m.position
		m.deletedTopics[topic] = d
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
			m.parkIfWithoutID(p)
			m.deleteOffsetOfDeletedTopic(p)
		}
		return len(m.offsets[id]) + len(m.inTransactions[id])
	}
	ids := slices.Collect(maps.Keys(m.inTransactions))
	for topic := range round {
		ids = slices.AppendSeq(ids, maps.Keys(m.groupsByTopic[topic]))
	}
	m.forGroups(ids, visit, func() {
		for topic, d := range round {
			if m.deletedTopics[topic] == d {
				delete(m.deletedTopics, topic)
			}
		}
		m.deleteOffsetsOfDeletedTopics()
	})
}

// parkIfWithoutID handles the offsets of a topic in the trash that have no topic id, and that
// sweepTrash therefore cannot recognize. It fills in the id, and parks them in the same step,
// because a failover would lose that id.
func (m *Machine) parkIfWithoutID(p place) {
	trashed := m.deletedTopics[p.topic].trashed
	if m.cluster.keptTopic(trashed) == nil {
		return
	}
	misplaced := map[place]string{}
	m.eachOffsetAt(p, func(_ place, o *offset) {
		if m.isOfDeletedTopic(p.topic, o) {
			o.inferTopicID(trashed)
		}
		if o.idIsInferred {
			misplaced[p] = m.homeOf(p.topic, o)
		}
	})
	if len(misplaced) > 0 {
		m.moveEach(misplaced)
		m.sweepSoon()
	}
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
	d, isDeleted := m.deletedTopics[topic]
	return isDeleted && o.position <= d.position && m.cluster.keptTopic(o.topicID) == nil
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
