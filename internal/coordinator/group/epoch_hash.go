package group

import (
	"encoding/binary"
	"iter"

	"gregor/internal/coordinator/records"
	"gregor/internal/metadata"
)

// A group needs a new epoch whenever an input of the assignor changes. The inputs are:
//   - the ids and partition counts of the topics
//   - each member's subscription
//   - the topics that match the subscribed regular expressions
//
// The record of a group epoch stores a hash of these inputs. The coordinator raises the epoch when
// the current hash differs. This is more robust than a dirty flag, which every event handler would
// have to maintain. It even works if a failover has kept a member's record, but lost the epoch
// record that followed.
//
// Each input is hashed separately, and the results are added. So their order does not matter, and
// one input can be subtracted again. All gregor processes compute the same hash. Apache Kafka
// computes a different one, so a group gets a new epoch when its coordinator moves between Kafka
// and gregor.

// hasher computes FNV-1a over a sequence of strings.
type hasher uint64

const (
	fnvOffset hasher = 14695981039346656037
	fnvPrime  hasher = 1099511628211
)

// add hashes each string followed by its length, so that ("ab", "c") differs from ("a", "bc").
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

// sum returns the final hash, scrambled with the mixing step of SplitMix64. FNV alone is almost
// linear in its last byte, so changes to the partition counts of two topics could cancel out when
// the hashes are added.
func (h hasher) sum() uint64 {
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return uint64(h ^ h>>31)
}

// hash returns a hash of the member's fields that affect the assignment; differsForAssignor
// compares the same fields. It omits the member id, so that replacing a static member needs no new
// group epoch.
func (p *profile) hash() uint64 {
	h := fnvOffset.add("member", p.regex, orEmpty(p.assignor), p.process)
	h = h.addNumber(len(p.topics)).add(p.topics...)
	for _, tag := range p.tags {
		h = h.add(tag.Key, tag.Value)
	}
	return h.sum()
}

// hashRegex returns the hash of a subscription's regular expression and the topics that match it.
// It returns 0 if no topic matches, because the expression then has no effect on the assignment.
func hashRegex(regex string, topics []string) uint64 {
	if len(topics) == 0 {
		return 0
	}
	return fnvOffset.add("regex", regex).add(topics...).sum()
}

// topicsSummary holds the hash and the totals of the topics that a group uses.
type topicsSummary struct {
	hash       uint64
	topics     int64
	partitions int64 // number of assignable partitions
}

// add adds a topic to the summary (by = 1), or subtracts it (by = -1). It ignores a nil topic.
func (s *topicsSummary) add(by int64, t *metadata.Topic, assignable func(*metadata.Topic) int32) {
	if t == nil {
		return
	}
	n := assignable(t)
	s.hash += uint64(by) * fnvOffset.add(string(t.ID[:])).addNumber(int(n)).sum()
	s.topics += by
	s.partitions += by * int64(n)
}

// stateHash returns a hash of the assignor's current inputs: the group's subscriptions and topics.
// The group needs a new epoch when this hash changes.
func (m *Machine) stateHash(g *epochGroup) int64 {
	m.updateSummary(g)
	s := g.soft.summary
	hash := s.hash + g.subscriptionsHash
	// If the group has very many partitions, a member's target assignment may have been truncated
	// to fit into a record. In that case include the record size limit in the hash, so that raising
	// the limit triggers a new assignment.
	limit := m.maxRecordBytes()
	if s.partitions*storedPartitionBytes+s.topics*storedTopicBytes > int64(limit/2) {
		hash += fnvOffset.addNumber(limit).sum()
	}
	return int64(hash)
}

// updateSummary brings g.soft.summary up to date. If only one subscription has changed, it visits
// only the topics that the group has gained or lost. Otherwise n joining members that each read a
// different topic would take quadratic time.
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

// maxNamesLookedUp is the number of subscribed names above which existingTopics iterates over the
// cluster's topics instead of looking up each name. Members can subscribe to millions of names that
// do not exist.
const maxNamesLookedUp = 20_000

// existingTopics yields the topics that a group uses, in any order. It skips topics that do not
// exist.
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

// assignablePartitions returns a function that tells how many partitions of a topic the group can
// assign, counting from partition 0. A share group stops at the first partition whose share state
// is not initialized. Other groups can assign all partitions.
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
