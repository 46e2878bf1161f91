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

// resweepMs is the pause before another look at the groups that had misplaced offsets.
const resweepMs = 20

// trashSweep is the soft state of the sweep that parks and restores offsets.
type trashSweep struct {
	version int64           // the TrashVersion for which all groups were visited; -1 after an election
	pending map[string]bool // groups that must be visited again, because they may have misplaced offsets
	running bool
	next    timer
}

func parkedName(id metadata.UUID) string { return "__trash-" + id.String() }

// keptTopic returns a topic that exists or is in the trash, or nil.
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
// stored now. The result is "" for a parked offset whose topic was permanently deleted.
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
	// Drop a parked offset only if the deletion is recorded. A metadata snapshot of an older
	// release omits the trash, so a topic that is merely missing may still come back. Its offset is
	// left to expire.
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

// sweepSoon schedules a sweep as a separate decision, so that the sweep sees the records of the
// current decision.
func (m *Machine) sweepSoon() {
	if m.cluster != nil && m.cluster.Trashed != nil {
		m.timers.schedule(&m.trashSweep.next, m.now, m.sweepTrash)
	}
}

// noteMisplaced schedules another sweep of a group that has just received a misplaced offset. The
// last sweep may already have visited the group.
func (m *Machine) noteMisplaced(group string) {
	addTo(&m.trashSweep.pending, group)
	m.sweepSoon()
}

// moveOffsets moves each misplaced offset of a group one step towards its home. An offset always
// travels by way of its parked name, so two topics that have swapped their names cannot deadlock.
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
			// The destination still holds the offset of another topic, which must be parked first.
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

// hasOffsetOf reports whether p already has an offset for the topic with the given id. Such an
// offset is at least as new as the parked offset: either a failover interrupted the move, or a
// coordinator that does not know the trash accepted a commit.
func (m *Machine) hasOffsetOf(p place, id metadata.UUID) bool {
	o := m.offsets[p.group].get(p.topic, p.partition).seen(true)
	return o != nil && o.topicID == id
}

// copyOffset stores an offset under another name. Its retention begins anew, because nobody can commit to a topic in the trash.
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

// fetchMustWait reports whether an OffsetFetch asks for offsets that are moving.
func (m *Machine) fetchMustWait(req *kmsg.OffsetFetchRequestGroup) bool {
	moving := m.movingTopics(req.Group)
	isMoving := func(t kmsg.OffsetFetchRequestGroupTopic) bool { return moving[t.Topic] }
	return moving != nil && (req.Topics == nil || slices.ContainsFunc(req.Topics, isMoving))
}

// isKeptByTrash reports whether an offset must not expire, because its topic is in the trash or has just come back.
func (m *Machine) isKeptByTrash(topic string, o *offset) bool {
	kept := m.cluster.keptTopic(o.topicID)
	return kept != nil && (kept.Name != topic || m.cluster.trashedTopic(o.topicID) != nil)
}
