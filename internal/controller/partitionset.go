package controller

import (
	"iter"
	"math/bits"

	"gregor/internal/metadata"
)

// partitionSet is a set of partitions. It uses one bit for each partition of a topic, up to the
// highest one in the set.
type partitionSet map[metadata.UUID]idSet

func (s partitionSet) add(topic metadata.UUID, id int32) { s[topic] = s[topic].with(id) }

func (s partitionSet) remove(topic metadata.UUID, id int32) {
	if left := s[topic].without(id); len(left) > 0 {
		s[topic] = left
	} else {
		delete(s, topic)
	}
}

// set adds or removes a partition.
func (s partitionSet) set(topic metadata.UUID, id int32, in bool) {
	if in {
		s.add(topic, id)
	} else {
		s.remove(topic, id)
	}
}

// intersection returns the partitions that are in both sets. Its cost depends on the set with fewer
// topics.
func (s partitionSet) intersection(other partitionSet) partitionSet {
	if len(other) < len(s) {
		s, other = other, s
	}
	both := partitionSet{}
	for topic, ids := range s {
		if common := ids.intersection(other[topic]); len(common) > 0 {
			both[topic] = common
		}
	}
	return both
}

// idSet is a bit set of the partition ids of one topic. Its last word is never zero.
type idSet []uint64

func (s idSet) with(id int32) idSet {
	word := int(id) / 64
	if len(s) <= word {
		s = append(s, make(idSet, word+1-len(s))...)
	}
	s[word] |= 1 << (id % 64)
	return s
}

func (s idSet) without(id int32) idSet {
	if word := int(id) / 64; word < len(s) {
		s[word] &^= 1 << (id % 64)
	}
	return s.trimmed()
}

func (s idSet) intersection(other idSet) idSet {
	both := make(idSet, min(len(s), len(other)))
	for i := range both {
		both[i] = s[i] & other[i]
	}
	return both.trimmed()
}

func (s idSet) trimmed() idSet {
	for len(s) > 0 && s[len(s)-1] == 0 {
		s = s[:len(s)-1]
	}
	return s
}

// all iterates over the ids in order. The caller may remove ids that it has already seen.
func (s idSet) all() iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for i, word := range s {
			for ; word != 0; word &= word - 1 {
				if !yield(int32(i*64 + bits.TrailingZeros64(word))) {
					return
				}
			}
		}
	}
}
