package txn

import (
	"encoding/binary"
	"slices"

	"gregor/internal/protocol/ident"
)

// Stint identifies an uninterrupted period during which a partition was in the metadata. The zero
// value means unknown.
//
// The coordinator skips the marker of a partition that is missing from the metadata, for example
// because its topic is in the trash. So under transaction version 1, a transaction stores the Stint
// of each partition that it adds. If the partition still has that Stint later, its marker was not
// skipped for this reason (docs/decisions, number 44).
type Stint struct {
	Topic uint32 // a checksum of the topic's id
	Since int32  // the leader epoch since which the partition has been in the metadata
}

// NewStint returns the Stint of a partition that has been in the metadata without interruption
// since the given leader epoch.
func NewStint(topicID [16]byte, since int32) Stint {
	return Stint{checksumOf(topicID), since}
}

func unknownStint(ident.TopicPartition) Stint { return Stint{} }

const stintBytes = 8

// stintOf returns the topic id checksum and the leader epoch that were stored when partition p was
// added to the transaction, or zero if none were stored. It also reports whether p is in the
// transaction.
func (s *stored) stintOf(p ident.TopicPartition) (stint Stint, found bool) {
	i, found := slices.BinarySearchFunc(s.partitions, p, ident.TopicPartition.Compare)
	if !found || !s.hasStints() {
		return Stint{}, found
	}
	encoded := s.stints[i*stintBytes:]
	return Stint{binary.BigEndian.Uint32(encoded), int32(binary.BigEndian.Uint32(encoded[4:]))}, true
}

func (s *stored) hasStints() bool {
	return len(s.partitions) > 0 && len(s.stints) == len(s.partitions)*stintBytes
}

// stintsWith returns the new value of s.stints after partitions are added to the transaction. It
// takes all partitions of the transaction, old and new, and encodes one [Stint] for each. Old
// partitions keep theirs, and the callback supplies the others.
func (s *stored) stintsWith(all []ident.TopicPartition, present func(ident.TopicPartition) Stint) []byte {
	encoded := make([]byte, len(all)*stintBytes)
	for i, p := range all {
		stint, found := s.stintOf(p)
		if !found {
			stint = present(p)
		}
		stint.putAt(encoded, i)
	}
	return encoded
}

func (s Stint) putAt(encoded []byte, i int) {
	binary.BigEndian.PutUint32(encoded[i*stintBytes:], s.Topic)
	binary.BigEndian.PutUint32(encoded[i*stintBytes+4:], uint32(s.Since))
}

// followNewTopics is called when a partition leader verifies that a producer may write to the given
// partitions in transaction t. A topic may have been deleted and recreated since t added its
// partition. followNewTopics then replaces the partition's stored [Stint] with that of the new
// topic.
//
// The old Stint is no longer needed. Its only use is to answer a leader that asks for the outcome
// of a transaction whose marker is missing (see ruleOnV1). A leader gets that answer before it
// verifies any transaction of the same producer.
func (m *Machine) followNewTopics(t *transaction, verified []ident.TopicPartition) {
	if !t.hasStints() {
		return
	}
	var changed []byte
	for _, p := range verified {
		added, found := t.stintOf(p)
		present := m.presentStint(p)
		if !found || present == (Stint{}) || present.Topic == added.Topic {
			continue
		}
		if changed == nil {
			changed = slices.Clone(t.stints)
		}
		present.putAt(changed, slices.Index(t.partitions, p))
	}
	if changed != nil {
		s := t.stored
		s.stints = changed
		m.store(t.id, &s)
	}
}
