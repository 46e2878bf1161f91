package nodes

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// stranger is the member id in refused requests. No group has such a member.
const stranger = "stranger"

// refusal is a request that must be refused, whatever the type and the state of its group.
type refusal struct {
	name    string
	request func(*group) kmsg.Request
}

// noGroup is what describeGroup says of a group that does not exist.
const noGroup = "no group"

// withoutProtocols names the only invalid request that has a side effect. As in Kafka, it creates
// an empty group if the group does not exist.
const withoutProtocols = "a classic member without protocols"

var refusals = []refusal{
	{"a classic member with too short a session", func(g *group) kmsg.Request {
		req := classicJoin(g.id, topicNames)
		req.SessionTimeoutMillis = 1
		return req
	}},
	{withoutProtocols, func(g *group) kmsg.Request {
		req := classicJoin(g.id, topicNames)
		req.Protocols = nil
		return req
	}},
	{"a classic member that does not exist leaves", func(g *group) kmsg.Request {
		return &kmsg.LeaveGroupRequest{Version: 5, Group: g.id, Members: []kmsg.LeaveGroupRequestMember{{MemberID: stranger}}}
	}},
	{"a consumer with a malformed expression", func(g *group) kmsg.Request {
		req := consumerJoin(g.id, stranger, topicNames)
		req.SubscribedTopicRegex = new("(")
		return req
	}},
	{"a consumer with a costly expression", func(g *group) kmsg.Request {
		req := consumerJoin(g.id, stranger, topicNames)
		req.SubscribedTopicRegex = new(strings.Repeat("(.*a?){900}", 20))
		return req
	}},
	{"a consumer with an unknown assignor", func(g *group) kmsg.Request {
		req := consumerJoin(g.id, stranger, topicNames)
		req.ServerAssignor = new("unknown")
		return req
	}},
	{"a consumer with too many topics", func(g *group) kmsg.Request {
		return consumerJoin(g.id, stranger, tooManyTopics())
	}},
	{"a consumer that has not joined", func(g *group) kmsg.Request {
		req := consumerJoin(g.id, stranger, topicNames)
		req.MemberEpoch = 1
		return req
	}},
	{"a share consumer with too many topics", func(g *group) kmsg.Request {
		return &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: g.id, MemberID: stranger, SubscribedTopicNames: tooManyTopics()}
	}},
	{"a share consumer that does not exist leaves", func(g *group) kmsg.Request {
		return &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: g.id, MemberID: stranger, MemberEpoch: leaveEpoch}
	}},
	{"a reset of a share group in a topic that does not exist", func(g *group) kmsg.Request {
		return &kmsg.AlterShareGroupOffsetsRequest{GroupID: g.id, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
			Topic:      "unknown",
			Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}},
		}}}
	}},
	{"a topology with an expression as its source", func(g *group) kmsg.Request {
		req := streamsJoin(g, stranger)
		req.Topology.Subtopologies[0].SourceTopicRegex = []string{"a.*"}
		return req
	}},
	{"a topology that gives its changelog a size", func(g *group) kmsg.Request {
		req := streamsJoin(g, stranger)
		req.Topology.Subtopologies[1].StateChangelogTopics[0].NumPartitions = 2
		return req
	}},
	{"a topology with too many topics", func(g *group) kmsg.Request {
		req := streamsJoin(g, stranger)
		req.Topology.Subtopologies[0].SourceTopics = tooManyTopics()
		return req
	}},
}

// tooManyTopics returns more names than fit into a record.
func tooManyTopics() (names []string) {
	const length = 200
	for i := range messageBytes/length + 1 {
		names = append(names, fmt.Sprint(strings.Repeat("x", length), i))
	}
	return names
}

// sendRefusedRequest sends a random invalid request for a group that may be rebalancing. Later
// checks detect any harm to the group.
func (w *groupWorld) sendRefusedRequest(g *group) {
	r := pick(w.world, refusals)
	if r.name == withoutProtocols && g.kind == shareKind {
		// Before the first member has joined, this request would create a classic group, which
		// share consumers cannot take over.
		return
	}
	// While a machine is down or unreachable, the request could block for a long time.
	if w.impaired == nil {
		_ = w.send(g, r)
	}
}

// send sends a request that must be refused. It returns an error if the coordinator gave no
// definite answer.
func (w *groupWorld) send(g *group, r refusal) error {
	_, err := askCoordinator[kmsg.Response](w.admin, g.id, r.request(g))
	w.logf("send to group %s: %s: %v", g.id, r.name, err)
	if err == nil {
		w.fail("a wrong request is accepted: group %s: %s", g.id, r.name)
	}
	if isUndecided(err) {
		return err
	}
	return nil
}

// checkRefusals waits until a group is stable, and checks that no refused request changes the
// group's description.
func (w *groupWorld) checkRefusals(g *group) {
	w.settle()
	w.flawless.Store(true)
	defer w.flawless.Store(false)
	before := w.describeGroup(g)
	w.await("a group does not come to rest", func() error {
		w.pause(memberSession + memberHeartbeat)
		earlier := before
		before = w.describeGroup(g)
		if before != earlier {
			return fmt.Errorf("it was %s, and is %s", earlier, before)
		}
		return nil
	})
	for _, r := range shuffled(w.world, refusals) {
		if r.name == withoutProtocols && before == noGroup {
			continue
		}
		w.await("a request gets no answer", func() error { return w.send(g, r) })
		if after := w.describeGroup(g); after != before {
			w.fail("a refused request changes its group: %s: %s was %s, and is %s", r.name, g.id, before, after)
		}
	}
	w.await("a commit gets no answer", func() error {
		req := &kmsg.OffsetCommitRequest{MemberID: stranger, Generation: 1}
		err := g.commit(w.admin, req, partitionName{topicNames[0], 0})
		if err == nil {
			return errors.New("it is accepted from a member that does not exist")
		}
		return unless(err, kerr.UnknownMemberID, kerr.GroupIDNotFound, kerr.UnknownTopicOrPartition)
	})
	w.checkOffsets(g)
}

// describeGroup returns the type and the state of a group, and its members and epochs.
func (w *groupWorld) describeGroup(g *group) (text string) {
	w.await("a group cannot be described", func() error {
		entry, err := w.listGroup(g)
		if err != nil || entry.Group == "" {
			text = noGroup
			return err
		}
		details, err := w.describeMembers(g, groupKind(strings.ToLower(entry.GroupType)))
		text = fmt.Sprintf("{type %s, protocol type %q, state %s, %s}", entry.GroupType, entry.ProtocolType, entry.GroupState, details)
		return err
	})
	return text
}

func (w *groupWorld) describeMembers(g *group, listed groupKind) (string, error) {
	const format = "epoch %d, %d members"
	ids := []string{g.id}
	switch listed {
	case consumerKind:
		resp, err := askCoordinator[*kmsg.ConsumerGroupDescribeResponse](w.admin, g.id, &kmsg.ConsumerGroupDescribeRequest{Groups: ids})
		if err != nil {
			return "", err
		}
		return fmt.Sprintf(format, resp.Groups[0].Epoch, len(resp.Groups[0].Members)), nil
	case shareKind:
		resp, err := askCoordinator[*kmsg.ShareGroupDescribeResponse](w.admin,
			g.id, &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: ids})
		if err != nil {
			return "", err
		}
		return fmt.Sprintf(format, resp.Groups[0].GroupEpoch, len(resp.Groups[0].Members)), nil
	case streamsKind:
		resp, err := askCoordinator[*kmsg.StreamsGroupDescribeResponse](w.admin, g.id, &kmsg.StreamsGroupDescribeRequest{Groups: ids})
		if err != nil {
			return "", err
		}
		return fmt.Sprintf(format, resp.Groups[0].Epoch, len(resp.Groups[0].Members)), nil
	}
	resp, err := askCoordinator[*kmsg.DescribeGroupsResponse](w.admin, g.id, &kmsg.DescribeGroupsRequest{Version: 5, Groups: ids})
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%d members", len(resp.Groups[0].Members)), nil
}
