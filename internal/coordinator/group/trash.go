package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// A topic in the trash keeps its committed offsets. They cannot stay under the topic's name, which
// a new topic may take. So they are parked: moved to a name that is derived from the topic id.
// Parked offsets are ordinary records, so Apache Kafka can load and expire them.
//
// The topic name under which an offset should be stored is called its home. The home depends only
// on the offset itself and the current metadata. So a coordinator can find it without having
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
// stored now. The result is "" if o should be dropped, because its topic was permanently deleted.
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
	// Drop a parked offset only if the metadata records the topic's permanent deletion. A topic
	// that is merely missing may still come back, because the metadata snapshots of Apache Kafka
	// omit the trash. The offset of such a topic is left to expire.
	//
	// Also drop an offset whose id is only inferred, or a later topic of that name could inherit
	// it.
	case (topic == parked || o.idIsInferred) && m.cluster.WasDeleted(o.topicID):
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
	m.eachOffsetOf(group, func(p place, o *offset) {
		if home := m.homeOf(p.topic, o); home != p.topic {
			found[p] = home
		}
	})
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

// moveOffsets moves a group's committed offsets to the right topic name, after topics have entered
// or left the trash.
//
// An offset always goes to the name "__trash-<topic id>" first. If its topic exists, a later call
// moves it on to the topic's name. This way, two topics that have swapped names cannot block each
// other.
func (m *Machine) moveOffsets(group string) (work int) {
	delete(m.trashSweep.pending, group)
	misplaced := m.misplaced(group)
	newest := m.newestOffsets(misplaced)
	for _, p := range slices.SortedFunc(maps.Keys(misplaced), place.compare) {
		addTo(&m.trashSweep.pending, p.group)
		m.moveOffset(p, misplaced, newest)
	}
	return m.offsets[group].count()
}

// moveOffset moves the offset at p one step towards its home, unless it must wait.
//
// A partition can have offsets under several names: a failover may interrupt a move, and a
// coordinator without support for the trash accepts commits in the middle of one. Only the newest
// of these offsets is ever copied. So the last record in the log always has the offset that
// the group committed last.
func (m *Machine) moveOffset(p place, misplaced map[place]string, newest map[ident.PartitionKey]newestOffset) {
	o := m.offsets[p.group].get(p.topic, p.partition).seen(true)
	// Only a transaction has an offset here, and its topic is gone, so its result does not matter.
	if o == nil && m.inOpenTxn(p) && misplaced[p] == "" && !m.mayBeReplaced(p, &offset{}) {
		m.out.Append(offsetTombstone(p.group, p.topic, p.partition))
		return
	}
	to := place{p.group, m.homeOf(p.topic, o), p.partition}
	// Do not move an offset while an open transaction may still replace it. The move writes
	// a tombstone, which would delete the transaction's offset too.
	if to == p || m.mayBeReplaced(p, o) {
		return
	}
	if parked := parkedName(o.topicID); p.topic != parked && to.topic != "" {
		to.topic = parked
	}
	_, isTaken := misplaced[to]
	switch last := newest[ident.PartitionKey{TopicID: o.topicID, Partition: p.partition}]; {
	case to.topic == "":
		// The topic is gone for good, so the offset needs no copy.
	case last.isUndecided:
		// Wait, because this offset is still needed if the newer one does not take effect.
		return
	case last.offset != o:
		// A newer offset exists, so this one needs no copy.
	case isTaken:
		// The new name still holds another offset, which must be moved away or deleted first.
		return
	default:
		// The copy's retention period starts anew, because consumers cannot refresh an offset while
		// its topic is in the trash.
		moved := *o
		moved.committedMs = m.wallMs
		moved.expiresMs = -1
		// With its new time, a commit from before a reverse would count as a use of the group.
		copied := m.copyOf(o.topicID)
		moved.isMirrored = o.isMirrored || copied != nil && o.committedMs < copied.SinceMs
		m.out.Append(m.config().offsetRecord(to.group, to.topic, to.partition, &moved))
	}
	// Delete the offset under its old name only after writing it under the new name. If a failover
	// loses the tombstone, the offset exists twice, and the next coordinator finishes the move. The
	// opposite order could lose the offset.
	m.out.Divisible = true
	m.out.Append(offsetTombstone(p.group, p.topic, p.partition))
}

// newestOffset is the offset that a group has stored last for a partition, under any topic name.
type newestOffset struct {
	*offset
	// isUndecided is set if the offset is in an open transaction, or has a tombstone that is not
	// replicated yet.
	isUndecided bool
}

// newestOffsets returns the newest offset for the topic id and partition of each misplaced offset.
//
// An offset whose topic id is unknown does not count. It may be left from another topic of the same
// name, and would make the group skip records.
func (m *Machine) newestOffsets(misplaced map[place]string) map[ident.PartitionKey]newestOffset {
	newest := map[ident.PartitionKey]newestOffset{}
	compare := func(p place, o *offset) {
		key := ident.PartitionKey{TopicID: o.topicID, Partition: p.partition}
		if other, found := newest[key]; !found || other.position < o.position {
			latest := m.offsets[p.group].get(p.topic, p.partition).seen(true)
			newest[key] = newestOffset{offset: o, isUndecided: o != latest}
		}
	}
	for p := range misplaced {
		m.eachOffsetAt(p, func(_ place, o *offset) {
			compare(p, o)
			m.eachOffsetAt(place{p.group, parkedName(o.topicID), p.partition}, compare)
			m.eachOffsetAt(place{p.group, m.homeOf(p.topic, o), p.partition}, compare)
		})
	}
	return newest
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
	// Check every offset, because those in open transactions may belong to other topics than the
	// committed one.
	m.eachOffsetOf(group, func(p place, o *offset) {
		home := m.homeOf(p.topic, o)
		// Nobody needs to wait for an offset that is dropped, because isOutdated hides it already.
		if home == p.topic || home == "" {
			return
		}
		for _, name := range []string{p.topic, home} {
			if m.cluster.Topics.Topic(name) != nil {
				addTo(&names, name)
			}
		}
	})
	return names
}

// holdsUpMove reports whether the sender's own open transaction keeps the offsets of a requested
// topic from moving. A retry of the request could then never succeed.
func (m *Machine) holdsUpMove(req *kmsg.TxnOffsetCommitRequest) bool {
	var heldUp map[string]bool
	for p, o := range m.transactions[req.ProducerID] {
		if p.group == req.Group && m.isKeptByTrash(p.topic, o) {
			addTo(&heldUp, p.topic)
			addTo(&heldUp, m.homeOf(p.topic, o))
		}
	}
	return slices.ContainsFunc(req.Topics, func(t kmsg.TxnOffsetCommitRequestTopic) bool { return heldUp[t.Topic] })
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
