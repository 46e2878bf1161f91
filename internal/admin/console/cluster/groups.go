package cluster

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/request"
)

// Listing is a group's entry in a ListGroups response.
type Listing struct {
	Name, State string
	Type        string // classic, consumer, share or streams
	Coordinator int32
}

// Member is a member of a group of any type.
type Member struct {
	ID, ClientID, Host string
	Partitions         []*Partition
}

func (m *Member) assign(t *Topic, indexes []int32) {
	for _, i := range indexes {
		if p := t.Partition(i); p != nil {
			m.Partitions = append(m.Partitions, p)
		}
	}
}

// Compare orders partitions by topic and number.
func Compare(a, b *Partition) int {
	return cmp.Or(cmp.Compare(a.Topic.Name, b.Topic.Name), cmp.Compare(a.Partition, b.Partition))
}

// listGroups reads the groups from all brokers into s. It flags unresponsive brokers as down, which
// catches dead brokers that are not yet fenced.
func (c *Client) listGroups(ctx context.Context, s *State) {
	responses, _ := AskAll[*kmsg.ListGroupsResponse](ctx, c, s.Up(), func(int32) kmsg.Request { return new(kmsg.ListGroupsRequest) })
	for i, b := range s.Brokers {
		resp := responses[b.NodeID]
		if resp == nil {
			s.Brokers[i].Down = true
			continue
		}
		for _, g := range resp.Groups {
			s.Groups = append(s.Groups, Listing{g.Group, g.GroupState, cmp.Or(strings.ToLower(g.GroupType), "classic"), b.NodeID})
		}
	}
	slices.SortFunc(s.Groups, func(a, b Listing) int { return cmp.Compare(a.Name, b.Name) })
}

// Members returns the members of a group, sorted by client id.
func (c *Client) Members(ctx context.Context, s *State, g Listing) ([]Member, error) {
	byGroup, err := c.members(ctx, s, batchOf(g))
	members := byGroup[g.Name]
	for _, m := range members {
		slices.SortFunc(m.Partitions, Compare)
	}
	slices.SortFunc(members, func(a, b Member) int { return cmp.Or(cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.ID, b.ID)) })
	return members, err
}

func (c *Client) members(ctx context.Context, s *State, b batch) (map[string][]Member, error) {
	describe := classicMembers
	switch b.groupType {
	case "consumer":
		describe = consumerMembers
	case "share":
		describe = shareMembers
	case "streams":
		describe = streamsMembers
	}
	return describe(ctx, c.At(b.coordinator), s, b.names)
}

func classicMembers(ctx context.Context, at kmsg.Requestor, s *State, names []string) (map[string][]Member, error) {
	resp, err := (&kmsg.DescribeGroupsRequest{Groups: names}).RequestWith(ctx, at)
	if err != nil {
		return nil, err
	}
	members := map[string][]Member{}
	for _, g := range resp.Groups {
		for _, d := range g.Members {
			m := Member{ID: d.MemberID, ClientID: d.ClientID, Host: d.ClientHost}
			if g.ProtocolType == "consumer" {
				topics, _ := request.AssignmentOf(d)
				for _, t := range topics {
					m.assign(s.Topic(t.Topic), t.Partitions)
				}
			}
			members[g.Group] = append(members[g.Group], m)
		}
		err = cmp.Or(err, Refusal(g.ErrorCode, g.ErrorMessage))
	}
	return members, err
}

func consumerMembers(ctx context.Context, at kmsg.Requestor, s *State, names []string) (map[string][]Member, error) {
	resp, err := (&kmsg.ConsumerGroupDescribeRequest{Groups: names}).RequestWith(ctx, at)
	if err != nil {
		return nil, err
	}
	members := map[string][]Member{}
	for _, g := range resp.Groups {
		for _, d := range g.Members {
			m := Member{ID: d.MemberID, ClientID: d.ClientID, Host: d.ClientHost}
			for _, t := range d.Assignment.TopicPartitions {
				m.assign(s.byID[t.TopicID], t.Partitions)
			}
			members[g.Group] = append(members[g.Group], m)
		}
		err = cmp.Or(err, Refusal(g.ErrorCode, g.ErrorMessage))
	}
	return members, err
}

func shareMembers(ctx context.Context, at kmsg.Requestor, s *State, names []string) (map[string][]Member, error) {
	resp, err := (&kmsg.ShareGroupDescribeRequest{GroupIDs: names}).RequestWith(ctx, at)
	if err != nil {
		return nil, err
	}
	members := map[string][]Member{}
	for _, g := range resp.Groups {
		for _, d := range g.Members {
			m := Member{ID: d.MemberID, ClientID: d.ClientID, Host: d.ClientHost}
			for _, t := range d.Assignment.TopicPartitions {
				m.assign(s.byID[t.TopicID], t.Partitions)
			}
			members[g.GroupID] = append(members[g.GroupID], m)
		}
		err = cmp.Or(err, Refusal(g.ErrorCode, g.ErrorMessage))
	}
	return members, err
}

// streamsMembers describes the members of streams groups. A member's partitions are the inputs of
// its active tasks.
func streamsMembers(ctx context.Context, at kmsg.Requestor, s *State, names []string) (map[string][]Member, error) {
	resp, err := (&kmsg.StreamsGroupDescribeRequest{Groups: names}).RequestWith(ctx, at)
	if err != nil {
		return nil, err
	}
	members := map[string][]Member{}
	for _, g := range resp.Groups {
		sources := map[string][]string{}
		if g.Topology != nil {
			for _, sub := range g.Topology.Subtopologies {
				sources[sub.SubtopologyID] = sub.SourceTopics
				for _, t := range sub.RepartitionSourceTopics {
					sources[sub.SubtopologyID] = append(sources[sub.SubtopologyID], t.Topic)
				}
			}
		}
		for _, d := range g.Members {
			m := Member{ID: d.MemberID, ClientID: d.ClientID, Host: d.ClientHost}
			for _, tasks := range d.Assignment.ActiveTasks {
				for _, topic := range sources[tasks.SubtopologyID] {
					m.assign(s.Topic(topic), tasks.Partitions)
				}
			}
			members[g.Group] = append(members[g.Group], m)
		}
		err = cmp.Or(err, Refusal(g.ErrorCode, g.ErrorMessage))
	}
	return members, err
}
