package groups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kadm"
)

// groupOffset is one partition that the group has an offset of, or that a member reads. Nil: there is none.
type groupOffset struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	Committed   *int64 `json:"currentOffset"`
	LeaderEpoch *int32 `json:"leaderEpoch,omitempty"`
	End         *int64 `json:"logEndOffset"`
	Lag         *int64 `json:"lag"`
	MemberID    string `json:"memberId"`
	Host        string `json:"host"`
	ClientID    string `json:"clientId"`
}

// addOffsets adds the partitions that members read, the member with the most first, and then the partitions that
// only have a committed offset.
func (c *groupsClient) addOffsets(ctx context.Context, g *groupDescription) error {
	committed, err := c.FetchOffsets(ctx, g.Group)
	if err != nil {
		return err
	}
	rows := []groupOffset{}
	taken := kadm.TopicsSet{}
	members := slices.Clone(g.Members)
	slices.SortStableFunc(members, func(a, b groupMember) int { return cmp.Compare(b.partitions(), a.partitions()) })
	for _, m := range members {
		var own []groupOffset
		for topic, partitions := range m.Assignment {
			for _, p := range partitions {
				taken.Add(topic, p)
				own = append(own, groupOffset{Topic: topic, Partition: p, MemberID: m.MemberID, Host: m.Host, ClientID: m.ClientID})
			}
		}
		sortOffsets(own)
		rows = append(rows, own...)
	}
	var free []groupOffset
	committed.Each(func(o kadm.OffsetResponse) {
		if o.Err == nil && o.At >= 0 && !taken.Lookup(o.Topic, o.Partition) {
			free = append(free, groupOffset{Topic: o.Topic, Partition: o.Partition, MemberID: "-", Host: "-", ClientID: "-"})
		}
	})
	sortOffsets(free)
	rows = append(rows, free...)
	ends, err := listFor(ctx, c.ListEndOffsets, rows)
	if err != nil {
		return err
	}
	for i := range rows {
		r := &rows[i]
		if o, ok := committed.Lookup(r.Topic, r.Partition); ok && o.Err == nil && o.At >= 0 {
			r.Committed = &o.At
			if o.LeaderEpoch >= 0 {
				r.LeaderEpoch = &o.LeaderEpoch
			}
		}
		if end, ok := ends.Lookup(r.Topic, r.Partition); ok && end.Err == nil {
			r.End = &end.Offset
			if r.Committed != nil {
				lag := end.Offset - *r.Committed
				r.Lag = &lag
			}
		}
	}
	g.Offsets = rows
	return nil
}

func sortOffsets(rows []groupOffset) {
	slices.SortFunc(rows, func(a, b groupOffset) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}

// listFor looks up offsets in the topics of the rows.
func listFor(ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error), rows []groupOffset) (kadm.ListedOffsets, error) {
	var topics []string
	for _, r := range rows {
		if !slices.Contains(topics, r.Topic) {
			topics = append(topics, r.Topic)
		}
	}
	if len(topics) == 0 {
		return nil, nil
	}
	return list(ctx, topics...)
}

func (g groupDescription) printOffsets(io tool.IO, verbose bool) {
	if len(g.Offsets) == 0 && g.Protocol != "" && g.Protocol != "consumer" {
		printGroupError(io, fmt.Sprintf("Group '%s' is not a consumer group (%s) and has no offsets. Use --members or --state.", g.Group, g.Protocol))
		return
	}
	if !g.announce(io, len(g.Offsets)) {
		return
	}
	group, topic, member, host := 15, 15, 15, 15
	for _, r := range g.Offsets {
		group, topic = max(group, len(g.Group)), max(topic, len(r.Topic))
		member, host = max(member, len(r.MemberID)), max(host, len(r.Host))
	}
	line := func(values ...any) {
		epoch := ""
		if verbose {
			epoch = fmt.Sprintf("%-15s ", values[3])
		}
		values = slices.Delete(values, 3, 4)
		head := fmt.Sprintf("%-*s %-*s %-10s ", group, values[0], topic, values[1], values[2])
		fmt.Fprintf(io.Out, "\n%s%s%-15s %-15s %-15s %-*s %-*s %s", head, epoch, values[3], values[4], values[5], member, values[6], host, values[7], values[8])
	}
	line("GROUP", "TOPIC", "PARTITION", "LEADER-EPOCH", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "CONSUMER-ID", "HOST", "CLIENT-ID")
	for _, r := range g.Offsets {
		line(g.Group, r.Topic, strconv.Itoa(int(r.Partition)), dash(r.LeaderEpoch), dash(r.Committed), dash(r.End), dash(r.Lag), r.MemberID, r.Host, r.ClientID)
	}
	fmt.Fprintln(io.Out)
}
