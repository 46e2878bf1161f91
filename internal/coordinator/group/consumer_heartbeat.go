package group

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
)

// consumerHeartbeat handles ConsumerGroupHeartbeat. Fields that are null have not changed since the member's last heartbeat.
func (m *Machine) consumerHeartbeat(c Caller, req *kmsg.ConsumerGroupHeartbeatRequest, r *kmsg.ConsumerGroupHeartbeatResponse) *failure {
	b := consumerBeat(c, req)
	if f := cmp.Or(b.check(), m.checkConsumer(req)); f != nil {
		return f
	}
	g, f := m.groupFor(b)
	if f != nil {
		return f
	}
	if b.epoch < 0 {
		if f = m.depart(g, b); f == nil {
			r.MemberID, r.MemberEpoch = &b.member, b.epoch
		}
		return f
	}
	mb, changed, f := m.enter(g, b)
	if f != nil {
		return f
	}
	m.dropUnusedRegexes(g)
	changed = m.resolveRegex(g, mb.regex, c) || changed
	moved := m.advance(g, mb, b, changed)

	r.MemberID, r.MemberEpoch, r.HeartbeatIntervalMillis = &b.member, mb.epoch, m.nextHeartbeat(g, mb)
	// A client sends all fields after an error. It may have missed a response then.
	complete := req.RebalanceTimeoutMillis != -1 && req.Topics != nil && (req.SubscribedTopicNames != nil || req.SubscribedTopicRegex != nil)
	if moved || complete {
		r.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{}
		for set, partitions := range mb.assigned.Sets(assign.Active) {
			r.Assignment.Topics = append(r.Assignment.Topics, kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{TopicID: topicID(set), Partitions: partitions})
		}
	}
	return nil
}

func consumerBeat(c Caller, req *kmsg.ConsumerGroupHeartbeatRequest) *beat {
	b := &beat{kind: Consumer, caller: c, group: req.Group, member: req.MemberID, epoch: req.MemberEpoch, instance: req.InstanceID, rack: req.RackID}
	if req.Topics != nil {
		b.owned = assign.Tasks{}
		for _, t := range req.Topics {
			b.owned = b.owned.Add(setOf(t.TopicID), assign.Active, t.Partitions)
		}
		b.owned = b.owned.Sorted()
	}
	b.update = func(p *profile) {
		p.classic, p.assignor = nil, cmp.Or(req.ServerAssignor, p.assignor)
		if req.MemberEpoch == joinEpoch {
			p.topics, p.regex, p.assignor = nil, "", req.ServerAssignor // a static member does not inherit them
		}
		if req.RebalanceTimeoutMillis != -1 {
			p.rebalanceTimeoutMs = req.RebalanceTimeoutMillis
		}
		if req.SubscribedTopicNames != nil {
			p.topics = sortedSet(req.SubscribedTopicNames)
		}
		if req.SubscribedTopicRegex != nil {
			p.regex = *req.SubscribedTopicRegex
		}
	}
	return b
}

func (m *Machine) checkConsumer(req *kmsg.ConsumerGroupHeartbeatRequest) *failure {
	switch joins := req.MemberEpoch == joinEpoch; {
	case joins && req.RebalanceTimeoutMillis == -1:
		return invalid("RebalanceTimeoutMs must be provided in first request.")
	case joins && (req.Topics == nil || len(req.Topics) > 0):
		return invalid("TopicPartitions must be empty when (re-)joining.")
	case joins && req.SubscribedTopicNames == nil && req.SubscribedTopicRegex == nil:
		return invalid("Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.")
	case req.ServerAssignor != nil && !slices.Contains(m.cluster.Assignors, *req.ServerAssignor):
		return fail(kerr.UnsupportedAssignor, "ServerAssignor %s is not supported. Supported assignors: %s.", *req.ServerAssignor, strings.Join(m.cluster.Assignors, ", "))
	}
	return checkRegex(orEmpty(req.SubscribedTopicRegex))
}
