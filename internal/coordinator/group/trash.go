package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
)

// A topic in the trash keeps its committed offsets. They cannot stay under the topic's name, which
// a new topic may take. So they are parked: moved to a name that is derived from the topic id.
// Parked offsets are ordinary records, so Apache Kafka and older releases can load and expire them.
//
// The topic name under which an offset should be stored is called its home. The home depends only
// on the offset's topic id and the current metadata. So a coordinator can find it without having
// seen the topic's deletion or restore. The coordinator checks the offsets of all groups after its
// election, and after each change of the trash.

// resweepMs is the delay before sweepTrash runs again, if it may have more offsets to move.
const resweepMs = 20

// trashSweep tracks the progress of moving committed offsets when a topic enters or leaves the
// trash. While a topic is in the trash, its offsets are stored under the name "__trash-<topic id>".
// The progress is kept only in memory.
type trashSweep struct {
	// version is the value of Cluster.TrashVersion when the offsets of all groups were last
	// checked. It is -1 in a newly elected coordinator.
	version int64
	// pending holds the groups that may still have offsets to move.
	pending map[string]bool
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
	// The offset belongs to a topic that was in the trash. Drop it only if the metadata records the
	// topic's permanent deletion. A topic that is merely missing may still come back, because the
	// metadata snapshots of older releases omit the trash. The offset of such a topic is left to
	// expire.
	case topic == parked && m.cluster.WasDeleted(o.topicID):
		return ""
	}
	// The metadata has no topic with this id. The offset can stay under its current name, because
	// isOutdated hides it from clients.
	return topic
}

// misplaced returns the committed offsets of a group that must move to another topic name, because
// their topic has entered or left the trash. It maps each to its new name. An offset is included
// until the records that move it are committed, because OffsetFetch sees the move only then.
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

// sweepTrash moves committed offsets to another topic name after their topic has entered or left
// the trash. If the trash has changed since the last call, it checks all groups. Otherwise it
// checks only the groups that may have unfinished moves.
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

// noteMisplaced makes sweepTrash check a group again. It is called when the group stores an offset
// for a topic that has just entered or left the trash. That offset may have to move to another
// topic name, and the last sweep may have missed it.
func (m *Machine) noteMisplaced(group string) {
	addTo(&m.trashSweep.pending, group)
	m.sweepSoon()
}

// moveOffsets moves a group's committed offsets to the right topic name, after topics have entered
// or left the trash.
//
// An offset always goes to the name "__trash-<topic id>" first. If its topic exists, a later call
// moves it on to the topic's name. This way, two topics that have swapped names cannot block each
// other.
func (m *Machine) moveOffsets(group string) (work int) {
	delete(m.trashSweep.pending, group)
	misplaced := m.misplaced(group)
	for _, p := range slices.SortedFunc(maps.Keys(misplaced), place.compare) {
		addTo(&m.trashSweep.pending, group)
		o := m.offsets[group].get(p.topic, p.partition).seen(true)
		home := place{group, m.homeOf(p.topic, o), p.partition}
		// Do not move an offset while an open transaction has a pending commit for it. The move
		// writes a tombstone, which would delete the pending offset too, although the transaction
		// may still commit.
		if home == p || len(m.inTransactions[group][p]) > 0 {
			continue
		}
		_, isTaken := misplaced[home]
		switch parked := parkedName(o.topicID); {
		case p.topic != parked:
			m.copyOffset(p, *o, parked, o.topicID)
		case isTaken:
			// The offset cannot move to its topic's name yet. That name still holds an offset of an
			// earlier topic, which must be moved away first.
			continue
		case len(m.inTransactions[group][home]) > 0:
			// Wait for the open transaction that has an offset under the topic's name. The later
			// record wins, so a copy written now would override that offset even after a commit.
			continue
		case home.topic != "" && !m.hasOffsetOf(home, o.topicID):
			m.copyOffset(p, *o, home.topic, o.topicID)
		}
		// Delete the offset under its old name only after writing it under the new name. If a
		// failover loses the tombstone, the offset exists twice, and the next coordinator finishes
		// the move. The opposite order could lose the offset.
		m.out.Divisible = true
		m.out.Append(offsetTombstone(group, p.topic, p.partition))
	}
	return m.offsets[group].count()
}

// hasOffsetOf reports whether the group, topic name and partition in p have a committed offset with
// the given topic id.
//
// If so, restoring the topic from the trash must not overwrite that offset with the one saved at
// the deletion. The existing offset is at least as new, because it is one of these:
//   - the same offset, left by a move that a failover interrupted
//   - a new commit, accepted by a coordinator without support for the trash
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

// movingTopics returns the topic names for which a group's offsets are about to move, because a
// topic has entered or left the trash. Requests for these topics get a retriable error. Otherwise:
//   - A commit for a new topic could overwrite the offset of a trashed topic with the same name.
//   - A consumer of a restored topic could find no offset, and skip or repeat records.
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

// hasLeftName reports whether the topic of a commit has entered the trash, or has been restored
// under another name, since the broker checked the request. Such a commit must be refused. The
// group's previous offset has moved already, and could override the new one in the restored topic.
func (m *Machine) hasLeftName(name string, id metadata.UUID) bool {
	return m.isKeptByTrash(name, &offset{topicID: id})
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
