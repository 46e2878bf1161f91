package check

import (
	"context"
	"maps"
	"slices"
	"time"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

const (
	// leaderTimeout is how long the check waits for a partition's leader before it skips the
	// partition.
	leaderTimeout = 5 * time.Second
)

// logs holds the offsets that leaders report for tiered partitions. In the map keys, the topic name
// is left empty.
type logs struct {
	partitions []tiered.Partition
	names      map[metadata.UUID]string // current topic names, by topic id
	localStart map[tiered.Partition]int64
	start      map[tiered.Partition]int64
	// doubt contains the partitions whose remote log metadata may be incomplete, each with the
	// reason. For these partitions, a fully uploaded segment is kept in the store even if the
	// metadata does not list it, because it may still be needed.
	doubt map[tiered.Partition]string
}

// readLogs fetches the local log start offset of each partition. It must run before the remote
// segment metadata is refreshed. Otherwise a segment could be uploaded and deleted locally in
// between, and would seem to be missing.
func (c *Check) readLogs(ctx context.Context) error {
	cluster, err := c.client.DescribeAll(ctx)
	if err != nil {
		return err
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(cluster.Topics)), func(name string) bool { return !c.covers(name) })
	settings, err := c.client.TopicSettings(ctx, names, config.TieredKey, metadata.RestoreKey, metadata.RemoteNameKey)
	if err != nil {
		return err
	}
	c.logs.doubt = map[tiered.Partition]string{}
	c.logs.names = map[metadata.UUID]string{}
	for _, name := range names {
		if !config.IsTiered(settings[name]) {
			continue
		}
		isRestoring := settings[name][metadata.RestoreKey] != ""
		if isRestoring {
			c.note("The restore of topic %s has not ended. Run gregor tiered restore --execute again.", name)
		}
		topic := cluster.Topics[name]
		c.logs.names[topic.ID] = name
		remoteName := metadata.RemoteName(name, settings[name])
		if !c.covers(remoteName) {
			c.note("Topic %s has the name %s in the store. Name that too, to check its objects.", name, remoteName)
		}
		for i := range topic.Leaders {
			p := tiered.Partition{Topic: remoteName, TopicID: topic.ID, Index: int32(i)}
			if isRestoring {
				c.logs.doubt[p.Unnamed()] = "its topic is being restored"
			} else {
				c.logs.partitions = append(c.logs.partitions, p)
			}
		}
	}
	c.logs.localStart, err = c.offsets(ctx, c.logs.partitions, request.EarliestLocal)
	if err != nil {
		c.note("Not all partitions were searched for gaps: %v.", err)
	}
	return ctx.Err()
}

// findGaps fetches the log start offsets, and reports the offset ranges that no segment covers.
//
// It must run after the remote segment metadata is refreshed. A leader raises the log start offset
// before it deletes an expired segment. So if the metadata already lacks the segment, the offset
// fetched here is beyond it, and no false gap appears.
func (c *Check) findGaps(ctx context.Context) error {
	answered := slices.SortedFunc(maps.Keys(c.logs.localStart), comparePartitions)
	var err error
	c.logs.start, err = c.offsets(ctx, answered, request.Earliest)
	if err != nil {
		c.note("Not all partitions were searched for gaps: %v.", err)
	}
	for _, p := range c.logs.partitions {
		start, hasAnswered := c.logs.start[p.Unnamed()]
		if !hasAnswered {
			c.logs.doubt[p.Unnamed()] = "its partition has no leader that answers"
			continue
		}
		gaps := gapsIn(c.catalog.View(p), start, c.logs.localStart[p.Unnamed()])
		if len(gaps) > 0 {
			c.logs.doubt[p.Unnamed()] = "its partition has a gap, which it may fill"
			c.Gaps = append(c.Gaps, gaps...)
		}
	}
	return ctx.Err()
}

// gapsIn returns the ranges within [start, end) that no finished segment covers.
func gapsIn(view catalog.View, start, end int64) []Gap {
	p := view.Partition()
	var gaps []Gap
	next := start
	addUpTo := func(offset int64) {
		if offset > next {
			gaps = append(gaps, Gap{Topic: p.Topic, Partition: p.Index, First: next, Last: offset - 1})
		}
	}
	for s := range view.All() {
		if s.State == tiered.CopyFinished {
			addUpTo(min(s.First, end))
			next = max(next, s.Last+1)
		}
	}
	addUpTo(end)
	return gaps
}
