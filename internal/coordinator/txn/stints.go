package txn

import (
	"encoding/binary"
	"slices"

	"gregor/internal/protocol/ident"
)

// Stint identifies a period during which a partition was continuously present in the metadata, so
// that no coordinator skipped a marker for it. A version 1 transaction stores the stint in which it
// added each partition (docs/decisions, number 44). The zero value means unknown.
type Stint struct {
	Topic uint32 // a checksum of the topic's id
	Since int32  // the leader epoch at which the period began
}

// NewStint returns the stint of a topic's partition that began in the leader epoch since.
func NewStint(topicID [16]byte, since int32) Stint {
	return Stint{checksumOf(topicID), since}
}

func unknownStint(ident.TopicPartition) Stint { return Stint{} }

const stintBytes = 8

// stintOf returns the Stint that was recorded when the transaction added p, or the zero Stint if
// none was recorded. found reports whether p is in the transaction.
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

// stintsWith returns the new value of s.stints for the partition list all. Partitions that are
// already in the transaction keep their Stint. For each new partition it calls present.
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

// followNewTopics updates the stored Stint of each verified partition whose topic was recreated
// since the transaction added it, because the transaction is about to write to the new topic.
//
// The update cannot make ruleOnV1 mistake this transaction for an earlier one whose marker is
// missing: a leader sends no verification request for a producer while its Doubt about that
// producer is unanswered.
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
