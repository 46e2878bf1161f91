package collect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/metrics"
	"gregor/internal/replica"
	"gregor/internal/share"
)

// patience is how long a scrape waits for coordinators, and then for leaders. What they have not said by then is left out.
const patience = time.Second

// position is how far a group has come in a partition.
type position struct {
	group, topic string
	share.TopicPartition
	offset int64
	done   int64 // records after offset that a share group has finished
}

// ask returns nil if done is not called in time.
func ask[R any](ctx context.Context, start func(done func(*R))) *R {
	answered := make(chan *R, 1)
	start(func(r *R) { answered <- r })
	select {
	case r := <-answered:
		return r
	case <-ctx.Done():
		return nil
	}
}

// groups has the groups that this broker coordinates.
func (s *scrape) groups(ctx context.Context) {
	all := s.positions(ctx)
	ends := s.endOffsets(ctx, all)
	offset := s.Gauge("kafka_consumergroup_current_offset", "The committed offset, or the start offset of a share group.")
	lag := s.Gauge("kafka_consumergroup_lag", "Offsets that a group has not finished.")
	seconds := s.Gauge("kafka_consumergroup_lag_seconds", "How long the oldest unfinished record has waited.")
	histories := make(map[share.TopicPartition]history, len(ends))
	for tp, end := range ends {
		if histories[tp] = s.ends[tp]; end >= 0 {
			histories[tp] = s.ends[tp].with(point{s.now.UnixMilli(), end})
		}
	}
	s.ends = histories
	for _, p := range all {
		l := metrics.Label("consumergroup", p.group).With("topic", p.topic).With("partition", number(p.Partition))
		if offset.Int(l, p.offset); ends[p.TopicPartition] >= 0 {
			lag.Int(l, max(ends[p.TopicPartition]-p.offset-p.done, 0))
			seconds.Float(l, histories[p.TopicPartition].age(p.offset))
		}
	}
}

// weight is what a series counts for metrics.max.series. One with very long labels counts as several, so that the page has a limit too.
func weight(labelBytes int) int { return 1 + labelBytes/256 }

func (s *scrape) positions(ctx context.Context) (all []position) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	list := ask(ctx, func(done func(*kmsg.ListGroupsResponse)) {
		s.Broker.Groups.ListGroups(group.Caller{}, &kmsg.ListGroupsRequest{}, done)
	})
	if list == nil {
		return nil
	}
	slices.SortFunc(list.Groups, func(a, b kmsg.ListGroupsResponseGroup) int { return strings.Compare(a.Group, b.Group) })
	states, req := map[metrics.Labels]int64{}, &kmsg.OffsetFetchRequest{}
	var shared []string
	for _, g := range list.Groups {
		if states[metrics.Label("type", g.GroupType).With("state", g.GroupState)]++; g.GroupType == group.Share.String() {
			shared = append(shared, g.Group)
		} else {
			req.Groups = append(req.Groups, kmsg.OffsetFetchRequestGroup{Group: g.Group, MemberEpoch: -1})
		}
	}
	count := s.Gauge("gregor_groups", "Groups that this broker coordinates.")
	for l, n := range states {
		count.Int(l, n)
	}
	resp := ask(ctx, func(done func(*kmsg.OffsetFetchResponse)) { s.Broker.Groups.OffsetFetch(group.Caller{}, req, done) })
	for _, g := range cmp.Or(resp, &kmsg.OffsetFetchResponse{}).Groups {
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if topic := s.image.Topic(t.Topic); topic != nil && p.Offset >= 0 && s.admit(3*weight(len(g.Group))) {
					all = append(all, position{g.Group, t.Topic, share.TopicPartition{TopicID: topic.ID, Partition: p.Partition}, p.Offset, 0})
				}
			}
		}
	}
	for _, id := range shared {
		all = append(all, s.sharePositions(ctx, id)...)
	}
	return all
}

func (s *scrape) sharePositions(ctx context.Context, id string) (all []position) {
	resp := ask(ctx, func(done func(*kmsg.DescribeShareGroupOffsetsResponse)) {
		req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: id}}}
		s.Broker.Groups.Describe(group.Share, id, req, func(resp kmsg.Response, _ *kerr.Error) {
			r, _ := resp.(*kmsg.DescribeShareGroupOffsetsResponse)
			done(r)
		})
	})
	if resp == nil {
		return nil
	}
	for _, t := range resp.Groups[0].Topics {
		for _, p := range t.Partitions {
			if ctx.Err() != nil || !s.admit(3*weight(len(id))) {
				continue
			}
			r := s.Broker.Shares.State(ctx, sharestate.Event{Op: sharestate.Summarize, Key: sharestate.Key{Group: id, TopicID: t.TopicID, Partition: p.Partition}})
			if r.Err == nil && r.StartOffset >= 0 {
				all = append(all, position{id, t.Topic, share.TopicPartition{TopicID: t.TopicID, Partition: p.Partition}, r.StartOffset, int64(max(r.Completed, 0))})
			}
		}
	}
	return all
}

// endOffsets returns the high watermarks, -1 where they are unknown.
func (s *scrape) endOffsets(ctx context.Context, all []position) map[share.TopicPartition]int64 {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	topics := make([]string, len(all))
	for i, p := range all {
		topics[i] = p.topic
	}
	byTopic := s.Broker.Shares.ListOffsetsWith(ctx, s.Broker.Send, topics, replica.LatestTimestamp)
	ends := map[share.TopicPartition]int64{}
	for _, p := range all {
		ends[p.TopicPartition] = -1
		if offsets := byTopic[p.topic]; p.Partition >= 0 && int(p.Partition) < len(offsets) {
			ends[p.TopicPartition] = offsets[p.Partition]
		}
	}
	return ends
}
