package transactions

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// membersScene tries OffsetCommit and TxnOffsetCommit for each combination of group state and kind
// of member.
func membersScene(s *script) {
	t := s.topic("t", 1)
	p := s.begin("id")
	joined := kmsg.StringPtr("joined")
	for _, state := range []string{"none", "committed", "left", "stable", "static", "completing", "preparing"} {
		made := 0
		// group creates a new group in the state under test, and returns its name and its member's
		// id.
		group := func() (name, member string) {
			made++
			name = fmt.Sprintf("%s-%s-%d", s.name, state, made)
			switch state {
			case "none":
			case "committed":
				s.commitAs(name, "", -1, nil, t)
			case "static":
				member = s.join(name, "", joined)
				s.sync(name, member, joined)
			default:
				member = s.join(name, "", nil)
				if state == "completing" {
					return name, member
				}
				s.sync(name, member, nil)
				switch state {
				case "left":
					s.leave(name, member)
				case "preparing":
					s.invite(name)
				}
			}
			return name, member
		}
		shared, member := group()
		for _, who := range []string{"nobody", "member", "stranger"} {
			for _, generation := range []int32{-1, 1, 7} {
				for _, instance := range []*string{nil, joined, kmsg.StringPtr("other")} {
					name, inTxn, id := shared, shared, member
					// An offset commit creates the group, so each attempt needs a fresh group name.
					if state == "none" {
						name, _ = group()
						inTxn, _ = group()
					}
					switch who {
					case "nobody":
						id = ""
					case "stranger":
						id = "stranger"
					case "member":
						if id == "" {
							continue
						}
					}
					what := fmt.Sprintf("group %s, %s, generation %d", state, who, generation)
					if instance != nil {
						what += ", instance " + *instance
					}
					s.say("%s: %s, in a transaction %s", what, s.commitAs(name, id, generation, instance, t),
						s.txnCommitAs(inTxn, id, generation, instance, t, p))
				}
			}
		}
	}
}

func (s *script) join(group, member string, instance *string) string {
	s.t.Helper()
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group, req.MemberID, req.InstanceID, req.ProtocolType = group, member, instance, "consumer"
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 60_000, 60_000
	protocol := kmsg.NewJoinGroupRequestProtocol()
	protocol.Name, protocol.Metadata = "range", []byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 0}
	req.Protocols = append(req.Protocols, protocol)
	r := s.Ask(5, req).(*kmsg.JoinGroupResponse)
	if code(r.ErrorCode) == "MEMBER_ID_REQUIRED" {
		return s.join(group, r.MemberID, instance)
	}
	if r.ErrorCode != 0 {
		s.t.Fatal(code(r.ErrorCode))
	}
	return r.MemberID
}

// invite puts a group into the state PreparingRebalance. It sends a JoinGroup for a new member, and
// does not wait for the response.
func (s *script) invite(group string) {
	s.t.Helper()
	other := kit.Dial(s.t, s.Net.RemoteAddr().String())
	req := kmsg.NewPtrJoinGroupRequest()
	req.SetVersion(3) // version 3 has no MEMBER_ID_REQUIRED round trip
	req.Group, req.ProtocolType = group, "consumer"
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 60_000, 60_000
	protocol := kmsg.NewJoinGroupRequestProtocol()
	protocol.Name, protocol.Metadata = "range", []byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 0}
	req.Protocols = append(req.Protocols, protocol)
	other.Send(req)
	kit.Until(s.t, group+" rebalances", func() bool {
		req := kmsg.NewPtrDescribeGroupsRequest()
		req.Groups = []string{group}
		return s.Ask(5, req).(*kmsg.DescribeGroupsResponse).Groups[0].State == "PreparingRebalance"
	})
}

func (s *script) sync(group, member string, instance *string) {
	s.t.Helper()
	req := kmsg.NewPtrSyncGroupRequest()
	req.Group, req.MemberID, req.Generation, req.InstanceID = group, member, 1, instance
	req.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: member}}
	if c := s.Ask(3, req).(*kmsg.SyncGroupResponse).ErrorCode; c != 0 {
		s.t.Fatal(code(c))
	}
}

func (s *script) leave(group, member string) {
	s.t.Helper()
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, req.MemberID = group, member
	if c := s.Ask(1, req).(*kmsg.LeaveGroupResponse).ErrorCode; c != 0 {
		s.t.Fatal(code(c))
	}
}

func (s *script) commitAs(group, member string, generation int32, instance *string, topic string) string {
	s.t.Helper()
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.MemberID, req.Generation, req.InstanceID = group, member, generation, instance
	rt, rp := kmsg.NewOffsetCommitRequestTopic(), kmsg.NewOffsetCommitRequestTopicPartition()
	rp.Offset = 7
	rt.Topic, rt.Partitions = topic, append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	return code(s.Ask(8, req).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
}

func (s *script) txnCommitAs(group, member string, generation int32, instance *string, topic string, p producer) string {
	s.t.Helper()
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = *s.id("id"), p.id, p.epoch
	req.Group, req.MemberID, req.Generation, req.InstanceID = group, member, generation, instance
	rt, rp := kmsg.NewTxnOffsetCommitRequestTopic(), kmsg.NewTxnOffsetCommitRequestTopicPartition()
	rp.Offset = 7
	rt.Topic, rt.Partitions = topic, append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	return code(s.Ask(5, req).(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
}
