package txn

import (
	"encoding/binary"
	"slices"

	"gregor/internal/protocol/ident"
)

// Stint is a time in which the metadata has had a partition without a break, so that no coordinator has left out a marker for it. A
// transaction of version 1 stores the stint in which it has added each partition (decision 44). The zero Stint is an unknown one.
type Stint struct {
	Topic uint32 // a checksum of the topic's id
	Since int32  // a leader epoch
}

// NewStint returns a stint of the topic with an id.
func NewStint(topicID [16]byte, since int32) Stint {
	return Stint{checksumOf(topicID), since}
}

func unknownStint(ident.TopicPartition) Stint { return Stint{} }

const stintBytes = 8

// stintOf also reports whether the transaction has the partition.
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

// stintsWith returns the stints of the transaction when it has more partitions. Those that it has already keep theirs.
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

// followNewTopics replaces the stints of partitions whose names have gone to other topics, when the transaction begins to write there.
// A leader verifies nothing while it has a doubt, so this never makes a later transaction pass for the doubted one.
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
