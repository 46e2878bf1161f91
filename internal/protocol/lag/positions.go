package lag

import (
	"cmp"
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/protocol/wire"
)

// Group has the positions of one group. Those of the same topic are adjacent.
type Group struct {
	Name      string
	Positions []Position
	Err       error // why some or all positions are missing
	// LastUseMs is when a share group last had a running member, or 0. Only gregor tells that.
	LastUseMs int64
}

// Committed asks a coordinator for the positions of groups other than share groups. topicName
// resolves the ids by which newer responses name topics. Apache Kafka does not tell the times, the
// partitions without a commit, or the topics that are no longer read.
func Committed(ctx context.Context, coordinator kmsg.Requestor, names []string, topicName func(ident.UUID) string) ([]Group, error) {
	req := kmsg.NewPtrOffsetFetchRequest()
	for _, name := range names {
		g := kmsg.NewOffsetFetchRequestGroup()
		g.Group = name
		Ask(&g.UnknownTags)
		req.Groups = append(req.Groups, g)
	}
	resp, err := req.RequestWith(ctx, coordinator)
	if err != nil || len(resp.Groups) < len(names) {
		return nil, cmp.Or(err, request.ErrIncomplete)
	}
	var groups []Group
	for _, r := range resp.Groups {
		g := Group{Name: r.Group, Err: kerr.ErrorForCode(r.ErrorCode)}
		for _, t := range r.Topics {
			if t.Topic == "" {
				t.Topic = topicName(t.TopicID)
			}
			times := Get[Times](&t.UnknownTags, len(t.Partitions))
			for i, p := range t.Partitions {
				at := Position{TopicPartition: ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}, Offset: p.Offset}
				at.IsUnsubscribed = IsUnsubscribed(&t.UnknownTags)
				if len(times) == len(t.Partitions) {
					at.Times = times[i]
				}
				g.add(at, p.ErrorCode)
			}
		}
		groups = append(groups, g)
	}
	return groups, nil
}

// Shared asks a coordinator for the positions of share groups.
func Shared(ctx context.Context, coordinator kmsg.Requestor, names []string) ([]Group, error) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, name := range names {
		g := kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: name}
		wire.SetOwnUse(&g.UnknownTags)
		Ask(&g.UnknownTags)
		req.Groups = append(req.Groups, g)
	}
	resp, err := req.RequestWith(ctx, coordinator)
	if err != nil || len(resp.Groups) < len(names) {
		return nil, cmp.Or(err, request.ErrIncomplete)
	}
	var groups []Group
	for _, r := range resp.Groups {
		g := Group{Name: r.GroupID, Err: kerr.ErrorForCode(r.ErrorCode), LastUseMs: wire.LastUse(&r.UnknownTags)}
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				at := Position{TopicPartition: ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}, Offset: p.StartOffset}
				at.IsUnsubscribed = IsUnsubscribed(&t.UnknownTags)
				if resp.Version >= 1 && p.Lag >= 0 {
					at.Unfinished = new(p.Lag)
				}
				g.add(at, p.ErrorCode)
			}
		}
		groups = append(groups, g)
	}
	return groups, nil
}

func (g *Group) add(at Position, errorCode int16) {
	g.Err = cmp.Or(g.Err, kerr.ErrorForCode(errorCode))
	if errorCode == 0 && at.Topic != "" && (at.Offset >= 0 || at.AssignedMs > 0 && !neverCommits(g.Name)) {
		g.Positions = append(g.Positions, at)
	}
}

// neverCommits reports whether a group has a name that the console consumer or Apache Spark makes
// up. Both turn commits off for such a group, so a missing commit is no sign that the group hangs.
func neverCommits(group string) bool {
	number, isConsole := strings.CutPrefix(group, "console-consumer-")
	return isConsole && strings.Trim(number, "0123456789") == "" || strings.HasPrefix(group, "spark-kafka-source-")
}
