package group

import (
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
)

// epochCommit is who commits offsets in an epoch group.
type epochCommit struct {
	member     string
	epoch      int32
	knowsEpoch bool                     // the request has a version for members with epochs
	partitions iter.Seq2[string, int32] // of the request
}

// mayCommitIn checks a commit. A member's epoch rises while its commit is on the way. So an older epoch is accepted for partitions that
// the member has had since then (KIP-1251).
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

// setOfTopic returns the set of the tasks that read a topic, or "".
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

// mayCommitTransactionIn is mayCommitIn for TxnOffsetCommit, which knows the errors of epoch groups from version 6 on.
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

// mayFetch checks an OffsetFetch. Only members of epoch groups say who they are.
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

// reads returns a function that reports whether members of a group, of any type, may read a topic.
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

// offsetsOf returns the entry that has the offsets of a group, or nil if the group does not exist. For an epoch group that is a simple
// group, which its first offset creates.
func (m *Machine) offsetsOf(id string) *group {
	if m.groups[id] == nil && m.epochGroups[id] != nil {
		return &group{id: id, live: newLive(m.wallMs)}
	}
	return m.groups[id]
}
