package catalog

import (
	"encoding/binary"
	"math"
	"math/bits"

	"gregor/internal/tiered"
)

// PartitionFor returns which of the n partitions of __remote_log_metadata stores the records about
// p.
func PartitionFor(p tiered.Partition, n int32) int32 {
	high := binary.BigEndian.Uint64(p.TopicID[:8])
	low := binary.BigEndian.Uint64(p.TopicID[8:])
	// This is Java's Objects.hash(low, high, index).
	hash := uint32(1)
	hash = 31*hash + uint32(low^low>>32)
	hash = 31*hash + uint32(high^high>>32)
	hash = 31*hash + uint32(p.Index)
	// Kafka writes the hash big-endian, and murmur2 reads its words little-endian.
	return int32(murmur2(bits.ReverseBytes32(hash))&math.MaxInt32) % n
}

// murmur2 is MurmurHash2 of one word, with Kafka's seed.
func murmur2(word uint32) uint32 {
	const (
		seed       = 0x9747b28c
		multiplier = 0x5bd1e995
		length     = 4
	)
	word *= multiplier
	word ^= word >> 24
	word *= multiplier
	hash := uint32(seed ^ length)
	hash *= multiplier
	hash ^= word
	hash ^= hash >> 13
	hash *= multiplier
	return hash ^ hash>>15
}
