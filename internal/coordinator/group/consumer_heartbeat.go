package group

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
)

// answerConsumer handles a ConsumerGroupHeartbeat and replies. resolved is the result of the
// background job that matched the member's regular expression, or nil if the heartbeat did not wait
// for a job.
func (m *Machine) answerConsumer(h heldHeartbeat, resolved *resolution) {
	r := Response(h.request, nil).(*kmsg.ConsumerGroupHeartbeatResponse)
	r.ErrorCode, r.ErrorMessage = m.consumerHeartbeat(h.caller, h.request, resolved, r).fields()
	m.out.Reply(h.token, withWork{Response: r})
}

// consumerHeartbeat handles ConsumerGroupHeartbeat. Fields that are null have not changed since the
// member's last heartbeat.
func (m *Machine) consumerHeartbeat(
	c Caller, req *kmsg.ConsumerGroupHeartbeatRequest, resolved *resolution, r *kmsg.ConsumerGroupHeartbeatResponse,
) *failure {
	b := parseConsumerHeartbeat(c, req)
	if f := cmp.Or(b.check(), m.checkConsumer(req)); f != nil {
		return f
	}
	if resolved != nil && resolved.err != nil {
		return regexFailure(resolved.matching.regex, resolved.err)
	}
	g, f := m.groupFor(b)
	if f != nil {
		return f
	}
	if b.epoch < 0 {
		if f := m.leaveEpochGroup(g, b); f != nil {
			return f
		}
		r.MemberID = &b.member
		r.MemberEpoch = b.epoch
		return nil
	}
	mb, changed, f := m.admit(g, b)
	if f != nil {
		return f
	}
	if changed || len(g.regexes) > len(g.patterns) {
		m.dropUnusedRegexes(g)
	}
	if resolved != nil && mb.regex != "" && mb.regex == resolved.matching.regex {
		changed = m.useResolution(g, mb, resolved) || changed
	}
	moved := m.advance(g, mb, b, changed)
	if e := g.soft.expressions[mb.regex]; e != nil && e.scanning {
		g.soft.movedMs = m.now // keep heartbeats frequent while the regex may still match more topics
	}

	r.MemberID = &b.member
	r.MemberEpoch = mb.epoch
	r.HeartbeatIntervalMillis = m.nextHeartbeat(g, mb)
	// A client sends all optional fields again after a failed heartbeat. It may have missed a
	// response then, so resend its assignment.
	complete := req.RebalanceTimeoutMillis != -1 && req.Topics != nil &&
		(req.SubscribedTopicNames != nil || req.SubscribedTopicRegex != nil)
	if moved || complete {
		r.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{}
		for set, partitions := range mb.assigned.Sets(assign.Active) {
			r.Assignment.Topics = append(r.Assignment.Topics, kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{
				TopicID: topicID(set), Partitions: partitions,
			})
		}
	}
	return nil
}

func parseConsumerHeartbeat(c Caller, req *kmsg.ConsumerGroupHeartbeatRequest) *memberHeartbeat {
	b := &memberHeartbeat{
		kind:     Consumer,
		caller:   c,
		group:    req.Group,
		member:   req.MemberID,
		epoch:    req.MemberEpoch,
		instance: req.InstanceID,
		rack:     req.RackID,
	}
	if req.Topics != nil {
		b.owned = assign.Tasks{}
		for _, t := range req.Topics {
			b.owned = b.owned.Add(setOf(t.TopicID), assign.Active, t.Partitions)
		}
		b.owned = b.owned.Sorted()
	}
	b.update = func(p *profile) {
		p.classic = nil
		if req.MemberEpoch == joinEpoch { // a static member does not inherit its predecessor's subscription
			p.topics = nil
			p.regex = ""
			p.assignor = nil
		}
		p.assignor = cmp.Or(req.ServerAssignor, p.assignor)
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
		return fail(kerr.UnsupportedAssignor, "ServerAssignor %s is not supported. Supported assignors: %s.",
			*req.ServerAssignor, strings.Join(m.cluster.Assignors, ", "))
	}
	return nil
}
