package groups

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// groupOffset is a group's position in a partition that is assigned or has a committed offset.
// Pointer fields are nil if the value is unavailable.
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

// addOffsets fetches the committed offsets and the lag of a group, and stores them in g.
func (c *groupsClient) addOffsets(ctx context.Context, g *groupDescription) error {
	one := []groupDescription{*g}
	err := c.addAllOffsets(ctx, one)
	*g = one[0]
	return err
}

// addAllOffsets adds the offsets and lag of several groups, with one request per coordinator and
// leader. It fetches the log end offsets after the committed offsets, so that concurrent progress
// cannot yield a negative lag.
func (c *groupsClient) addAllOffsets(ctx context.Context, groups []groupDescription) (err error) {
	names, rows := make([]string, len(groups)), make([][]groupOffset, len(groups))
	for i, g := range groups {
		names[i] = g.Group
	}
	fetched := c.FetchManyOffsets(ctx, names...)
	for i := range groups {
		committed, ok := fetched[names[i]]
		// Fall back to a single-group OffsetFetch. It returns the exact error, and brokers before
		// Kafka 3.0 support no other form.
		if !ok || committed.Err != nil || errors.Is(committed.Fetched.Error(), kerr.TopicAuthorizationFailed) {
			if committed.Fetched, err = c.FetchOffsets(ctx, names[i]); err != nil {
				return err
			}
		}
		rows[i] = groups[i].offsetRows(committed.Fetched)
	}
	ends, err := listFor(ctx, c.ListEndOffsets, rows...)
	if err != nil {
		return err
	}
	for i := range groups {
		addLag(rows[i], ends)
		groups[i].Offsets = rows[i]
	}
	return nil
}

// offsetRows lists the assigned partitions, starting with the member that has the most, followed by
// the unassigned partitions that have a committed offset.
func (g *groupDescription) offsetRows(committed kadm.OffsetResponses) []groupOffset {
	count := 0
	for _, partitions := range committed {
		count += len(partitions)
	}
	rows := make([]groupOffset, 0, count)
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
	assigned := len(rows)
	committed.Each(func(o kadm.OffsetResponse) {
		if o.Err == nil && o.At >= 0 && !taken.Lookup(o.Topic, o.Partition) {
			rows = append(rows, groupOffset{Topic: o.Topic, Partition: o.Partition, MemberID: "-", Host: "-", ClientID: "-"})
		}
	})
	sortOffsets(rows[assigned:])
	for i := range rows {
		r := &rows[i]
		if o, ok := committed.Lookup(r.Topic, r.Partition); ok && o.Err == nil && o.At >= 0 {
			r.Committed = new(o.At)
			if o.LeaderEpoch >= 0 {
				r.LeaderEpoch = new(o.LeaderEpoch)
			}
		}
	}
	return rows
}

func addLag(rows []groupOffset, ends kadm.ListedOffsets) {
	for i := range rows {
		r := &rows[i]
		if end, ok := ends.Lookup(r.Topic, r.Partition); ok && end.Err == nil {
			r.End = new(end.Offset)
			if r.Committed != nil {
				lag := end.Offset - *r.Committed
				r.Lag = &lag
			}
		}
	}
}

func sortOffsets(rows []groupOffset) {
	slices.SortFunc(rows, func(a, b groupOffset) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}

// listFor fetches offsets for all topics in the given rows, with one call of list(ctx, topics...).
func listFor(
	ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error), tables ...[]groupOffset,
) (kadm.ListedOffsets, error) {
	topics := map[string]bool{}
	for _, rows := range tables {
		for _, r := range rows {
			topics[r.Topic] = true
		}
	}
	if len(topics) == 0 {
		return nil, nil
	}
	return list(ctx, slices.Sorted(maps.Keys(topics))...)
}

func (g groupDescription) printOffsets(io tool.IO, verbose bool) {
	if !g.announce(io, len(g.Offsets)) {
		return
	}
	group, topic, member, host := 15, 15, 15, 15
	for _, r := range g.Offsets {
		group, topic = max(group, len(g.Group)), max(topic, len(r.Topic))
		member, host = max(member, len(r.MemberID)), max(host, len(r.Host))
	}
	// This table may have millions of lines, so avoid fmt and write the table in one call.
	const epochColumn = 3
	widths := [...]int{group, topic, 10, 15, 15, 15, 15, member, host}
	text := make([]byte, 0, (len(g.Offsets)+1)*(group+topic+member+host+100))
	line := func(cells ...string) {
		text = append(text, '\n')
		for i, width := range widths {
			if verbose || i != epochColumn {
				text = append(text, cells[i]...)
				text = append(text, strings.Repeat(" ", 1+max(0, width-utf8.RuneCountInString(cells[i])))...)
			}
		}
		text = append(text, cells[len(widths)]...)
	}
	line("GROUP", "TOPIC", "PARTITION", "LEADER-EPOCH", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "CONSUMER-ID", "HOST", "CLIENT-ID")
	for _, r := range g.Offsets {
		line(g.Group, r.Topic, strconv.Itoa(int(r.Partition)), dash(r.LeaderEpoch),
			dash(r.Committed), dash(r.End), dash(r.Lag), r.MemberID, r.Host, r.ClientID)
	}
	_, _ = io.Out.Write(append(text, '\n'))
}
