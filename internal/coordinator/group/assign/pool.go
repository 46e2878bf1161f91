package assign

import (
	"encoding/binary"
	"maps"
	"slices"
)

// pool is a set of topics that have the same subscribers. Working on pools avoids a cost
// proportional to members times topics.
//
// Most groups have one pool. During a rolling change of the subscription there are up to three: the
// dropped, the kept and the added topics.
type pool struct {
	topics  []string // sorted
	members []int    // indexes of the subscribers, ascending
}

// poolsOf groups the subscribed topics by their set of subscribers. The pools are ordered by their
// first topic.
func poolsOf(members []Member) []*pool {
	classes := bySharedTopics(members)
	classesOf := map[string][]int{}
	for class, ofClass := range classes {
		for _, topic := range members[ofClass[0]].Topics {
			classesOf[topic] = append(classesOf[topic], class)
		}
	}
	var pools []*pool
	var key []byte
	byClasses := map[string]*pool{}
	for _, topic := range slices.Sorted(maps.Keys(classesOf)) {
		key = key[:0]
		for _, class := range classesOf[topic] {
			key = binary.AppendUvarint(key, uint64(class))
		}
		p := byClasses[string(key)]
		if p == nil {
			p = &pool{}
			for _, class := range classesOf[topic] {
				p.members = append(p.members, classes[class]...)
			}
			slices.Sort(p.members)
			byClasses[string(key)] = p
			pools = append(pools, p)
		}
		p.topics = append(p.topics, topic)
	}
	return pools
}

// bySharedTopics groups the indexes of members whose Topics slices share the same memory. It omits
// members without topics.
func bySharedTopics(members []Member) (classes [][]int) {
	type slice struct {
		first  *string
		length int
	}
	classOf := map[slice]int{}
	for i, m := range members {
		if len(m.Topics) == 0 {
			continue
		}
		s := slice{&m.Topics[0], len(m.Topics)}
		class, known := classOf[s]
		if !known {
			class = len(classes)
			classOf[s] = class
			classes = append(classes, nil)
		}
		classes[class] = append(classes[class], i)
	}
	return classes
}

// isOnePool reports whether all members have the same subscription, which is not empty.
func isOnePool(pools []*pool, members []Member) bool {
	return len(pools) == 1 && len(pools[0].members) == len(members)
}

// numbering assigns consecutive numbers from 0 to the partitions of several topics or
// subtopologies, so that a task can index a slice.
type numbering struct {
	sizes Sizes
	// first maps each topic or subtopology to the number that its partition 0 gets.
	first map[string]int
	count int
}

func newNumbering(sets []string, sizes Sizes) numbering {
	n := numbering{sizes: sizes, first: make(map[string]int, len(sets))}
	for _, set := range sets {
		n.first[set] = n.count
		n.count += int(sizes[set])
	}
	return n
}

// of returns the number of t, or false if t is not among the numbered tasks.
func (n numbering) of(t Task) (int, bool) {
	first, known := n.first[t.Set]
	if !known || t.Role != Active || t.Partition < 0 || t.Partition >= n.sizes[t.Set] {
		return 0, false
	}
	return first + int(t.Partition), true
}
