package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
)

// MaxShareMemberID is the maximum length of a member id in a share group: the length of a UUID as
// text.
const MaxShareMemberID = 36

// shareHeartbeat handles ShareGroupHeartbeat. Partitions have no exclusive owner, so a member gets
// its target assignment at once, without waiting for revocations.
func (m *Machine) shareHeartbeat(c Caller, req *kmsg.ShareGroupHeartbeatRequest, r *kmsg.ShareGroupHeartbeatResponse, work *Work) *failure {
	b := &memberHeartbeat{
		kind: Share, caller: c, group: req.GroupID, member: req.MemberID,
		epoch: req.MemberEpoch, rack: req.RackID, update: func(p *profile) {
			if req.SubscribedTopicNames != nil {
				p.topics = sortedSet(req.SubscribedTopicNames)
			}
		},
	}
	if b.member == "" || len(b.member) > MaxShareMemberID {
		return &failure{err: kerr.InvalidRequest}
	}
	if f := b.check(); f != nil {
		return f
	}
	if b.epoch == joinEpoch && len(req.SubscribedTopicNames) == 0 {
		return invalid("SubscribedTopicNames must be set in first request.")
	}
	g, f := m.groupFor(b)
	if f != nil {
		return f
	}
	if g.members[b.member] != nil {
		g.soft.heardMs = m.wallMs
	}
	if b.epoch < 0 {
		f = m.leaveEpochGroup(g, b)
		if f == nil {
			r.MemberID, r.MemberEpoch = &b.member, b.epoch
		}
		return f
	}
	mb, changed, f := m.admit(g, b)
	if f != nil {
		return f
	}
	moved := m.advance(g, mb, b, changed)
	*work = m.prepareState(g)

	r.MemberID, r.MemberEpoch, r.HeartbeatIntervalMillis = &b.member, mb.epoch, m.nextHeartbeat(g, mb)
	if moved || req.SubscribedTopicNames != nil {
		r.Assignment = &kmsg.ShareGroupHeartbeatResponseAssignment{}
		for set, partitions := range mb.assigned.Sets(assign.Active) {
			r.Assignment.TopicPartitions = append(r.Assignment.TopicPartitions,
				kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: topicID(set), Partitions: partitions})
		}
	}
	return nil
}
