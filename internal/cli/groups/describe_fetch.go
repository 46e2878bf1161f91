package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// describeGroups describes groups with ConsumerGroupDescribe (KIP-848), and falls back to
// DescribeGroups for classic groups.
func (c *groupsClient) describeGroups(ctx context.Context, names []string) ([]groupDescription, error) {
	var found map[string]groupDescription
	var missing map[string]string
	err := client.AwaitCoordinator(ctx, "group", func() (err error) {
		found, missing, err = c.describeConsumerGroups(ctx, names)
		return err
	})
	if err != nil {
		return nil, err
	}
	rest := slices.DeleteFunc(slices.Clone(names), func(name string) bool { _, ok := found[name]; return ok })
	var classic kadm.DescribedGroups
	if len(rest) > 0 {
		if classic, err = c.DescribeGroups(ctx, rest...); err != nil {
			return nil, err
		}
	}
	for _, name := range rest {
		switch g, ok := classic[name]; {
		case !ok:
			return nil, fmt.Errorf("no broker described group %s", name)
		case errors.Is(g.Err, kerr.GroupIDNotFound), g.Err == nil && g.State == "Dead":
			return nil, &groupError{kerr.GroupIDNotFound, cmp.Or(missing[name], "Group "+name+" not found.")}
		case g.Err != nil:
			return nil, &groupError{g.Err, g.ErrMessage}
		default:
			found[name] = classicGroup(g)
		}
	}
	groups := make([]groupDescription, len(names))
	for i, name := range names {
		groups[i] = found[name]
	}
	return groups, nil
}

// describeConsumerGroups describes those of the named groups that are KIP-848 consumer groups. The
// second result maps the remaining names to the broker's error message. The message shows whether a
// group has another type or does not exist.
func (c *groupsClient) describeConsumerGroups(
	ctx context.Context, names []string,
) (found map[string]groupDescription, missing map[string]string, err error) {
	found, missing = map[string]groupDescription{}, map[string]string{}
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = names
	for _, shard := range c.kafka.RequestSharded(ctx, req) {
		if shard.Err != nil {
			if tool.TooOld(shard.Err) {
				continue
			}
			return nil, nil, shard.Err
		}
		for _, g := range shard.Resp.(*kmsg.ConsumerGroupDescribeResponse).Groups {
			switch err := refusal(g.ErrorCode, g.ErrorMessage); {
			case err == nil:
				found[g.Group] = consumerGroup(g, coordinatorOf(shard.Meta))
			case errors.Is(err, kerr.GroupIDNotFound):
				missing[g.Group] = orEmpty(g.ErrorMessage)
			case !tool.TooOld(err):
				return nil, nil, err
			}
		}
	}
	return found, missing, nil
}

func coordinatorOf(b kadm.BrokerDetail) groupCoordinator {
	return groupCoordinator{b.NodeID, b.Host, b.Port}
}

func classicGroup(g kadm.DescribedGroup) groupDescription {
	d := groupDescription{
		Group:       g.Group,
		Type:        "Classic",
		Protocol:    g.ProtocolType,
		State:       g.State,
		Assignor:    g.Protocol,
		Coordinator: coordinatorOf(g.Coordinator),
		Members:     []groupMember{},
	}
	for _, m := range g.Members {
		member := groupMember{MemberID: m.MemberID, Host: m.ClientHost, ClientID: m.ClientID, Assignment: map[string][]int32{}}
		if m.InstanceID != nil {
			member.InstanceID = *m.InstanceID
		}
		if assigned, ok := m.Assigned.AsConsumer(); ok {
			for _, t := range assigned.Topics {
				member.Assignment[t.Topic] = append(member.Assignment[t.Topic], t.Partitions...)
			}
		}
		d.Members = append(d.Members, member)
	}
	return d
}

func consumerGroup(g kmsg.ConsumerGroupDescribeResponseGroup, at groupCoordinator) groupDescription {
	d := groupDescription{
		Group: g.Group, Type: "Consumer", State: g.State, Assignor: g.AssignorName, Coordinator: at,
		Epoch: &g.Epoch, TargetEpoch: &g.AssignmentEpoch, Members: []groupMember{},
	}
	for _, m := range g.Members {
		member := groupMember{
			MemberID: m.MemberID, InstanceID: orEmpty(m.InstanceID), Host: m.ClientHost, ClientID: m.ClientID,
			Epoch: &m.MemberEpoch, Assignment: byTopic(m.Assignment), Target: byTopic(m.TargetAssignment),
		}
		if m.MemberType >= 0 {
			member.Upgraded = new(m.MemberType == 1)
		}
		d.Members = append(d.Members, member)
	}
	return d
}

func byTopic(a kmsg.Assignment) map[string][]int32 {
	topics := map[string][]int32{}
	for _, t := range a.TopicPartitions {
		if len(t.Partitions) > 0 {
			topics[t.Topic] = slices.Sorted(slices.Values(t.Partitions))
		}
	}
	return topics
}

func orEmpty(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}
