package groups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func (f *options) runDeleteOffsets(ctx context.Context, c *groupsClient) error {
	partitions, err := c.expandTopics(ctx, f.topic.Values(), false)
	if err != nil {
		return err
	}
	return c.deleteOffsets(ctx, f.group.Value(), partitions)
}

// deleteOffsets deletes committed offsets and prints the result. Partition -1 stands for a topic
// that does not exist.
func (c *groupsClient) deleteOffsets(ctx context.Context, group string, partitions []ident.TopicPartition) error {
	set := kadm.TopicsSet{}
	for _, tp := range partitions {
		if tp.Partition >= 0 {
			set.Add(tp.Topic, tp.Partition)
		}
	}
	results := kadm.DeleteOffsetsResponses{}
	var top error
	if len(set) > 0 {
		results, top = c.DeleteOffsets(ctx, group, set)
	}
	if top != nil && !tool.IsBrokerAnswer(top) {
		return top
	}
	status, failed := map[ident.TopicPartition]error{}, false
	for _, tp := range partitions {
		err := top
		if tp.Partition < 0 {
			err = kerr.UnknownTopicOrPartition
		} else if top == nil {
			err, _ = results.Lookup(tp.Topic, tp.Partition)
		}
		status[tp], failed = err, failed || err != nil
		c.noteDeletion(err)
	}
	switch {
	case top != nil:
		printGroupError(c.io, tool.KafkaMessage(top, nil))
	case failed:
		printGroupError(c.io, "Encountered some partition-level error, see the follow-up details.")
	default:
		fmt.Fprintf(c.io.Out, "Request succeeded for deleting offsets from group %s.\n", group)
	}
	slices.SortFunc(partitions, func(a, b ident.TopicPartition) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	width := 15
	for _, tp := range partitions {
		width = max(width, len(tp.Topic))
	}
	fmt.Fprintf(c.io.Out, "\n%-*s %-10s %-15s", width, "TOPIC", "PARTITION", "STATUS")
	for _, tp := range partitions {
		partition, text := strconv.Itoa(int(tp.Partition)), "Successful"
		if tp.Partition < 0 {
			partition = "-"
		}
		if err := status[tp]; err != nil {
			text = "Error: " + tool.JavaError(err, nil)
		}
		fmt.Fprintf(c.io.Out, "\n%-*s %-10s %-15s", width, tp.Topic, partition, text)
	}
	fmt.Fprintln(c.io.Out)
	return nil
}
