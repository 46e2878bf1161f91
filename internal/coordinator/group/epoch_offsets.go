package group

import (
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
)

// epochCommit contains the fields of an OffsetCommit or TxnOffsetCommit that mayCommitIn checks.
type epochCommit struct {
	member     string
	epoch      int32
	knowsEpoch bool                     // the request's version supports member epochs
	partitions iter.Seq2[string, int32] // yields each topic and partition of the request
}

// mayCommitIn checks whether the sender of c may commit offsets in g, a group that uses member
// epochs instead of generations.
func (m *Machine) mayCommitIn(g *epochGroup, c epochCommit) *kerr.Error {
	mb := g.members[c.member]
	switch {
	case g.kind == Share:
		return kerr.GroupIDNotFound
	case c.epoch < 0 && len(g.members) == 0:
		return nil
	case mb == nil:
		return kerr.UnknownMemberID
	case mb.classic == nil && !c.knowsEpoch:
		return kerr.UnsupportedVersion
	case c.epoch == mb.epoch:
		return nil
	case c.epoch > mb.epoch:
		return mb.stale()
	}
	// The commit has an older epoch. That is normal if the member's epoch rose while the commit was
	// in flight (KIP-1251). Accept the commit only if the member has owned each partition without a
	// break since that epoch. If another member owned a partition in between, the commit could
	// overwrite the other member's progress.
	for topic, partition := range c.partitions {
		since, has := mb.since[assign.Task{Set: m.setOfTopic(g, topic), Partition: partition}]
		if !has || c.epoch < since {
			return mb.stale()
		}
	}
	return nil
}

func (mb *epochMember) stale() *kerr.Error {
	if mb.classic != nil {
		return kerr.IllegalGeneration
	}
	return kerr.StaleMemberEpoch
}

// setOfTopic returns the key under which assignments list a topic's partitions (assign.Task.Set).
// In a streams group it is the subtopology that reads the topic, and otherwise the topic id. It
// returns "" for an unknown topic.
func (m *Machine) setOfTopic(g *epochGroup, topic string) string {
	if g.topology != nil {
		return g.topologyIndex().Reader[topic]
	}
	if t := m.cluster.Topics.Topic(topic); t != nil {
		return setOf(t.ID)
	}
	return ""
}

func commitOf(c Caller, req *kmsg.OffsetCommitRequest) epochCommit {
	return epochCommit{req.MemberID, req.Generation, c.Version >= groupNotFoundFrom, func(yield func(string, int32) bool) {
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				if !yield(t.Topic, p.Partition) {
					return
				}
			}
		}
	}}
}

// mayCommitTransactionIn is like mayCommitIn, but checks a TxnOffsetCommit. Versions before 6 get
// ILLEGAL_GENERATION instead of STALE_MEMBER_EPOCH.
func (m *Machine) mayCommitTransactionIn(g *epochGroup, req *kmsg.TxnOffsetCommitRequest) *kerr.Error {
	err := m.mayCommitIn(g, epochCommit{req.MemberID, req.Generation, true, func(yield func(string, int32) bool) {
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				if !yield(t.Topic, p.Partition) {
					return
				}
			}
		}
	}})
	if err == kerr.StaleMemberEpoch && req.Version < 6 {
		return kerr.IllegalGeneration
	}
	return err
}

// mayFetch checks the member id and epoch of an OffsetFetch. Only members of consumer and streams
// groups send these fields.
func (m *Machine) mayFetch(req *kmsg.OffsetFetchRequestGroup) *kerr.Error {
	g := m.epochGroups[req.Group]
	if g == nil || g.kind == Share || req.MemberID == nil && req.MemberEpoch < 0 {
		return nil
	}
	switch mb := g.members[orEmpty(req.MemberID)]; {
	case mb == nil:
		return kerr.UnknownMemberID
	case mb.epoch != req.MemberEpoch:
		return mb.stale()
	}
	return nil
}

// reads returns a function that reports whether the group may be subscribed to a topic. It works
// for all group types.
func (m *Machine) reads(g *group) func(topic string) bool {
	e := m.epochGroups[g.id]
	if e == nil {
		return g.live.subscribes
	}
	topics := e.consumed()
	return func(topic string) bool {
		_, found := slices.BinarySearch(topics, topic)
		return found
	}
}

// offsetsOf returns the entry of m.groups that represents a group's offsets, or nil if the group
// does not exist. Groups that do not use the classic protocol live in m.epochGroups, and are added
// to m.groups only with their first offset. Until then offsetsOf returns a temporary, empty entry.
func (m *Machine) offsetsOf(id string) *group {
	if m.groups[id] == nil && m.epochGroups[id] != nil {
		return &group{id: id, live: newLive(m.wallMs)}
	}
	return m.groups[id]
}
