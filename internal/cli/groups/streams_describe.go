package groups

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/cli/tool"
)

func (f *streamsTool) runDescribe(ctx context.Context, c *groupsClient) error {
	names, err := f.chosen(ctx, c)
	if err != nil {
		return err
	}
	groups := []streamsGroup{}
	for _, name := range names {
		g, err := c.describeStreamsGroup(ctx, name, f.topology.Seen())
		if err == nil && !anySeen(f.members, f.state, f.topology) {
			err = c.addStreamsOffsets(ctx, &g)
		}
		if err != nil {
			return err
		}
		switch {
		case f.topology.Seen() && g.topologyStatus != topologyAvailable:
			c.fail(g.whyNoTopology())
		case f.JSON():
			groups = append(groups, g)
		case f.topology.Seen():
			fmt.Fprintln(c.io.Out, topologyText(g.Topology))
		case g.State == "Dead":
			c.fail("Streams group '" + tool.Cell(name) + "' does not exist.")
		case f.state.Seen():
			g.printState(c.io, f.verbose.Seen())
		case len(g.Members) == 0: // Kafka's tool prints nothing for a group without members.
			fmt.Fprintf(c.io.Err, "Streams group '%s' has no active members. --describe --output json shows its offsets.\n",
				tool.Cell(name))
		case f.members.Seen():
			g.printMembers(c.io, f.verbose.Seen())
		default:
			g.printOffsets(c.io, f.verbose.Seen())
		}
	}
	if f.JSON() {
		return tool.PrintJSON(c.io.Out, groups)
	}
	return nil
}

// addStreamsOffsets adds the offsets of the partitions that active tasks read or that have a
// committed offset. Without a committed offset, all records of the partition count as lag.
func (c *groupsClient) addStreamsOffsets(ctx context.Context, g *streamsGroup) error {
	readers := groupDescription{Group: g.Group}
	for _, m := range g.Members {
		assigned := map[string][]int32{}
		for id, partitions := range m.Assignment.Active {
			for _, topic := range g.reads[id] {
				assigned[topic] = partitions
			}
		}
		readers.Members = append(readers.Members, groupMember{
			MemberID: m.MemberID, Host: m.Host, ClientID: m.ClientID, Assignment: assigned,
		})
	}
	if err := c.addOffsets(ctx, &readers); err != nil {
		return err
	}
	starts, err := listFor(ctx, c.ListStartOffsets, readers.Offsets)
	if err != nil {
		return err
	}
	for _, o := range readers.Offsets {
		start, exists := starts.Lookup(o.Topic, o.Partition)
		if o.Committed == nil && !exists {
			// The partition does not exist. A subtopology has one task per partition of its largest
			// topic, so its smaller topics lack some partitions.
			continue
		}
		if o.Committed == nil && o.End != nil && start.Err == nil {
			o.Lag = new(*o.End - start.Offset)
		}
		g.Offsets = append(g.Offsets, o)
	}
	sortOffsets(g.Offsets)
	return nil
}

func (g streamsGroup) printOffsets(io tool.IO, verbose bool) {
	lag := last("OFFSET-LAG")
	if verbose {
		lag.width = 15
	}
	t := newTable(growing("GROUP", 15), growing("TOPIC", 15), fixed("PARTITION", 10), fixed("CURRENT-OFFSET", 15).when(verbose),
		fixed("LEADER-EPOCH", 15).when(verbose), fixed("LOG-END-OFFSET", 15).when(verbose), lag)
	for _, o := range g.Offsets {
		if o.MemberID != "-" { // Kafka's tool shows only partitions that an active task reads.
			t.add(g.Group, o.Topic, o.Partition, dash(o.Committed), dash(o.LeaderEpoch), dash(o.End), dash(o.Lag))
		}
	}
	fmt.Fprint(io.Out, t)
}

func (g streamsGroup) printMembers(io tool.IO, verbose bool) {
	t := newTable(growing("GROUP", 15), fixed("TARGET-ASSIGNMENT-EPOCH", 25).when(verbose), fixed("TOPOLOGY-EPOCH", 14).when(verbose),
		growing("MEMBER", 15), fixed("MEMBER-PROTOCOL", 15).when(verbose), fixed("MEMBER-EPOCH", 15).when(verbose),
		growing("PROCESS", 15), growing("CLIENT-ID", 15), last("ASSIGNMENTS"))
	for _, m := range g.Members {
		assigned := m.Assignment.text("")
		if verbose {
			assigned += m.Target.text("TARGET-")
		}
		t.add(g.Group, dash(g.TargetEpoch), m.TopologyEpoch, m.MemberID, m.Protocol, m.Epoch, m.ProcessID, m.ClientID, assigned)
	}
	fmt.Fprint(io.Out, t)
}

// text formats the tasks as "ACTIVE: 0:[0,1]; 1:[0]; STANDBY: 1:[1]; ", with prefix before each
// role.
func (t tasks) text(prefix string) string {
	var text strings.Builder
	role := func(name string, partitions map[string][]int32) {
		if len(partitions) > 0 {
			text.WriteString(prefix + name + ": ")
		}
		for _, id := range slices.Sorted(maps.Keys(partitions)) {
			fmt.Fprintf(&text, "%s:[%s]; ", id, tool.Join(partitions[id], ","))
		}
	}
	role("ACTIVE", t.Active)
	role("STANDBY", t.Standby)
	role("WARMUP", t.Warmup)
	return text.String()
}

func (g streamsGroup) printState(io tool.IO, verbose bool) {
	if g.State == "Empty" {
		printGroupError(io, "Streams group '"+tool.Cell(g.Group)+"' has no active members.")
	}
	t := newTable(growing("GROUP", 15), growing("COORDINATOR (ID)", 25), growing("ASSIGNOR", 15), fixed("STATE", 25),
		fixed("GROUP-EPOCH", 15).when(verbose), fixed("TARGET-ASSIGNMENT-EPOCH", 25).when(verbose), last("#MEMBERS"))
	t.add(g.Group, fmt.Sprintf("%s (%d)", g.Coordinator.address(), g.Coordinator.ID), cmp.Or(g.Assignor, "-"), g.State,
		dash(g.Epoch), dash(g.TargetEpoch), len(g.Members))
	fmt.Fprint(io.Out, t)
}
