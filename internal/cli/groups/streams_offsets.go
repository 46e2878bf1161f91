package groups

import (
	"context"
	"errors"
	"maps"
	"slices"

	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

func (f *streamsTool) runReset(ctx context.Context, c *groupsClient) error {
	return f.resetEach(ctx, c, f.resetGroup, func(plan []plannedOffset) string {
		return planIn(plan, fixed("GROUP", 30), fixed("TOPIC", 30), fixed("PARTITION", 10), fixed("NEW-OFFSET", 15))
	})
}

func (f *streamsTool) resetGroup(ctx context.Context, c *groupsClient, group string, file []plannedOffset) ([]plannedOffset, error) {
	foreign := "One or more topics are not part of the group '" + group + "'."
	g, err := c.describeStreamsGroup(ctx, group, false)
	if errors.Is(err, kerr.GroupIDNotFound) && f.topic.Seen() {
		c.fail(foreign)
		return nil, nil
	}
	if err != nil || !c.mayReset(group, g.State) {
		return nil, err
	}
	committed, err := f.committed(ctx, c, g)
	if err != nil {
		return nil, err
	}
	lines, err := f.planGroup(ctx, c, group, file,
		func(context.Context, string) (map[ident.TopicPartition]int64, error) { return committed, nil })
	if err != nil || len(lines) == 0 && f.fromFile.Seen() {
		return nil, err
	}
	own := slices.Concat(g.InputTopics, topicsOf(ident.SortedPartitions(committed)))
	if f.topic.Seen() && slices.ContainsFunc(lines, func(l plannedOffset) bool { return !slices.Contains(own, l.Topic) }) {
		c.fail(foreign)
		return nil, nil
	}
	if !f.execute.Seen() {
		return lines, nil
	}
	if err := c.commitPlan(ctx, group, lines); err != nil {
		return nil, err
	}
	return lines, f.deleteAfterReset(ctx, c, g)
}

// committed returns the group's committed offsets; with --all-input-topics only those of input
// topics.
func (f *streamsTool) committed(ctx context.Context, c *groupsClient, g streamsGroup) (map[ident.TopicPartition]int64, error) {
	offsets, err := c.committed(ctx, g.Group)
	if f.allTopics.Seen() {
		maps.DeleteFunc(offsets, func(tp ident.TopicPartition, _ int64) bool { return !slices.Contains(g.InputTopics, tp.Topic) })
	}
	return offsets, err
}

func (f *streamsTool) runDeleteOffsets(ctx context.Context, c *groupsClient) error {
	if !f.allTopics.Seen() {
		return f.options.runDeleteOffsets(ctx, c)
	}
	g, err := c.describeStreamsGroup(ctx, f.group.Value(), false)
	if err != nil {
		return err
	}
	committed, err := f.committed(ctx, c, g)
	if err != nil {
		return err
	}
	return c.deleteOffsets(ctx, g.Group, ident.SortedPartitions(committed))
}
