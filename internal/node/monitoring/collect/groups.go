package collect

import (
	"context"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/metrics"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// responseTimeout is how long a scrape waits for the groups' offsets, and then again for the
// partitions' end offsets. Metrics that arrive later are omitted.
const responseTimeout = time.Second

// position is the progress of a group in one partition.
type position struct {
	group, topic string
	ident.TopicIDPartition
	offset int64
	done   int64 // records after offset that a share group has finished
}

// ask starts an asynchronous call and waits for its result. It returns nil if ctx ends first.
func ask[R any](ctx context.Context, start func(done func(*R))) *R {
	result, _ := request.Await(ctx, func(done func(*R, error)) {
		start(func(r *R) { done(r, nil) })
	})
	return result
}

// groups adds the metrics of the groups that this broker coordinates.
func (s *scrape) groups(ctx context.Context) {
	rebalances := s.Counter("gregor_group_rebalances_total", "New generations of classic groups, and new epochs of other groups.")
	addSorted(rebalances, "type", s.Broker.Groups.Rebalances())
	all := s.askCoordinators(ctx)
	s.lags(all, s.endOffsets(ctx, all))
}

// lags adds the offset and the lag of consumer groups in each partition. The entries for the same
// group and topic must be adjacent in the slice.
func (s *scrape) lags(all []position, ends map[ident.TopicIDPartition]int64) {
	offset := s.Gauge("kafka_consumergroup_current_offset", "The committed offset, or the start offset of a share group.")
	offsetSum := s.Gauge("kafka_consumergroup_current_offset_sum", "The sum of a group's offsets in a topic.")
	lag := s.Gauge("kafka_consumergroup_lag", "Offsets that a group has not finished.")
	lagSum := s.Gauge("kafka_consumergroup_lag_sum", "The lag of a group in all partitions of a topic that have a leader.")
	seconds := s.Gauge("kafka_consumergroup_lag_seconds", "How long the oldest unfinished record has waited.")
	histories := make(map[ident.TopicIDPartition]history, len(ends))
	for tp, end := range ends {
		histories[tp] = s.ends[tp]
		if end >= 0 {
			histories[tp] = s.ends[tp].with(point{s.now.UnixMilli(), end})
		}
	}
	s.ends = histories
	var offsetsInTopic, lagInTopic int64
	for i, p := range all {
		topic := metrics.Label("consumergroup", p.group).With("topic", p.topic)
		l := topic.With("partition", number(p.Partition))
		offset.Int(l, p.offset)
		offsetsInTopic += p.offset
		if end := ends[p.TopicIDPartition]; end >= 0 {
			behind := max(end-p.offset-p.done, 0)
			lagInTopic += behind
			lag.Int(l, behind)
			seconds.Float(l, histories[p.TopicIDPartition].age(p.offset))
		}
		if i+1 == len(all) || all[i+1].group != p.group || all[i+1].topic != p.topic {
			offsetSum.Int(topic, offsetsInTopic)
			lagSum.Int(topic, lagInTopic)
			offsetsInTopic = 0
			lagInTopic = 0
		}
	}
}

// weight returns how much a series counts against metrics.max.series. A series with very long
// labels counts several times, so that the size of the page is bounded too.
func weight(labelBytes int) int { return 1 + labelBytes/256 }

// admitPositions reports whether a group's metrics for one topic fit in metrics.max.series, and
// counts them if so. They are exported for all partitions or for none, because a sum over only some
// partitions would be wrong.
func (s *scrape) admitPositions(id string, partitions int) bool {
	const ofTopic, ofPartition = 2, 3
	return partitions > 0 && s.admit((ofTopic+ofPartition*partitions)*weight(len(id)))
}

// askCoordinators queries the groups that this broker coordinates. It adds the metrics about their
// states, and returns each group's offset in each partition.
func (s *scrape) askCoordinators(ctx context.Context) []position {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	answer := ask(ctx, func(done func(*[]group.Summary)) {
		s.Broker.Groups.Summaries(func(all []group.Summary) { done(&all) })
	})
	if answer == nil {
		return nil
	}
	groups := *answer
	slices.SortFunc(groups, func(a, b group.Summary) int { return strings.Compare(a.ID, b.ID) })
	all := s.committedPositions(ctx, groups)
	for _, g := range groups {
		if g.Type == group.Share.String() {
			all = append(all, s.sharePositions(ctx, g.ID)...)
		}
	}
	s.groupStates(groups)
	return all
}

func (s *scrape) groupStates(groups []group.Summary) {
	members := s.Gauge("kafka_consumergroup_members", "Members of a group.")
	state := s.Gauge("gregor_group_info", "The type and the state of a group.")
	epoch := s.Gauge("gregor_group_epoch", "The generation or the epoch of a group. Each rebalance raises it.")
	counts := map[metrics.Labels]int64{}
	for _, g := range groups {
		counts[metrics.Label("type", g.Type).With("state", g.State)]++
		if s.admit(3 * weight(len(g.ID))) {
			l := metrics.Label("consumergroup", g.ID)
			members.Int(l, int64(g.Members))
			state.Int(l.With("type", g.Type).With("state", g.State), 1)
			epoch.Int(l, int64(g.Epoch))
		}
	}
	count := s.Gauge("gregor_groups", "Groups that this broker coordinates.")
	for l, n := range counts {
		count.Int(l, n)
	}
}

// committedPositions returns the offsets of all groups but share groups.
func (s *scrape) committedPositions(ctx context.Context, groups []group.Summary) (all []position) {
	req := &kmsg.OffsetFetchRequest{}
	for _, g := range groups {
		if g.Type != group.Share.String() {
			req.Groups = append(req.Groups, kmsg.OffsetFetchRequestGroup{Group: g.ID, MemberEpoch: -1})
		}
	}
	resp := ask(ctx, func(done func(*kmsg.OffsetFetchResponse)) { s.Broker.Groups.OffsetFetch(group.Caller{}, req, done) })
	if resp == nil {
		return nil
	}
	for _, g := range resp.Groups {
		for _, t := range g.Topics {
			topic := s.image.Topic(t.Topic)
			committed := slices.DeleteFunc(t.Partitions, func(p kmsg.OffsetFetchResponseGroupTopicPartition) bool { return p.Offset < 0 })
			if topic == nil || !s.admitPositions(g.Group, len(committed)) {
				continue
			}
			for _, p := range committed {
				all = append(all, position{
					g.Group, t.Topic, ident.TopicIDPartition{TopicID: topic.ID, Partition: p.Partition}, p.Offset, 0,
				})
			}
		}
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
		if !s.admitPositions(id, len(t.Partitions)) {
			continue
		}
		for _, p := range t.Partitions {
			if ctx.Err() != nil {
				return all
			}
			r := s.Broker.Shares.State(ctx, sharestate.Event{
				Op:  sharestate.Summarize,
				Key: sharestate.Key{Group: id, TopicID: t.TopicID, Partition: p.Partition},
			})
			if r.Err == nil && r.StartOffset >= 0 {
				all = append(all, position{
					id, t.Topic, ident.TopicIDPartition{TopicID: t.TopicID, Partition: p.Partition},
					r.StartOffset, int64(max(r.Completed, 0)),
				})
			}
		}
	}
	return all
}

// endOffsets returns the high watermark of each position's partition, or -1 where it is unknown.
func (s *scrape) endOffsets(ctx context.Context, all []position) map[ident.TopicIDPartition]int64 {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	topics := make([]string, len(all))
	for i, p := range all {
		topics[i] = p.topic
	}
	byTopic := s.Broker.Shares.ListOffsetsWith(ctx, s.Broker.Send, topics, request.Latest)
	ends := map[ident.TopicIDPartition]int64{}
	for _, p := range all {
		ends[p.TopicIDPartition] = -1
		if offsets := byTopic[p.topic]; p.Partition >= 0 && int(p.Partition) < len(offsets) {
			ends[p.TopicIDPartition] = offsets[p.Partition]
		}
	}
	return ends
}
