package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// maxTrends limits how many groups of the console's group list get a lag history. The cache has
	// room for twice as many histories, because it also contains deleted groups and groups that
	// were viewed individually.
	maxTrends   = 5000
	trendPoints = 60
)

// Position is a group's offset and lag in one partition. -1 means unknown.
type Position struct {
	Partition   *Partition
	Offset, Lag int64
}

// Progress is how far a group has read.
type Progress struct {
	Positions []Position
	Lag       int64   // the sum of the known lags; -1 if none is known
	Trend     []int64 // Trend holds the total lags from this session's recent page views.
}

type trend struct {
	at   time.Time
	lags []int64
}

// Progress reads the offsets of a group.
func (c *Client) Progress(ctx context.Context, s *State, g Listing) (Progress, error) {
	byGroup, err := c.positions(ctx, s, batchOf(g))
	positions := byGroup[g.Name]
	slices.SortFunc(positions, func(a, b Position) int { return Compare(a.Partition, b.Partition) })
	progress := Progress{Positions: positions, Lag: lagOf(positions)}
	if err == nil {
		progress.Trend = c.remember(g.Name, s.at, progress.Lag)
	}
	return progress, err
}

func lagOf(positions []Position) int64 {
	lag := int64(-1)
	for _, p := range positions {
		if p.Lag >= 0 {
			lag = max(0, lag) + p.Lag
		}
	}
	return lag
}

func (c *Client) remember(group string, at time.Time, lag int64) []int64 {
	if lag < 0 {
		return nil
	}
	c.trendMu.Lock()
	defer c.trendMu.Unlock()
	t, known := c.trends[group]
	if !known && len(c.trends) >= 2*maxTrends {
		clear(c.trends)
	}
	if at.After(t.at) {
		t = trend{at, append(t.lags[max(0, len(t.lags)+1-trendPoints):], lag)}
		c.trends[group] = t
	}
	return slices.Clip(t.lags) // Sharing is safe, because existing elements never change.
}

func (c *Client) positions(ctx context.Context, s *State, b batch) (map[string][]Position, error) {
	if b.groupType == "share" {
		return sharePositions(ctx, c.At(b.coordinator), s, b.names)
	}
	return committedPositions(ctx, c.At(b.coordinator), s, b.names)
}

func committedPositions(ctx context.Context, at kmsg.Requestor, s *State, names []string) (map[string][]Position, error) {
	var req kmsg.OffsetFetchRequest
	for _, name := range names {
		req.Groups = append(req.Groups, kmsg.OffsetFetchRequestGroup{Group: name, MemberEpoch: -1})
	}
	resp, err := req.RequestWith(ctx, at)
	if err != nil {
		return nil, err
	}
	positions := map[string][]Position{}
	for _, g := range resp.Groups {
		err = cmp.Or(err, Refusal(g.ErrorCode, nil))
		for _, t := range g.Topics {
			topic := cmp.Or(s.byID[t.TopicID], s.Topic(t.Topic))
			for _, o := range t.Partitions {
				if p := topic.Partition(o.Partition); p != nil && o.Offset >= 0 {
					positions[g.Group] = append(positions[g.Group], p.position(o.Offset))
				}
			}
		}
	}
	return positions, err
}

func (p *Partition) position(offset int64) Position {
	if p.End < 0 {
		return Position{p, offset, -1}
	}
	return Position{p, offset, max(0, p.End-offset)}
}

func sharePositions(ctx context.Context, at kmsg.Requestor, s *State, names []string) (map[string][]Position, error) {
	var req kmsg.DescribeShareGroupOffsetsRequest
	for _, name := range names {
		req.Groups = append(req.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: name})
	}
	resp, err := req.RequestWith(ctx, at)
	if err != nil {
		return nil, err
	}
	positions := map[string][]Position{}
	for _, g := range resp.Groups {
		err = cmp.Or(err, Refusal(g.ErrorCode, g.ErrorMessage))
		for _, t := range g.Topics {
			for _, o := range t.Partitions {
				if p := s.Topic(t.Topic).Partition(o.Partition); p != nil && o.ErrorCode == 0 {
					positions[g.GroupID] = append(positions[g.GroupID], Position{p, o.StartOffset, o.Lag})
				}
			}
		}
	}
	return positions, err
}

// Reset sets a group's offsets in one topic. offsets is indexed by partition. The group must have
// no members.
func (c *Client) Reset(ctx context.Context, g Listing, topic *Topic, offsets map[int32]int64) error {
	if g.Type == "share" {
		return c.resetShare(ctx, g, topic, offsets)
	}
	t := kmsg.OffsetCommitRequestTopic{Topic: topic.Name, TopicID: topic.ID}
	for i, offset := range offsets {
		t.Partitions = append(t.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: i, Offset: offset, LeaderEpoch: -1})
	}
	req := kmsg.OffsetCommitRequest{Group: g.Name, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{t}}
	resp, err := req.RequestWith(ctx, c.At(g.Coordinator))
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, Refusal(p.ErrorCode, nil))
		}
	}
	return err
}

func (c *Client) resetShare(ctx context.Context, g Listing, topic *Topic, offsets map[int32]int64) error {
	t := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: topic.Name}
	for i, offset := range offsets {
		t.Partitions = append(t.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: i, StartOffset: offset})
	}
	req := kmsg.AlterShareGroupOffsetsRequest{GroupID: g.Name, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{t}}
	resp, err := req.RequestWith(ctx, c.At(g.Coordinator))
	if err != nil {
		return err
	}
	err = Refusal(resp.ErrorCode, resp.ErrorMessage)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, Refusal(p.ErrorCode, p.ErrorMessage))
		}
	}
	return err
}
