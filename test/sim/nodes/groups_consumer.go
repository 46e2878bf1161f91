package nodes

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The member epochs with which a member leaves.
const (
	leaveEpoch       = -1
	staticLeaveEpoch = -2 // a static member that expects to return
)

// consumerMember speaks ConsumerGroupHeartbeat. As real clients do, it sends only what has changed,
// and everything after an error.
type consumerMember struct {
	*member
	epoch    int32
	assigned []task // the latest assignment from the coordinator
	owned    []task // includes revoked partitions that are not released yet

	subscribed *subscription // the subscription last sent; nil after an error
	reported   bool          // the coordinator has been told the owned partitions
}

func (m *consumerMember) step() time.Duration {
	subscribed := m.subscription.Load()
	sent := time.Now()
	resp, err := askCoordinator[*kmsg.ConsumerGroupHeartbeatResponse](m.client, m.group.id, m.heartbeat(subscribed))
	if err != nil {
		m.subscribed = nil
		if m.mustRejoin(err) {
			*m = consumerMember{member: m.member}
			m.disown()
		}
		return retryPause
	}
	m.epoch = resp.MemberEpoch
	m.subscribed = subscribed
	if resp.Assignment != nil {
		m.assigned = nil
		for _, t := range resp.Assignment.Topics {
			m.assigned = append(m.assigned, tasksOf(t.TopicID, t.Partitions)...)
		}
	}
	before := m.owned
	m.owned = m.takeOver(m.owned, m.assigned, resp.Assignment != nil)
	m.reported = resp.Assignment == nil && slices.Equal(m.owned, before)
	m.own(m.owned, sent)
	m.commit(m.name, m.epoch, m.owned)
	if !m.reported {
		return retryPause / 2
	}
	return time.Duration(resp.HeartbeatIntervalMillis) * time.Millisecond
}

// takeOver returns the tasks that a member owns after a heartbeat. The member sometimes keeps
// revoked tasks for one more heartbeat.
func (m *member) takeOver(owned, assigned []task, isNew bool) []task {
	next := slices.Clone(assigned)
	if isNew && m.oneIn(3) {
		next = append(next, owned...)
	}
	slices.SortFunc(next, task.compare)
	return slices.Compact(next)
}

func (m *consumerMember) heartbeat(s *subscription) *kmsg.ConsumerGroupHeartbeatRequest {
	req := consumerJoin(m.group.id, m.name, s.names)
	req.MemberEpoch = m.epoch
	req.InstanceID = m.instance
	if s.expression != nil {
		req.SubscribedTopicRegex = new(s.expression.String())
	}
	if m.epoch == 0 && m.oneIn(3) {
		req.ServerAssignor = new("range")
	}
	for _, t := range m.owned {
		req.Topics = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t.topicID, Partitions: []int32{t.partition}})
	}
	if m.subscribed == nil {
		return req
	}
	req.RebalanceTimeoutMillis = -1
	if m.subscribed == s {
		req.SubscribedTopicNames = nil
		req.SubscribedTopicRegex = nil
	}
	if m.reported {
		req.Topics = nil
	}
	return req
}

func consumerJoin(group, member string, topics []string) *kmsg.ConsumerGroupHeartbeatRequest {
	return &kmsg.ConsumerGroupHeartbeatRequest{
		Version:                1,
		Group:                  group,
		MemberID:               member,
		RebalanceTimeoutMillis: milliseconds(rebalanceTimeout),
		SubscribedTopicNames:   topics,
		SubscribedTopicRegex:   new(""),
		Topics:                 []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
}

func (m *consumerMember) leave() {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version = 1
	req.Group = m.group.id
	req.MemberID = m.name
	req.MemberEpoch = leaveEpoch
	req.InstanceID = m.instance
	if m.instance != nil {
		req.MemberEpoch = staticLeaveEpoch
	}
	_, _ = askCoordinator[*kmsg.ConsumerGroupHeartbeatResponse](m.client, m.group.id, req) // on failure, the session expires
}
