package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareOffset is a share group's position in one partition. Pointer fields are nil while the broker
// has no value.
type shareOffset struct {
	ident.TopicPartition
	Start       *int64 `json:"startOffset"`
	LeaderEpoch *int32 `json:"leaderEpoch,omitempty"`
	Lag         *int64 `json:"lag"`
}

// known returns a pointer to n, or nil if n is negative, which means "none" in a response.
func known[T int32 | int64](n T) *T {
	if n < 0 {
		return nil
	}
	return &n
}

// shareOffsets returns the offsets of a share group, sorted by partition.
func (c *groupsClient) shareOffsets(ctx context.Context, group string) ([]shareOffset, error) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}
	resp, _, err := askCoordinator(ctx, c, group, req, func(r *kmsg.DescribeShareGroupOffsetsResponse) error {
		if len(r.Groups) == 0 {
			return notAnswered(group)
		}
		return refusal(r.Groups[0].ErrorCode, r.Groups[0].ErrorMessage)
	})
	if err != nil {
		return nil, err
	}
	var offsets []shareOffset
	for _, t := range resp.Groups[0].Topics {
		for _, p := range t.Partitions {
			o := shareOffset{TopicPartition: ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}}
			if err := tool.Answer(p.ErrorCode, p.ErrorMessage); err != nil {
				fmt.Fprintf(c.io.Err, "WARN The offset of group %s in %s is left out: %v\n", group, o.TopicPartition, err)
				c.failed = true
				continue
			}
			if p.StartOffset >= 0 {
				o.Start, o.LeaderEpoch, o.Lag = &p.StartOffset, known(p.LeaderEpoch), known(p.Lag)
			}
			offsets = append(offsets, o)
		}
	}
	slices.SortFunc(offsets, func(a, b shareOffset) int { return ident.TopicPartition.Compare(a.TopicPartition, b.TopicPartition) })
	return offsets, nil
}

// startOffsets implements currentOffsets for a share group.
func (c *groupsClient) startOffsets(ctx context.Context, group string) (map[ident.TopicPartition]int64, error) {
	offsets, err := c.shareOffsets(ctx, group)
	starts := map[ident.TopicPartition]int64{}
	for _, o := range offsets {
		starts[o.TopicPartition] = -1
		if o.Start != nil {
			starts[o.TopicPartition] = *o.Start
		}
	}
	return starts, err
}

func (f *shareTool) runReset(ctx context.Context, c *groupsClient) error {
	return f.resetEach(ctx, c, f.resetGroup, planTable)
}

// resetGroup resets the start offsets of a share group. A nonexistent group is created, so that its
// first member starts at the chosen offsets.
func (f *shareTool) resetGroup(ctx context.Context, c *groupsClient, group string, file []plannedOffset) ([]plannedOffset, error) {
	switch g, err := c.describeShareGroup(ctx, group); {
	case errors.Is(err, kerr.GroupIDNotFound):
	case err != nil:
		return nil, err
	case !inactive(g.State):
		return nil, &tool.ExitError{
			Code: 1,
			Err:  fmt.Errorf("Share group '%s' is not empty.\nStop its consumers first: --describe --members shows them.", group),
		}
	}
	lines, err := f.planGroup(ctx, c, group, file, c.startOffsets)
	if err != nil || !f.execute.Seen() || len(lines) == 0 {
		return lines, err
	}
	return lines, c.setStartOffsets(ctx, group, lines)
}

// setStartOffsets sets the start offsets of a share group. The given offsets must be sorted by
// topic.
func (c *groupsClient) setStartOffsets(ctx context.Context, group string, lines []plannedOffset) error {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = group
	for i, l := range lines {
		if i == 0 || lines[i-1].Topic != l.Topic {
			req.Topics = append(req.Topics, kmsg.AlterShareGroupOffsetsRequestTopic{Topic: l.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: l.Partition, StartOffset: l.Offset})
	}
	resp, _, err := askCoordinator(ctx, c, group, req, func(r *kmsg.AlterShareGroupOffsetsResponse) error {
		return tool.Answer(r.ErrorCode, r.ErrorMessage)
	})
	failed := partitionsOf(lines)
	if err == nil {
		failed = nil
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 {
					err = tool.Answer(p.ErrorCode, p.ErrorMessage)
					failed = append(failed, ident.TopicPartition{Topic: t.Topic, Partition: p.Partition})
				}
			}
		}
	}
	if tool.IsBrokerAnswer(err) {
		return &answeredError{err.Error() + " " + notAltered(failed)}
	}
	return err
}

func (f *shareTool) runDeleteOffsets(ctx context.Context, c *groupsClient) error {
	topics := sortedSet(f.topic.Values())
	req := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
	req.GroupID = f.group.Value()
	for _, topic := range topics {
		if name, _, some := strings.Cut(topic, ":"); some {
			return tool.Usagef("The offsets of a share group are deleted for whole topics: give --topic %s without partitions.",
				words.Command(name))
		}
		req.Topics = append(req.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: topic})
	}
	resp, _, refused := askCoordinator(ctx, c, req.GroupID, req, func(r *kmsg.DeleteShareGroupOffsetsResponse) error {
		return tool.Answer(r.ErrorCode, r.ErrorMessage)
	})
	results := map[string]error{}
	switch {
	case refused == nil:
		for _, t := range resp.Topics {
			results[t.Topic] = tool.Answer(t.ErrorCode, t.ErrorMessage)
		}
	case tool.IsBrokerAnswer(refused):
		printGroupError(c.io, refused.Error())
	default:
		return refused
	}
	t := newTable(growing("TOPIC", 15), last("STATUS"))
	for _, topic := range topics {
		err, answered := results[topic]
		if !answered {
			err = cmp.Or(refused, errors.New("The coordinator's response does not have this topic."))
		}
		c.noteDeletion(err)
		if err != nil {
			t.add(topic, "Error: "+err.Error())
			continue
		}
		t.add(topic, "Successful")
	}
	fmt.Fprint(c.io.Out, "\n", t)
	return nil
}
