package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/lag"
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
	Partition *Partition
	Offset    int64
	Lag       lag.Lag // Only Progress fills in the lag.

	told lag.Position
}

// Progress is how far a group has read.
type Progress struct {
	Positions []Position
	Lag       lag.Lag
	Trend     []int64 // Trend holds the total lags from this session's recent page views.
}

type trend struct {
	at   time.Time
	lags []int64
}

// Progress reads the offsets and the lag of a group.
func (c *Client) Progress(ctx context.Context, s *State, g Listing) (Progress, error) {
	byGroup, err := c.positions(ctx, s, batchOf(g))
	c.measure(ctx, s, byGroup)
	positions := byGroup[g.Name]
	slices.SortFunc(positions, func(a, b Position) int { return Compare(a.Partition, b.Partition) })
	progress := Progress{Positions: positions, Lag: lagOf(positions)}
	if err == nil {
		progress.Trend = c.remember(g.Name, s.at, progress.Lag.Records)
	}
	return progress, err
}

func lagOf(positions []Position) lag.Lag {
	lags := make([]lag.Lag, len(positions))
	for i, p := range positions {
		lags[i] = p.Lag
	}
	return lag.Sum(lags)
}

// measure fills in the lag of the positions whose leaders answer in time.
func (c *Client) measure(ctx context.Context, s *State, byGroup map[string][]Position) {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	var told []lag.Position
	var results []*lag.Lag
	for _, positions := range byGroup {
		for i := range positions {
			told = append(told, positions[i].told)
			results = append(results, &positions[i].Lag)
		}
	}
	up := s.Up()
	locate := func(name ident.TopicPartition) (ident.UUID, int32) {
		p := s.Topic(name.Topic).Partition(name.Partition)
		if !slices.Contains(up, p.Leader) {
			return p.Topic.ID, lag.Unknown
		}
		return p.Topic.ID, p.Leader
	}
	lags, _ := c.meter.Measure(ctx, lag.Cluster{Locate: locate, At: c.At}, told)
	for i, l := range lags {
		*results[i] = l
	}
}

func (c *Client) remember(group string, at time.Time, records int64) []int64 {
	if records < 0 {
		return nil
	}
	c.trendMu.Lock()
	defer c.trendMu.Unlock()
	t, known := c.trends[group]
	if !known && len(c.trends) >= 2*maxTrends {
		clear(c.trends)
	}
	if at.After(t.at) {
		t = trend{at, append(t.lags[max(0, len(t.lags)+1-trendPoints):], records)}
		c.trends[group] = t
	}
	return slices.Clip(t.lags) // Sharing is safe, because existing elements never change.
}

func (c *Client) positions(ctx context.Context, s *State, b batch) (map[string][]Position, error) {
	groups, err := c.askCoordinator(ctx, s, b)
	positions := map[string][]Position{}
	for _, g := range groups {
		err = cmp.Or(err, g.Err)
		for _, at := range g.Positions {
			if p := s.Topic(at.Topic).Partition(at.Partition); p != nil {
				positions[g.Name] = append(positions[g.Name], Position{p, at.Offset, lag.NotKnown(), at})
			}
		}
	}
	return positions, err
}

func (c *Client) askCoordinator(ctx context.Context, s *State, b batch) ([]lag.Group, error) {
	if b.groupType == "share" {
		return lag.Shared(ctx, c.At(b.coordinator), b.names)
	}
	return lag.Committed(ctx, c.At(b.coordinator), b.names, func(id ident.UUID) string {
		if t := s.byID[id]; t != nil {
			return t.Name
		}
		return ""
	})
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
