package group

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"gregor/internal/coordinator"
	"gregor/internal/metadata"
)

// offset is a committed offset.
type offset struct {
	at           int64
	leaderEpoch  int32 // -1 if unknown
	batchEpoch   int32 // the leader epoch in __consumer_offsets of a record that lacks topicID
	idIsInferred bool  // the offset's record lacks topicID
	idIsNoted    bool  // a later record has the inferred id; see idNote
	isMirrored   bool  // a mirror has committed the offset
	metadata     string
	committedMs  int64
	expiresMs    int64    // -1: the retention time of the broker applies
	topicID      [16]byte // zero if unknown
	position     int64    // position of the offset's record; the higher position is the newer offset
}

// slot holds two versions of a group's offset for one partition:
//   - latest is the newest offset. Its record may not be replicated yet.
//   - visible is the newest offset whose record is below the high watermark.
//
// OffsetFetch returns the visible offset, so no client starts at an offset that a failover could
// revert.
type slot struct {
	latest, visible *offset
	changes         int // number of records that are applied but not yet committed
	// advancedMs is the time of the commit that last changed the offset. Many consumers repeat
	// their commit while they make no progress.
	advancedMs int64
}

// offsets are the offsets of a group, by topic and partition.
type offsets map[string]map[int32]*slot

func (o offsets) get(topic string, partition int32) *slot { return o[topic][partition] }

// count returns the number of partitions that have an entry.
func (o offsets) count() int {
	n := 0
	for _, partitions := range o {
		n += len(partitions)
	}
	return n
}

func (o offsets) slot(topic string, partition int32) *slot {
	partitions := o[topic]
	if partitions == nil {
		partitions = make(map[int32]*slot, 1)
		o[topic] = partitions
	}
	s := partitions[partition]
	if s == nil {
		s = &slot{}
		partitions[partition] = s
	}
	return s
}

// place identifies the offset of one group for one partition.
type place struct {
	group     string
	topic     string
	partition int32
}

// change is an applied record that is not committed yet.
type change struct {
	position int64
	place    place
	slot     *slot
	to       *offset
}

// transaction contains the offsets that a producer has sent with TxnOffsetCommit in its open
// transaction.
type transaction map[place]*offset

// setOffset sets a group's offset for one partition. A nil offset deletes it. The position argument
// is the sequence number of the record with this change. Clients see the change once that record is
// committed.
func (m *Machine) setOffset(position int64, p place, to *offset) {
	of := m.offsets[p.group]
	var s *slot
	if to == nil {
		s = of.get(p.topic, p.partition)
		if s == nil {
			return
		}
	} else {
		if m.groups[p.group] == nil {
			m.create(p.group)
		}
		if of == nil {
			of = offsets{}
			m.offsets[p.group] = of
		}
		if of[p.topic] == nil {
			m.addGroupOfTopic(p)
		}
		s = of.slot(p.topic, p.partition)
		to.position = position
		if s.latest == nil || s.latest.at != to.at {
			s.advancedMs = to.committedMs
		}
	}
	s.latest = to
	s.changes++
	m.uncommitted = append(m.uncommitted, change{position, p, s, to})
}

// removeIfEmpty removes a partition's entry from m.offsets if it has neither an offset nor a
// pending change. If that leaves the map of the topic or group empty, the map is removed too.
func (m *Machine) removeIfEmpty(p place) {
	of := m.offsets[p.group]
	if s := of.get(p.topic, p.partition); s == nil || s.changes > 0 || s.visible != nil {
		return
	}
	delete(of[p.topic], p.partition)
	if len(of[p.topic]) > 0 {
		return
	}
	m.removeGroupOfTopic(p)
	delete(of, p.topic)
	if len(of) == 0 {
		delete(m.offsets, p.group)
	}
}

func (m *Machine) addGroupOfTopic(p place) {
	if m.groupsByTopic[p.topic] == nil {
		m.groupsByTopic[p.topic] = map[string]struct{}{}
	}
	m.groupsByTopic[p.topic][p.group] = struct{}{}
}

func (m *Machine) removeGroupOfTopic(p place) {
	delete(m.groupsByTopic[p.topic], p.group)
	if len(m.groupsByTopic[p.topic]) == 0 {
		delete(m.groupsByTopic, p.topic)
	}
}

// Committed makes consumer offsets visible to clients once their records are committed in the log.
// The position argument is the sequence number of the last committed record.
func (m *Machine) Committed(position int64) {
	n := 0
	for n < len(m.uncommitted) && m.uncommitted[n].position <= position {
		c := &m.uncommitted[n]
		c.slot.visible = c.to
		c.slot.changes--
		if c.to == nil {
			m.removeIfEmpty(c.place)
		}
		n++
	}
	m.uncommitted = slices.Delete(m.uncommitted, 0, n)
}

// Mark applies a transaction marker. A commit marker makes the offsets in the producer's
// transaction take effect, and an abort marker discards them.
func (m *Machine) Mark(position int64, mark coordinator.Marker) {
	m.position = position
	t := m.transactions[mark.ProducerID]
	delete(m.transactions, mark.ProducerID)
	for p, o := range t {
		m.removeFromIndex(p, mark.ProducerID)
		if !mark.Commit {
			continue
		}
		// Several transactions may commit an offset for the same partition. The offset whose record
		// is last in the log wins, whichever marker comes last. Compaction keeps only that record,
		// so any other rule would give a different result after a reload.
		//
		// setOffset gets the marker's position, because the offset becomes visible with the marker.
		// o.position is then set back to the record's position, for later comparisons.
		if s := m.offsets[p.group].get(p.topic, p.partition); s == nil || s.latest == nil || s.latest.position < o.position {
			written := o.position
			m.setOffset(position, p, o)
			o.position = written
		}
	}
}

// inOpenTxn reports whether an open transaction has an offset for the partition.
func (m *Machine) inOpenTxn(p place) bool { return len(m.inTransactions[p.group][p]) > 0 }

// mayBeReplaced reports whether an open transaction has a newer offset than o for the partition. An
// older one has no effect, even if its transaction commits. Nor has one whose topic is gone.
func (m *Machine) mayBeReplaced(p place, o *offset) bool {
	for producer := range m.inTransactions[p.group][p] {
		pending := m.transactions[producer][p]
		isOfGoneTopic := pending.topicID != metadata.ZeroUUID && m.cluster.keptTopic(pending.topicID) == nil
		if pending.position > o.position && !isOfGoneTopic {
			return true
		}
	}
	return false
}

// groupsOfTopics returns the groups that may have offsets under one of the names, with duplicates.
func (m *Machine) groupsOfTopics(names iter.Seq[string]) []string {
	ids := slices.Collect(maps.Keys(m.inTransactions))
	for name := range names {
		ids = slices.AppendSeq(ids, maps.Keys(m.groupsByTopic[name]))
	}
	return ids
}

// eachOffsetOf is like eachOffsetAt, for all partitions of a group.
func (m *Machine) eachOffsetOf(group string, visit func(place, *offset)) {
	for topic, partitions := range m.offsets[group] {
		for partition, s := range partitions {
			s.each(place{group, topic, partition}, visit)
		}
	}
	for p, producers := range m.inTransactions[group] {
		for producer := range producers {
			visit(p, m.transactions[producer][p])
		}
	}
}

// eachOffsetAt calls visit for each offset that a group has for a partition: the visible offset,
// the latest one, and those in open transactions.
func (m *Machine) eachOffsetAt(p place, visit func(place, *offset)) {
	m.offsets[p.group].get(p.topic, p.partition).each(p, visit)
	for producer := range m.inTransactions[p.group][p] {
		visit(p, m.transactions[producer][p])
	}
}

// each calls visit for the visible and the latest offset. s may be nil.
func (s *slot) each(p place, visit func(place, *offset)) {
	visible, latest := s.seen(false), s.seen(true)
	if visible != nil && visible != latest {
		visit(p, visible)
	}
	if latest != nil {
		visit(p, latest)
	}
}

// producers is a set of producer ids.
type producers map[int64]struct{}

func (m *Machine) addToIndex(p place, producer int64) {
	places := m.inTransactions[p.group]
	if places == nil {
		places = map[place]producers{}
		m.inTransactions[p.group] = places
	}
	if places[p] == nil {
		places[p] = producers{}
	}
	places[p][producer] = struct{}{}
}

func (m *Machine) removeFromIndex(p place, producer int64) {
	places := m.inTransactions[p.group]
	delete(places[p], producer)
	if len(places[p]) == 0 {
		delete(places, p)
	}
	if len(places) == 0 {
		delete(m.inTransactions, p.group)
	}
}

func (p place) compare(q place) int {
	return cmp.Or(cmp.Compare(p.group, q.group), cmp.Compare(p.topic, q.topic), cmp.Compare(p.partition, q.partition))
}
