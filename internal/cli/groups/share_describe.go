package groups

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareGroup is a share group as --describe shows it. It is also the format of --output json.
type shareGroup struct {
	groupDescription
	Offsets []shareOffset `json:"offsets,omitempty"`
}

func (f *shareTool) runDescribe(ctx context.Context, c *groupsClient) error {
	names, err := f.chosen(ctx, c)
	if err != nil {
		return err
	}
	groups := []shareGroup{}
	for _, name := range names {
		g, err := c.describeShareGroup(ctx, name)
		if err == nil && !anySeen(f.members, f.state) {
			g.Offsets, err = c.shareOffsets(ctx, name)
		}
		if err != nil {
			return err
		}
		groups = append(groups, g)
	}
	if f.JSON() {
		return tool.PrintJSON(c.io.Out, groups)
	}
	for _, g := range groups {
		if g.State == "Empty" && anySeen(f.members, f.state) {
			fmt.Fprintf(c.io.Err, "\nShare group '%s' has no active members.\n", tool.Cell(g.Group))
		}
		switch {
		case g.State == "Dead":
			c.fail("Share group '" + tool.Cell(g.Group) + "' does not exist.")
		case f.members.Seen():
			g.printMembers(c.io, f.verbose.Seen())
		case f.state.Seen():
			g.printState(c.io, f.verbose.Seen())
		default:
			g.printOffsets(c.io, f.verbose.Seen())
		}
	}
	return nil
}

func (c *groupsClient) describeShareGroup(ctx context.Context, name string) (shareGroup, error) {
	req := kmsg.NewPtrShareGroupDescribeRequest()
	req.GroupIDs = []string{name}
	resp, at, err := askCoordinator(ctx, c, name, req, func(r *kmsg.ShareGroupDescribeResponse) error {
		if len(r.Groups) == 0 {
			return notAnswered(name)
		}
		return refusal(r.Groups[0].ErrorCode, r.Groups[0].ErrorMessage)
	})
	if err != nil {
		return shareGroup{}, err
	}
	g := resp.Groups[0]
	d := groupDescription{
		Group: name, Type: "Share", State: g.GroupState, Assignor: g.Assignor, Coordinator: at,
		Epoch: &g.GroupEpoch, TargetEpoch: &g.AssignmentEpoch, Members: []groupMember{},
	}
	for _, m := range g.Members {
		var assigned kmsg.Assignment
		for _, t := range m.Assignment.TopicPartitions {
			assigned.TopicPartitions = append(assigned.TopicPartitions, kmsg.AssignmentTopicPartition(t))
		}
		d.Members = append(d.Members, groupMember{
			MemberID:   m.MemberID,
			Host:       m.ClientHost,
			ClientID:   m.ClientID,
			Epoch:      &m.MemberEpoch,
			Assignment: byTopic(assigned),
		})
	}
	slices.SortFunc(d.Members, func(a, b groupMember) int { return strings.Compare(a.MemberID, b.MemberID) })
	return shareGroup{groupDescription: d}, nil
}

func (g shareGroup) printOffsets(io tool.IO, verbose bool) {
	if len(g.Offsets) == 0 {
		fmt.Fprintf(io.Out, "\nShare group '%s' has no offset information.\n", tool.Cell(g.Group))
		return
	}
	t := newTable(growing("GROUP", 15), growing("TOPIC", 15), fixed("PARTITION", 10),
		fixed("LEADER-EPOCH", 13).when(verbose), fixed("START-OFFSET", 13), last("LAG"))
	for _, o := range g.Offsets {
		t.add(g.Group, o.Topic, o.Partition, dash(o.LeaderEpoch), dash(o.Start), dash(o.Lag))
	}
	fmt.Fprint(io.Out, "\n", t)
}

func (g shareGroup) printMembers(io tool.IO, verbose bool) {
	if len(g.Members) == 0 {
		return
	}
	t := newTable(growing("GROUP", 15), growing("CONSUMER-ID", 15), growing("HOST", 15), growing("CLIENT-ID", 15),
		fixed("#PARTITIONS", 12), fixed("MEMBER-EPOCH", 13).when(verbose), last("ASSIGNMENT"))
	for _, m := range g.Members {
		assignment := ""
		if m.partitions() > 0 {
			assignment = assignmentText(m.Assignment)
		}
		t.add(g.Group, m.MemberID, m.Host, m.ClientID, m.partitions(), dash(m.Epoch), assignment)
	}
	fmt.Fprint(io.Out, "\n", t)
}

func (g shareGroup) printState(io tool.IO, verbose bool) {
	t := newTable(growing("GROUP", 15), growing("COORDINATOR (ID)", 25), fixed("STATE", 15),
		fixed("GROUP-EPOCH", 12).when(verbose), fixed("ASSIGNMENT-EPOCH", 17).when(verbose), last("#MEMBERS"))
	t.add(g.Group, fmt.Sprintf("%s  (%d)", g.Coordinator.address(), g.Coordinator.ID),
		g.State, dash(g.Epoch), dash(g.TargetEpoch), len(g.Members))
	fmt.Fprint(io.Out, "\n", t)
}
