package txn

import (
	"encoding/binary"
	"slices"

	"gregor/internal/protocol/ident"
)

// Stint identifies a period during which a partition existed in the metadata without interruption.
// A coordinator writes no transaction marker to a partition that is missing from the metadata. So
// if a partition's Stint is unchanged, none of its markers was skipped for that reason.
//
// Under transaction version 1, a transaction stores the current Stint of each partition that it
// adds (docs/decisions, number 44). The zero value means unknown.
type Stint struct {
	Topic uint32 // a checksum of the topic's id
	Since int32  // the leader epoch at which the period began
}

// NewStint returns the Stint of a partition that has been in the metadata without interruption
// since the given leader epoch.
func NewStint(topicID [16]byte, since int32) Stint {
	return Stint{checksumOf(topicID), since}
}

func unknownStint(ident.TopicPartition) Stint { return Stint{} }

const stintBytes = 8

// stintOf returns the topic id checksum and the leader epoch (a Stint) that were stored when the
// transaction added partition p. They are zero if nothing was stored. The found result reports
// whether p is in the transaction.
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

// stintsWith returns the new value of s.stints when partitions are added to the transaction. The
// value encodes a Stint, which is a topic id checksum and a leader epoch, for each partition in the
// list. The list must contain both the old and the new partitions. Old partitions keep their Stint,
// and the callback supplies the Stint of each new one.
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

// followNewTopics handles a topic that was deleted and recreated while a transaction included it.
// For each partition, the transaction stores a Stint: a topic id checksum and a leader epoch. When
// a leader of the new topic verifies the transaction, the producer is about to write to the new
// topic. So followNewTopics replaces the old topic's Stint with the new topic's.
//
// The old Stint is no longer needed. The coordinator uses it to tell a leader the outcome of a
// transaction whose marker is missing (see ruleOnV1). A leader gets that answer before it verifies
// any transaction of the same producer.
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
