package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
)

// The offsets of a deleted topic are deleted, because a later topic with the same name is a different one. With many groups that
// takes several decisions, and meanwhile the name may be in use again. So the machine remembers the log position at which it heard
// of the deletion. Offsets up to that position belong to the old topic: they are not returned, and get a tombstone. Later ones stay.
//
// Some offsets miss that: the shard was loading, lost its leadership during the round, or got the commit after the deletion. They are
// recognized by the id of their topic, see isOutdated.

// topicDeletion is a deletion whose offsets are not all gone yet.
type topicDeletion struct {
	position int64         // at which the machine heard of it
	trashed  metadata.UUID // the topic's id if it went to the trash, and otherwise zero
}

// topicsDeleted begins to delete the offsets of deleted topics.
func (m *Machine) topicsDeleted(topics []string, trashed map[string]metadata.UUID) {
	running := len(m.deletedTopics) > 0
	for _, topic := range topics {
		d, isRepeated := m.deletedTopics[topic]
		if !isRepeated { // otherwise the offsets that are left belong to the first topic of that name
			d.trashed = trashed[topic]
		}
		d.position = m.position
		m.deletedTopics[topic] = d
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

func (m *Machine) deleteOffsetOfDeletedTopic(p place) {
	latest := m.offsets[p.group].get(p.topic, p.partition).seen(true)
	// With a newer offset, an older one in an open transaction needs no tombstone: it loses when that commits.
	if latest != nil && !m.isOfDeletedTopic(p.topic, latest) {
		return
	}
	for producer := range m.inTransactions[p.group][p] {
		if latest == nil && m.cluster.keptTopic(m.transactions[producer][p].topicID) != nil {
			return
		}
	}
	// Old clients and old versions of Apache Kafka leave offsets without a topic id. Only now is it known whose they are.
	id := m.deletedTopics[p.topic].trashed
	if latest != nil && latest.topicID == metadata.ZeroUUID && !id.IsZero() {
		m.copyOffset(p, *latest, parkedName(id), id)
		m.noteMisplaced(p.group) // if the topic is already back
	}
	m.out.Append(offsetTombstone(p.group, p.topic, p.partition))
}

// isOfDeletedTopic reports whether an offset only waits for its tombstone. The offsets of kept topics are left to sweepTrash.
func (m *Machine) isOfDeletedTopic(topic string, o *offset) bool {
	d, isDeleted := m.deletedTopics[topic]
	return isDeleted && o.position <= d.position && m.cluster.keptTopic(o.topicID) == nil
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

// namesDeletedTopic reports whether a transaction's commit must wait until old offsets are deleted or moved. A tombstone also
// removes the offsets in open transactions, so it could not delete the old offset and keep the new one.
func (m *Machine) namesDeletedTopic(req *kmsg.TxnOffsetCommitRequest) bool {
	moving := m.movingTopics(req.Group)
	return slices.ContainsFunc(req.Topics, func(t kmsg.TxnOffsetCommitRequestTopic) bool {
		_, deleted := m.deletedTopics[t.Topic]
		return deleted || moving[t.Topic]
	})
}
