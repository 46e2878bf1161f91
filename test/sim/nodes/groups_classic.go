package nodes

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// classicMember speaks JoinGroup, SyncGroup and Heartbeat. It gives up all its partitions before it
// joins.
type classicMember struct {
	*member
	id         string
	generation int32
	joined     bool
	owned      []task

	subscribed *subscription // the subscription of the last JoinGroup
	known      view          // the metadata as of just before the last JoinGroup
	leads      bool
}

func (m *classicMember) step() time.Duration {
	var err error
	if m.joined && !m.hasNews() {
		err = m.heartbeat()
	} else {
		err = m.join()
	}
	switch {
	case err == nil:
		m.commit(m.id, m.generation, m.owned)
		return memberHeartbeat
	case isAny(err, kerr.RebalanceInProgress, kerr.IllegalGeneration, kerr.MemberIDRequired):
		m.giveUp()
		return retryPause / 10
	case m.mustRejoin(err):
		m.giveUp()
		m.id = ""
	}
	return retryPause
}

// hasNews reports whether the member must rejoin on its own initiative. Only the group leader
// watches partition counts. In a group of type consumer no member is the leader, so the coordinator
// must notice that a topic has grown.
func (m *classicMember) hasNews() bool {
	v := m.world.metadata.Load()
	return m.subscribed != m.subscription.Load() || slices.ContainsFunc(topicNames, func(name string) bool {
		before, now := m.known.topic(name), v.topic(name)
		return m.leads && before != now || m.subscribed.has(name) && before.id != now.id
	})
}

func (m *classicMember) giveUp() {
	m.joined = false
	m.owned = nil
	m.disown()
}

func (m *classicMember) heartbeat() error {
	sent := time.Now()
	req := &kmsg.HeartbeatRequest{Version: 4, Group: m.group.id, Generation: m.generation, MemberID: m.id, InstanceID: m.instance}
	_, err := askCoordinator[*kmsg.HeartbeatResponse](m.client, m.group.id, req)
	if err == nil {
		m.own(m.owned, sent)
	}
	return err
}

func (m *classicMember) join() error {
	m.giveUp()
	m.subscribed = m.subscription.Load()
	m.known = *m.world.metadata.Load()
	// The other members may take the whole rebalance timeout to join.
	defer func(usual time.Duration) { m.client.client.timeout = usual }(m.client.client.timeout)
	m.client.client.timeout += rebalanceTimeout

	req := classicJoin(m.group.id, m.subscribed.names)
	req.MemberID = m.id
	req.InstanceID = m.instance
	resp, err := askCoordinator[*kmsg.JoinGroupResponse](m.client, m.group.id, req)
	if err == nil || isAny(err, kerr.MemberIDRequired) {
		m.id = resp.MemberID
	}
	if err != nil {
		return err
	}
	m.generation = resp.Generation
	m.leads = resp.LeaderID == m.id
	// This member has replaced the group leader, and does not know which metadata the old leader
	// used.
	if resp.SkipAssignment {
		return kerr.RebalanceInProgress
	}
	return m.sync(resp)
}

func classicJoin(group string, topics []string) *kmsg.JoinGroupRequest {
	metadata := kmsg.ConsumerMemberMetadata{Topics: topics}
	return &kmsg.JoinGroupRequest{
		Version:                9,
		Group:                  group,
		SessionTimeoutMillis:   milliseconds(memberSession),
		RebalanceTimeoutMillis: milliseconds(rebalanceTimeout),
		ProtocolType:           "consumer",
		Protocols:              []kmsg.JoinGroupRequestProtocol{{Name: "random", Metadata: metadata.AppendTo(nil)}},
	}
}

func (m *classicMember) sync(joined *kmsg.JoinGroupResponse) error {
	req := &kmsg.SyncGroupRequest{
		Version:         5,
		Group:           m.group.id,
		Generation:      m.generation,
		MemberID:        m.id,
		InstanceID:      m.instance,
		ProtocolType:    joined.ProtocolType,
		Protocol:        joined.Protocol,
		GroupAssignment: m.assign(joined.Members),
	}
	sent := time.Now()
	resp, err := askCoordinator[*kmsg.SyncGroupResponse](m.client, m.group.id, req)
	if err != nil {
		return err
	}
	var assignment kmsg.ConsumerMemberAssignment
	if len(resp.MemberAssignment) > 0 {
		must(assignment.ReadFrom(resp.MemberAssignment))
	}
	// If the topic has been recreated in the meantime, these partitions belong to the deleted
	// topic. The member rejoins once it sees the new metadata.
	for _, t := range assignment.Topics {
		m.owned = append(m.owned, tasksOf(m.known.topicIDs[t.Topic], t.Partitions)...)
	}
	m.joined = true
	m.own(m.owned, sent)
	return nil
}

// assign gives each partition to a random member that subscribes to it, so that assignments change
// between generations.
func (m *classicMember) assign(members []kmsg.JoinGroupResponseMember) (all []kmsg.SyncGroupRequestGroupAssignment) {
	subscribers := map[string][]int{}
	for i, other := range members {
		var metadata kmsg.ConsumerMemberMetadata
		must(metadata.ReadFrom(other.ProtocolMetadata))
		for _, name := range metadata.Topics {
			subscribers[name] = append(subscribers[name], i)
		}
	}
	assignments := make([]kmsg.ConsumerMemberAssignment, len(members))
	for _, name := range topicNames {
		candidates := subscribers[name]
		if len(candidates) == 0 {
			continue
		}
		for p := range m.known.topic(name).partitions {
			chosen := &assignments[candidates[m.random.IntN(len(candidates))]]
			chosen.Topics = append(chosen.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: name, Partitions: []int32{p}})
		}
	}
	for i, other := range members {
		all = append(all, kmsg.SyncGroupRequestGroupAssignment{MemberID: other.MemberID, MemberAssignment: assignments[i].AppendTo(nil)})
	}
	return all
}

// leave sends nothing for a static member, which expects to come back.
func (m *classicMember) leave() {
	if m.instance == nil {
		req := &kmsg.LeaveGroupRequest{Version: 5, Group: m.group.id, Members: []kmsg.LeaveGroupRequestMember{{MemberID: m.id}}}
		_, _ = askCoordinator[*kmsg.LeaveGroupResponse](m.client, m.group.id, req) // on failure, the session expires
	}
}
