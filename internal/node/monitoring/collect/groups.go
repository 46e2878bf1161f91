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
	"gregor/internal/protocol/lag"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// responseTimeout is how long a scrape waits for the groups' offsets, and then again for the
// partitions' leaders. Metrics that arrive later are omitted.
const responseTimeout = time.Second

// position is the progress of a group in one partition.
type position struct {
	group string
	lag.Position
	done int64 // records after the offset that a share group has finished
	// isCopied is set if only a mirror moves the offset, so that no consumer here is late.
	isCopied bool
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
	rebalances := s.Add("gregor_group_rebalances_total")
	addSorted(rebalances, "type", s.Broker.Groups.Rebalances())
	all := s.askCoordinators(ctx)
	s.lags(all, s.measure(ctx, all))
}

// lags adds the offset and the lag of consumer groups in each partition. The entries for the same
// group and topic must be adjacent in the slice.
func (s *scrape) lags(all []position, lags []lag.Lag) {
	offset := s.Add("kafka_consumergroup_current_offset")
	offsetSum := s.Add("kafka_consumergroup_current_offset_sum")
	offsets := s.Add("kafka_consumergroup_lag")
	lagSum := s.Add("kafka_consumergroup_lag_sum")
	seconds := s.Add("kafka_consumergroup_lag_seconds")
	deleted := s.Add("gregor_group_deleted_unread_offsets")
	var first int // the index at which the current topic begins
	var committed, offsetsInTopic int64
	for i, p := range all {
		topic := metrics.Label("consumergroup", p.group).With("topic", p.Topic)
		l := topic.With("partition", number(p.Partition))
		if p.Offset >= 0 {
			offset.Int(l, p.Offset)
			offsetsInTopic += p.Offset
			committed++
		}
		if lags[i].Offsets >= 0 {
			offsets.Int(l, lags[i].Offsets)
		}
		if lags[i].WaitMs >= 0 && !p.isCopied {
			seconds.Float(l, float64(lags[i].WaitMs)/1e3)
		}
		if i+1 < len(all) && all[i+1].group == p.group && all[i+1].Topic == p.Topic {
			continue
		}
		if committed > 0 {
			offsetSum.Int(topic, offsetsInTopic)
		}
		sum := lag.Sum(lags[first : i+1])
		if sum.Offsets >= 0 {
			lagSum.Int(topic, sum.Offsets)
		}
		if sum.Deleted > 0 && s.admit(weight(len(p.group))) {
			deleted.Int(topic, sum.Deleted)
		}
		first = i + 1
		committed = 0
		offsetsInTopic = 0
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
	for i, p := range all {
		if s.isReadOnlyCopy(p.Topic) {
			at, found := slices.BinarySearchFunc(groups, p.group, func(g group.Summary, id string) int { return strings.Compare(g.ID, id) })
			all[i].isCopied = found && groups[at].Members == 0
		}
	}
	s.groupStates(groups)
	return all
}

func (s *scrape) groupStates(groups []group.Summary) {
	members := s.Add("kafka_consumergroup_members")
	state := s.Add("gregor_group_info")
	epoch := s.Add("gregor_group_epoch")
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
	count := s.Add("gregor_groups")
	for l, n := range counts {
		count.Int(l, n)
	}
}

// committedPositions returns the offsets of all groups but share groups.
func (s *scrape) committedPositions(ctx context.Context, groups []group.Summary) (all []position) {
	var names []string
	for _, g := range groups {
		if g.Type != group.Share.String() {
			names = append(names, g.ID)
		}
	}
	answers, _ := lag.Committed(ctx, request.Func(s.fetchOffsets), names, func(ident.UUID) string { return "" })
	for _, g := range answers {
		partitions := map[string]int{}
		for _, p := range g.Positions {
			partitions[p.Topic]++
		}
		admitted := false
		for i, p := range g.Positions {
			if i == 0 || p.Topic != g.Positions[i-1].Topic {
				admitted = s.image.Topic(p.Topic) != nil && s.admitPositions(g.Name, partitions[p.Topic])
			}
			if admitted {
				all = append(all, position{group: g.Name, Position: p})
			}
		}
	}
	return all
}

// fetchOffsets gives an OffsetFetch request to this broker's coordinator, which names all topics.
func (s *scrape) fetchOffsets(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return request.Await(ctx, func(done func(kmsg.Response, error)) {
		s.Broker.Groups.OffsetFetch(group.Caller{}, req.(*kmsg.OffsetFetchRequest), func(r *kmsg.OffsetFetchResponse) { done(r, nil) })
	})
}

func (s *scrape) sharePositions(ctx context.Context, id string) (all []position) {
	resp := ask(ctx, func(done func(*kmsg.DescribeShareGroupOffsetsResponse)) {
		req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: id}}}
		lag.Ask(&req.Groups[0].UnknownTags)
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
				at := lag.Position{TopicPartition: ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}, Offset: r.StartOffset}
				at.IsUnsubscribed = lag.IsUnsubscribed(&t.UnknownTags)
				all = append(all, position{group: id, Position: at, done: int64(max(r.Completed, 0))})
			}
		}
	}
	return all
}
