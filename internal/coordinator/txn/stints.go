package txn

import (
	"encoding/binary"
	"hash/crc32"
	"slices"

	"gregor/internal/record"
)

// Stint is a time in which the metadata has had a partition without a break, so that no coordinator has left out a marker for it. A
// transaction of version 1 stores the stint in which it has added each partition (decision 44). The zero Stint is an unknown one.
type Stint struct {
	Topic uint32 // a checksum of the topic's id
	Since int32  // a leader epoch
}

// NewStint returns a stint of the topic with an id.
func NewStint(topicID [16]byte, since int32) Stint {
	return Stint{crc32.ChecksumIEEE(topicID[:]), since}
}

func unknownStint(TopicPartition) Stint { return Stint{} }

// The stints are in a header of the transaction's record, because a value of version 0 has no tagged fields. Apache Kafka ignores it.
const (
	stintsHeader = "gregor.stints"
	stintBytes   = 8
)

// stintOf also reports whether the transaction has the partition.
func (s *stored) stintOf(p TopicPartition) (stint Stint, found bool) {
	i, found := slices.BinarySearchFunc(s.partitions, p, TopicPartition.compare)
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
func (s *stored) stintsWith(all []TopicPartition, present func(TopicPartition) Stint) []byte {
	encoded := make([]byte, 0, len(all)*stintBytes)
	for _, p := range all {
		stint, found := s.stintOf(p)
		if !found {
			stint = present(p)
		}
		encoded = binary.BigEndian.AppendUint32(encoded, stint.Topic)
		encoded = binary.BigEndian.AppendUint32(encoded, uint32(stint.Since))
	}
	return encoded
}

func (s *stored) headers() []record.Header {
	if !s.hasStints() {
		return nil
	}
	return []record.Header{{Key: stintsHeader, Value: s.stints}}
}

func stintsIn(headers []record.Header) []byte {
	for _, h := range headers {
		if h.Key == stintsHeader {
			return slices.Clone(h.Value)
		}
	}
	return nil
}
