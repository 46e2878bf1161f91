package groups

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/tool"
)

// groupDescription is the output of --describe for a group of any protocol, in both text and JSON.
type groupDescription struct {
	Group       string           `json:"group"`
	Type        string           `json:"type"`
	Protocol    string           `json:"protocolType,omitempty"` // only for classic groups: consumer, connect, ...
	State       string           `json:"state"`
	Assignor    string           `json:"assignor"`
	Coordinator groupCoordinator `json:"coordinator"`
	Epoch       *int32           `json:"epoch,omitempty"` // nil for classic groups
	TargetEpoch *int32           `json:"targetEpoch,omitempty"`
	Members     []groupMember    `json:"members"`
	Offsets     []groupOffset    `json:"offsets,omitempty"`
}

type groupCoordinator struct {
	ID   int32  `json:"id"`
	Host string `json:"host"`
	Port int32  `json:"port"`
}

func (c groupCoordinator) address() string {
	return net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port)))
}

type groupMember struct {
	MemberID   string             `json:"memberId"`
	InstanceID string             `json:"groupInstanceId,omitempty"`
	Host       string             `json:"host"`
	ClientID   string             `json:"clientId"`
	Epoch      *int32             `json:"epoch,omitempty"`
	Assignment map[string][]int32 `json:"assignment"`
	Target     map[string][]int32 `json:"targetAssignment,omitempty"`
	// Upgraded reports whether a member of a KIP-848 group uses the new protocol. It is nil in
	// classic groups.
	Upgraded *bool `json:"upgraded,omitempty"`
}

func (m groupMember) partitions() int {
	n := 0
	for _, ids := range m.Assignment {
		n += len(ids)
	}
	return n
}

// describeBatch is the number of groups that are described together. Each batch is printed before
// the next is fetched, which bounds memory use.
const describeBatch = 500

func (f *consumerTool) runDescribe(ctx context.Context, c *groupsClient) error {
	names, err := f.chosen(ctx, c)
	if err != nil {
		return err
	}
	withOffsets := !f.members.Seen() && !f.state.Seen()
	list := jsonList{out: c.io.Out}
	for batch := range slices.Chunk(names, describeBatch) {
		groups, err := c.describeGroups(ctx, batch)
		if err == nil && withOffsets {
			err = c.addAllOffsets(ctx, groups)
		}
		if err != nil {
			return err
		}
		if !f.JSON() {
			f.printGroups(c, groups)
		} else if err := list.add(groups); err != nil {
			return err
		}
	}
	if f.JSON() {
		return list.end()
	}
	return nil
}

func (f *consumerTool) printGroups(c *groupsClient, groups []groupDescription) {
	for _, g := range groups {
		g.escapeNames()
		switch {
		case f.members.Seen():
			g.printMembers(c.io, f.verbose.Seen())
		case f.state.Seen():
			g.printState(c.io, f.verbose.Seen())
		case len(g.Offsets) == 0 && g.Protocol != "" && g.Protocol != "consumer":
			c.fail(fmt.Sprintf("Group '%s' is not a consumer group (%s) and has no offsets. Use --members or --state.",
				g.Group, g.Protocol))
		default:
			g.printOffsets(c.io, f.verbose.Seen())
		}
	}
}

// escapeNames escapes control characters in client-chosen names, which would break the table.
func (g *groupDescription) escapeNames() {
	g.Group, g.Assignor = tool.Cell(g.Group), tool.Cell(g.Assignor)
	for i := range g.Members {
		m := &g.Members[i]
		m.MemberID, m.InstanceID, m.ClientID = tool.Cell(m.MemberID), tool.Cell(m.InstanceID), tool.Cell(m.ClientID)
	}
	for i := range g.Offsets {
		o := &g.Offsets[i]
		o.MemberID, o.ClientID = tool.Cell(o.MemberID), tool.Cell(o.ClientID)
	}
}

// announce prints a notice if the group is not stable, and reports whether the group's table should
// be printed.
func (g groupDescription) announce(io tool.IO, rows int) bool {
	switch g.State {
	case "Dead":
		printGroupError(io, "Consumer group '"+g.Group+"' does not exist.")
		return false
	case "Empty":
		fmt.Fprintln(io.Err, "\nConsumer group '"+g.Group+"' has no active members.")
	case "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling":
		fmt.Fprintln(io.Err, "\nWarning: Consumer group '"+g.Group+"' is rebalancing.")
	}
	return rows > 0
}

func (g groupDescription) printMembers(io tool.IO, verbose bool) {
	g.announce(io, len(g.Members))
	var static, upgraded, classic bool
	for _, m := range g.Members {
		static = static || m.InstanceID != ""
		if m.Upgraded != nil {
			upgraded, classic = upgraded || *m.Upgraded, classic || !*m.Upgraded
		}
	}
	t := newTable(
		growing("GROUP", 15), growing("CONSUMER-ID", 15), growing("GROUP-INSTANCE-ID", 17).when(static),
		growing("HOST", 15), growing("CLIENT-ID", 15), fixed("#PARTITIONS", 15),
		last("").when(!verbose), // Without --verbose, Kafka's lines end with a space.
		fixed("CURRENT-EPOCH", 15).when(verbose), growing("CURRENT-ASSIGNMENT", 20).when(verbose),
		fixed("TARGET-EPOCH", 15).when(verbose), growing("TARGET-ASSIGNMENT", 20).when(verbose),
		last("UPGRADED").when(verbose && upgraded && classic),
	)
	for _, m := range g.Members {
		t.add(g.Group, m.MemberID, m.InstanceID, m.Host, m.ClientID, m.partitions(), "",
			dash(m.Epoch), assignmentText(m.Assignment), dash(g.TargetEpoch), assignmentText(m.Target), dash(m.Upgraded))
	}
	fmt.Fprint(io.Out, "\n", t)
}

// assignmentText formats an assignment as topic:0,1;other:2.
func assignmentText(assignment map[string][]int32) string {
	var parts []string
	for topic, partitions := range assignment {
		sorted := slices.Sorted(slices.Values(partitions))
		parts = append(parts, topic+":"+tool.Join(sorted, ","))
	}
	if len(parts) == 0 {
		return "-"
	}
	slices.Sort(parts)
	return strings.Join(parts, ";")
}

func (g groupDescription) printState(io tool.IO, verbose bool) {
	if !g.announce(io, 1) {
		return
	}
	at := fmt.Sprintf("%s  (%d)", g.Coordinator.address(), g.Coordinator.ID)
	group, width := max(15, len(g.Group)), max(25, len(at))
	assignor := g.Assignor
	if assignor == "" {
		assignor = "-"
	}
	line := func(first, coordinator, strategy, state, epoch, target, members string) {
		text := fmt.Sprintf("\n%-*s %-*s %-20s %-20s ", group, first, width, coordinator, strategy, state)
		if verbose {
			text += fmt.Sprintf("%-15s %-25s ", epoch, target)
		}
		fmt.Fprint(io.Out, text+members)
	}
	line("GROUP", "COORDINATOR (ID)", "ASSIGNMENT-STRATEGY", "STATE", "GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH", "#MEMBERS")
	line(g.Group, at, assignor, g.State, dash(g.Epoch), dash(g.TargetEpoch), strconv.Itoa(len(g.Members)))
	fmt.Fprintln(io.Out)
}
