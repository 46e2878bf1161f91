package group

import (
	"encoding/binary"
	"iter"

	"gregor/internal/coordinator/records"
	"gregor/internal/metadata"
)

// The record of a group epoch has a hash of everything that an assignor looks at: the ids and sizes of the topics, what each member
// subscribes to, and the topics of regular expressions. The assignment is stale exactly if the hash of the present state differs from
// the stored one. So no event has to remember to say so, and no event can clear it but the one that raises the epoch. That also holds
// if a failover has kept the record of a member and lost the epoch that was written after it.
//
// The hash is a sum of the hashes of the parts, so that it needs no order and a part can be taken out again. It is the same in every
// process. Kafka computes another one, so a group gets a new epoch when it moves between the two.

// hasher computes FNV-1a over a sequence of strings.
type hasher uint64

const (
	fnvOffset hasher = 14695981039346656037
	fnvPrime  hasher = 1099511628211
)

// add appends strings. Each ends with its length, so that a boundary cannot move unnoticed.
func (h hasher) add(texts ...string) hasher {
	for _, text := range texts {
		for i := range len(text) {
			h = (h ^ hasher(text[i])) * fnvPrime
		}
		h = h.addNumber(len(text))
	}
	return h
}

func (h hasher) addNumber(n int) hasher {
	var bytes [4]byte
	binary.BigEndian.PutUint32(bytes[:], uint32(n))
	for _, b := range bytes {
		h = (h ^ hasher(b)) * fnvPrime
	}
	return h
}

// sum ends with the mixing step of SplitMix64. FNV alone is almost linear in its last byte, so in a sum the growth of one topic could
// cancel that of another.
func (h hasher) sum() uint64 {
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return uint64(h ^ h>>31)
}

// hash covers what differsForAssignor compares. It leaves out the member's id: the successor of a static member needs no new epoch.
func (p *profile) hash() uint64 {
	h := fnvOffset.add("member", p.regex, orEmpty(p.assignor), p.process)
	h = h.addNumber(len(p.topics)).add(p.topics...)
	for _, tag := range p.tags {
		h = h.add(tag.Key, tag.Value)
	}
	return h.sum()
}

// hashRegex is 0 without topics: to an assignor that is the same as an expression that is not resolved yet.
func hashRegex(regex string, topics []string) uint64 {
	if len(topics) == 0 {
		return 0
	}
	return fnvOffset.add("regex", regex).add(topics...).sum()
}

// topicsSummary describes the existing topics of a group.
type topicsSummary struct {
	hash       uint64
	topics     int64
	partitions int64 // that can be assigned
}

// add counts a topic, or takes it out again if by is -1. t is nil if it does not exist.
func (s *topicsSummary) add(by int64, t *metadata.Topic, assignable func(*metadata.Topic) int32) {
	if t == nil {
		return
	}
	n := assignable(t)
	s.hash += uint64(by) * fnvOffset.add(string(t.ID[:])).addNumber(int(n)).sum()
	s.topics += by
	s.partitions += by * int64(n)
}

// stateHash returns the hash for the present state of a group.
func (m *Machine) stateHash(g *epochGroup) int64 {
	m.updateSummary(g)
	s := g.soft.summary
	hash := s.hash + g.subscriptionsHash
	// A group this large may have a target that storable has cut. It gets the rest when the limit is raised.
	limit := m.maxRecordBytes()
	if s.partitions*storedPartitionBytes+s.topics*storedTopicBytes > int64(limit/2) {
		hash += fnvOffset.addNumber(limit).sum()
	}
	return int64(hash)
}

// updateSummary makes g.soft.summary current. If one member's subscription is all that has changed, it looks only at the topics that the
// group has gained and lost by that. So members with topics of their own come and go in linear time.
func (m *Machine) updateSummary(g *epochGroup) {
	if m.isCurrent(g, &g.soft.summaryFor) {
		return
	}
	assignable := assignablePartitions(g.kind, g.shared.Initialized)
	change := g.lastReadsChange
	beforeChange := inputs{topicsVersion: m.cluster.TopicsVersion, readsVersion: change.version - 1}
	if change.version == g.readsVersion && g.soft.summaryFor == beforeChange {
		for _, name := range change.gained {
			g.soft.summary.add(1, m.cluster.Topics.Topic(name), assignable)
		}
		for _, name := range change.lost {
			g.soft.summary.add(-1, m.cluster.Topics.Topic(name), assignable)
		}
	} else {
		g.soft.summary = topicsSummary{}
		for t := range m.existingTopics(g) {
			g.soft.summary.add(1, t, assignable)
		}
	}
	g.soft.summaryFor = m.inputsOf(g)
}

// maxNamesLookedUp is the number of names above which it is cheaper to go through the topics of the cluster. Members can subscribe to
// millions of names that do not exist.
const maxNamesLookedUp = 20_000

// existingTopics yields each existing topic that a group names, in any order.
func (m *Machine) existingTopics(g *epochGroup) iter.Seq[*metadata.Topic] {
	return func(yield func(*metadata.Topic) bool) {
		if len(g.reads) > maxNamesLookedUp {
			for t := range m.cluster.Topics.Topics() {
				if g.reads[t.Name] > 0 && !yield(t) {
					return
				}
			}
			return
		}
		for name := range g.reads {
			t := m.cluster.Topics.Topic(name)
			if t != nil && !yield(t) {
				return
			}
		}
	}
}

// assignablePartitions returns a function that says how many partitions of a topic can be assigned, from the first one on. In a share
// group they must have their state.
func assignablePartitions(kind Kind, initialized []records.NamedPartitions) func(*metadata.Topic) int32 {
	if kind != Share {
		return func(t *metadata.Topic) int32 { return int32(len(t.Partitions)) }
	}
	byTopic := make(map[metadata.UUID][]int32, len(initialized))
	for _, t := range initialized {
		byTopic[t.TopicID] = append(byTopic[t.TopicID], t.Partitions...)
	}
	return func(t *metadata.Topic) int32 {
		n := int32(0)
		for _, p := range sortedSet(byTopic[t.ID]) {
			if p == n && int(n) < len(t.Partitions) {
				n++
			}
		}
		return n
	}
}
