package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
)

// A topic in the trash keeps its offsets. They cannot stay under its name, which a new topic may take. So they are parked under a name
// that is made of the topic's id, in ordinary records that Apache Kafka and older releases load and let expire.
//
// Where an offset belongs follows from its topic id and the metadata alone. So a coordinator that has missed the deletion, the restore or
// both needs no history: it sweeps all groups after its election, and after each change of the trash. A move writes the new record before
// the tombstone of the old one, and never onto the offset of another kept topic. So a failover after any record loses nothing.

// resweepMs is the pause before another look at the groups that had misplaced offsets.
const resweepMs = 20

// trashSweep is the soft state of these moves.
type trashSweep struct {
	version int64           // the TrashVersion for which all groups were visited; -1 after an election
	pending map[string]bool // the groups that may have misplaced offsets even so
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

// homeOf returns the name under which an offset belongs that is now stored under topic. It is "" for a parked offset whose topic has
// left the trash for good.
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
	case topic == parked && m.cluster.WasDeleted(o.topicID): // else it expires: a snapshot of an older release only lacks the trash
		return ""
	}
	return topic // see isOutdated
}

// misplaced returns the places of a group that have an offset which belongs elsewhere, each with that name. A move counts until it is
// committed, because OffsetFetch sees it only then.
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

// sweepTrash moves the offsets of all groups if the trash has changed, and otherwise those of the pending groups.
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

// sweepSoon starts a sweep in a decision of its own, which sees the records of the present one.
func (m *Machine) sweepSoon() {
	if m.cluster != nil && m.cluster.Trashed != nil {
		m.timers.schedule(&m.trashSweep.next, m.now, m.sweepTrash)
	}
}

// noteMisplaced is for a group that gets an offset after the sweep may have passed it.
func (m *Machine) noteMisplaced(group string) {
	addTo(&m.trashSweep.pending, group)
	m.sweepSoon()
}

// moveOffsets takes each misplaced offset of a group one step further. An offset goes from one topic name to another by way of its parked
// name, so two topics that have swapped their names do not wait for each other.
func (m *Machine) moveOffsets(group string) (work int) {
	delete(m.trashSweep.pending, group)
	misplaced := m.misplaced(group)
	for _, p := range slices.SortedFunc(maps.Keys(misplaced), place.compare) {
		addTo(&m.trashSweep.pending, group)
		o := m.offsets[group].get(p.topic, p.partition).seen(true)
		home := place{group, m.homeOf(p.topic, o), p.partition}
		// A tombstone would take the offset out of an open transaction, whose output may still be committed.
		if home == p || len(m.inTransactions[group][p]) > 0 {
			continue
		}
		_, isTaken := misplaced[home]
		switch parked := parkedName(o.topicID); {
		case p.topic != parked:
			m.copyOffset(p, *o, parked, o.topicID)
		case isTaken:
			continue
		case home.topic != "" && !m.hasOffsetOf(home, o.topicID):
			m.copyOffset(p, *o, home.topic, o.topicID)
		}
		m.out.Divisible = true
		m.out.Append(offsetTombstone(group, p.topic, p.partition))
	}
	return m.offsets[group].count()
}

// hasOffsetOf reports whether a place has an offset of a topic. That is not older than a parked one: a failover has cut a move in two, or
// a coordinator without a trash has taken a commit.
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

// movingTopics returns the names that offsets of a group are about to leave or to reach. A request for such a topic is told to try
// again: a commit could overwrite the only offset of a kept topic, and a consumer that got no offset would skip or repeat records.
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
