package group

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/coordinator"
	"gregor/internal/metadata"
)

// The topic id of a committed offset tells whether the offset belongs to the topic that has the
// name now, or to a deleted one. This coordinator stores the id with every offset. But the log may
// have offsets without one, from older versions of Apache Kafka or gregor. They get an id in two
// steps:
//  1. inferTopicIDs fills it in, in memory, before the coordinator handles its first request.
//  2. storeTopicIDs writes the offset again, so that the next coordinator need not infer the id.
//     That is impossible while an open transaction has a newer offset. Until the transaction ends,
//     a separate record holds the id. It is called a note.

// These are the delays before storeTopicIDs tries again.
const (
	storeIDsRetryMs        = 1000   // an offset had to wait for a transaction or a move
	storeIDsAfterFailureMs = 60_000 // the log has refused an append
)

// missingIDs tracks the committed offsets whose records have no topic id.
type missingIDs struct {
	// topics holds the names under which there may be offsets whose id is not inferred yet.
	topics map[string]bool
	// topicsVersion is the value of Cluster.TopicsVersion when these names were last looked up.
	topicsVersion int64
	// groups holds the groups that may have offsets whose inferred id is not stored yet.
	groups map[string]bool
	// delayMs is the time between inferring an id and storing it. It is 0 unless an append has
	// failed.
	delayMs int64
	store   timer
}

// AppendHasFailed implements [coordinator.FailureListener].
func (m *Machine) AppendHasFailed() { m.missingIDs.delayMs = storeIDsAfterFailureMs }

// readTopicID handles the topic id in the headers of an offset's record, or in those of a note. It
// leaves an offset without any id to inferTopicIDs.
func (m *Machine) readTopicID(e *entry, r coordinator.Record) {
	switch id := topicIDIn(r.Headers); {
	case id.IsZero():
		if e.offset != nil && e.offset.topicID == metadata.ZeroUUID {
			e.offset.batchEpoch = r.LeaderEpoch
			addTo(&m.missingIDs.topics, e.topic)
		}
	case e.offset != nil:
		e.offset.topicID = id
	default:
		// A tombstone with a topic id is a note.
		topic, _, _ := strings.Cut(e.topic, "@")
		m.eachOffsetAt(place{e.group, topic, e.partition}, func(p place, o *offset) {
			if (o.topicID == metadata.ZeroUUID || o.idIsInferred) && noteName(topic, o) == e.topic {
				o.topicID = id
				o.idIsInferred, o.idIsNoted = true, true
				addTo(&m.missingIDs.groups, p.group)
			}
		})
	}
}

// idNote returns a record that stores the topic id of o without replacing any offset. It is a
// tombstone for a name that no topic can have. So Apache Kafka ignores it, and compaction removes
// it after delete.retention.ms, which by default is much longer than a transaction may last.
func idNote(p place, o *offset) coordinator.Record {
	r := offsetTombstone(p.group, noteName(p.topic, o), p.partition)
	r.Headers = topicIDHeaders(o.topicID)
	return r
}

// noteName returns TOPIC@COMMIT_MS. The time tells the committed offset of a partition from those
// in open transactions.
func noteName(topic string, o *offset) string { return fmt.Sprintf("%s@%d", topic, o.committedMs) }

// inferTopicIDs gives a topic id to the offsets that were loaded without one.
//
// If the metadata knows no current or former owner of a name, its offsets wait for the next topic
// of that name, as in Kafka. They are not deleted, because their topic may only be missing from an
// old copy of the metadata.
func (m *Machine) inferTopicIDs() {
	missing := &m.missingIDs
	if m.cluster == nil || m.cluster.Trashed == nil || missing.topicsVersion == m.cluster.TopicsVersion {
		return
	}
	changed, known := m.cluster.Changes.Since(missing.topicsVersion)
	if !known {
		changed = slices.Collect(maps.Keys(missing.topics))
	}
	missing.topicsVersion = m.cluster.TopicsVersion
	var names map[string]bool
	for _, name := range changed {
		if missing.topics[name] {
			addTo(&names, name)
			delete(missing.topics, name)
		}
	}
	if names == nil {
		return
	}
	infer := func(p place, o *offset) {
		if o.topicID != metadata.ZeroUUID || !names[p.topic] {
			return
		}
		o.topicID = m.cluster.TopicOfKafkaCommit(p.topic, m.offsetsPartition, o.batchEpoch)
		o.idIsInferred = o.topicID != metadata.ZeroUUID
		if o.idIsInferred {
			addTo(&missing.groups, p.group)
		} else {
			addTo(&missing.topics, p.topic)
		}
	}
	for _, group := range sortedSet(m.groupsOfTopics(maps.Keys(names))) {
		m.eachOffsetOf(group, infer)
	}
	m.storeTopicIDsIn(missing.delayMs)
}

func (m *Machine) storeTopicIDsIn(delayMs int64) {
	if len(m.missingIDs.groups) > 0 && !m.missingIDs.store.isSet() {
		m.timers.schedule(&m.missingIDs.store, m.now+delayMs, m.storeTopicIDs)
	}
}

// storeTopicIDs writes the offsets with an inferred topic id again. They keep their commit time,
// and so expire no later than before.
func (m *Machine) storeTopicIDs() {
	groups := slices.Collect(maps.Keys(m.missingIDs.groups))
	m.missingIDs.groups = nil
	m.forGroups(groups, m.storeTopicIDsOf, func() { m.storeTopicIDsIn(storeIDsRetryMs) })
}

func (m *Machine) storeTopicIDsOf(group string) (work int) {
	moving := m.movingTopics(group)
	var records []coordinator.Record
	m.eachOffsetOf(group, func(p place, o *offset) {
		s := m.offsets[group].get(p.topic, p.partition)
		isLatest := o == s.seen(true)
		isReplaced := o == s.seen(false) && !isLatest
		if !o.idIsInferred || isReplaced {
			return
		}
		// The last record in the log wins. So wait while the group has a newer offset, in an open
		// transaction or under another name.
		if isLatest && !m.mayBeReplaced(p, o) && !moving[p.topic] && !m.isOutdated(p.topic, o) {
			records = append(records, m.config().offsetRecord(group, p.topic, p.partition, o))
			return
		}
		addTo(&m.missingIDs.groups, group)
		if !o.idIsNoted {
			records = append(records, idNote(p, o))
		}
	})
	slices.SortFunc(records, func(a, b coordinator.Record) int { return bytes.Compare(a.Key, b.Key) })
	m.out.Divisible = true
	maxBytes := m.maxRecordBytes()
	for _, r := range records {
		// The limit may have been lowered since the commit.
		if r.Size() <= maxBytes {
			m.out.Append(r)
		}
	}
	return m.offsets[group].count()
}
