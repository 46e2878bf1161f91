package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
)

// A topic in the trash keeps its offsets. They cannot stay under the topic's name, which a new
// topic may take. So they are parked: moved to a name that is derived from the topic id. Parked
// offsets are ordinary records, which Apache Kafka and older releases load and let expire.
//
// The name under which an offset belongs, its home, follows from its topic id and the current
// metadata alone. So a coordinator that has missed the deletion, the restore or both needs no
// history. It sweeps all groups for misplaced offsets after its election, and after each change of
// the trash.

// resweepMs is the delay before sweepTrash revisits the groups whose offsets were stored under the
// wrong topic name.
const resweepMs = 20

// trashSweep tracks the progress of sweepTrash, which moves offsets to another topic name when
// their topic enters or leaves the trash. It is lost in a failover.
type trashSweep struct {
	version int64           // the TrashVersion for which all groups were visited; -1 after an election
	pending map[string]bool // groups that must be visited again, because they may have misplaced offsets
	running bool
	next    timer
}

func parkedName(id metadata.UUID) string { return "__trash-" + id.String() }

// keptTopic returns the topic with the given id if it exists or can be restored from the trash, and
// otherwise nil.
func (c *Cluster) keptTopic(id metadata.UUID) *metadata.Topic {
	if c == nil || id.IsZero() {
		return nil
	}
	if topic := c.Topics.TopicByID(id); topic != nil {
		return topic
	}
	return c.trashedTopic(id)
}

func (c *Cluster) trashedTopic(id metadata.UUID) *metadata.Topic {
	if c == nil || c.Trashed == nil {
		return nil
	}
	return c.Trashed(id)
}

// homeOf returns the topic name under which o should be stored. topic is the name under which it is
// stored now. The result is "" if o should be dropped, because its topic was permanently deleted
// from the trash.
func (m *Machine) homeOf(topic string, o *offset) string {
	if o == nil || o.topicID == metadata.ZeroUUID {
		return topic
	}
	if current := m.cluster.Topics.TopicByID(o.topicID); current != nil {
		return current.Name
	}
	parked := parkedName(o.topicID)
	switch {
	case m.cluster.trashedTopic(o.topicID) != nil:
		return parked
	// Drop the offset of a trashed topic only if the metadata records the topic's permanent
	// deletion. A metadata snapshot of an older release omits the trash, so a topic that is merely
	// missing may still come back. Its offset is left to expire.
	case topic == parked && m.cluster.WasDeleted(o.topicID):
		return ""
	}
	return topic // the topic id is unknown; isOutdated hides the offset
}

// misplaced returns the offsets of a group that are stored under the wrong topic name, each mapped
// to the right name. An offset counts as misplaced until its move is committed, because OffsetFetch
// sees the move only then.
func (m *Machine) misplaced(group string) map[place]string {
	found := map[place]string{}
	check := func(p place, o *offset) {
		if home := m.homeOf(p.topic, o); home != p.topic {
			found[p] = home
		}
	}
	for topic, partitions := range m.offsets[group] {
		for partition, s := range partitions {
			check(place{group, topic, partition}, s.visible)
			if s.latest != s.visible {
				check(place{group, topic, partition}, s.latest)
			}
		}
	}
	for p, producers := range m.inTransactions[group] {
		for producer := range producers {
			check(p, m.transactions[producer][p])
		}
	}
	return found
}

// sweepTrash moves misplaced offsets to the right topic names. It visits all groups if the trash
// has changed, and otherwise only the pending groups.
func (m *Machine) sweepTrash() {
	s := &m.trashSweep
	if s.running || m.cluster == nil || m.cluster.Trashed == nil {
		return
	}
	s.running = true
	version := m.cluster.TrashVersion
	finish := func() {
		s.running = false
		s.version = version
		if len(s.pending) > 0 || version != m.cluster.TrashVersion {
			m.timers.schedule(&s.next, m.now+resweepMs, m.sweepTrash)
		}
	}
	if version == s.version {
		m.forGroups(slices.Collect(maps.Keys(s.pending)), m.moveOffsets, finish)
		return
	}
	m.forEachGroup(m.moveOffsets, finish)
}

// sweepSoon schedules sweepTrash with a timer instead of calling it, so that it runs after the
// records of the current event are applied.
func (m *Machine) sweepSoon() {
	if m.cluster != nil && m.cluster.Trashed != nil {
		m.timers.schedule(&m.trashSweep.next, m.now, m.sweepTrash)
	}
}

// noteMisplaced makes sweepTrash visit a group again, because the group may have just stored an
// offset under the wrong topic name. The last sweep may already have passed the group.
func (m *Machine) noteMisplaced(group string) {
	addTo(&m.trashSweep.pending, group)
	m.sweepSoon()
}

// moveOffsets moves each offset of a group that is stored under the wrong topic name one step
// towards the right name. An offset always moves by way of parkedName, which is unique to its topic
// id, so two topics that have swapped their names cannot block each other.
func (m *Machine) moveOffsets(group string) (work int) {
	delete(m.trashSweep.pending, group)
	misplaced := m.misplaced(group)
	for _, p := range slices.SortedFunc(maps.Keys(misplaced), place.compare) {
		addTo(&m.trashSweep.pending, group)
		o := m.offsets[group].get(p.topic, p.partition).seen(true)
		home := place{group, m.homeOf(p.topic, o), p.partition}
		// Wait for open transactions to end. The tombstone would delete a transaction's offset,
		// although the transaction may still commit its output.
		if home == p || len(m.inTransactions[group][p]) > 0 {
			continue
		}
		_, isTaken := misplaced[home]
		switch parked := parkedName(o.topicID); {
		case p.topic != parked:
			m.copyOffset(p, *o, parked, o.topicID)
		case isTaken:
			// The destination still holds the offset of another topic, which must be moved away
			// first.
			continue
		case home.topic != "" && !m.hasOffsetOf(home, o.topicID):
			m.copyOffset(p, *o, home.topic, o.topicID)
		}
		// The copy precedes the tombstone. If a failover keeps only the copy, the offset exists
		// twice, and the next sweep finishes the move. The opposite order could lose the offset.
		m.out.Divisible = true
		m.out.Append(offsetTombstone(group, p.topic, p.partition))
	}
	return m.offsets[group].count()
}

// hasOffsetOf reports whether p, the destination of a move, already has an offset for the topic
// with the given id. That offset is at least as new as the offset being moved: either a failover
// interrupted the move, or a coordinator without support for the trash accepted a commit.
func (m *Machine) hasOffsetOf(p place, id metadata.UUID) bool {
	o := m.offsets[p.group].get(p.topic, p.partition).seen(true)
	return o != nil && o.topicID == id
}

// copyOffset stores a copy of an offset under another topic name. The copy's retention period
// starts anew, because consumers cannot refresh an offset while its topic is in the trash.
func (m *Machine) copyOffset(from place, o offset, name string, id metadata.UUID) {
	o.topicID = id
	o.committedMs = m.wallMs
	o.expiresMs = -1
	m.out.Append(offsetRecord(from.group, name, from.partition, &o))
}

// movingTopics returns the topic names from or to which offsets of a group are about to move.
// Requests for these topics get a retriable error. Otherwise a commit could overwrite the only
// offset of a topic in the trash, and a consumer that found no offset would skip or repeat records.
func (m *Machine) movingTopics(group string) (names map[string]bool) {
	s := &m.trashSweep
	if m.cluster == nil || m.cluster.Trashed == nil || s.version == m.cluster.TrashVersion && !s.pending[group] {
		return nil
	}
	for p, home := range m.misplaced(group) {
		for _, name := range []string{p.topic, home} {
			if m.cluster.Topics.Topic(name) != nil {
				addTo(&names, name)
			}
		}
	}
	return names
}

// fetchMustWait reports whether an OffsetFetch must be retried, because it asks for offsets that
// are being moved after their topic entered or left the trash.
func (m *Machine) fetchMustWait(req *kmsg.OffsetFetchRequestGroup) bool {
	moving := m.movingTopics(req.Group)
	isMoving := func(t kmsg.OffsetFetchRequestGroupTopic) bool { return moving[t.Topic] }
	return moving != nil && (req.Topics == nil || slices.ContainsFunc(req.Topics, isMoving))
}

// isKeptByTrash reports whether an offset must not expire, because its topic is in the trash or has
// just been restored from it.
func (m *Machine) isKeptByTrash(topic string, o *offset) bool {
	kept := m.cluster.keptTopic(o.topicID)
	return kept != nil && (kept.Name != topic || m.cluster.trashedTopic(o.topicID) != nil)
}
