package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// State is what a user may see of the cluster at one time. It does not change.
type State struct {
	ClusterID  string
	Controller int32     // the active one on ZooKeeper; otherwise just some broker
	Brokers    []Broker  // by id
	Topics     []*Topic  // by name
	Groups     []Listing // by name
	Partitions int

	at   time.Time
	byID map[[16]byte]*Topic
}

// Broker is a registered broker.
type Broker struct {
	kmsg.DescribeClusterResponseBroker
	Down            bool // it is fenced, or does not answer
	Leads, Replicas int
	Rate            float64 // records per second into the partitions that it leads
}

// Topic is a topic with its partitions, in order.
type Topic struct {
	Name                     string
	ID                       [16]byte
	Internal                 bool
	Partitions               []*Partition
	Rate                     float64
	UnderReplicated, Offline int
}

// Partition is a partition and its flow.
type Partition struct {
	kmsg.MetadataResponseTopicPartition
	Topic *Topic
	End   int64   // the high watermark; -1: unknown
	Rate  float64 // records per second since the state before
}

// Topic finds a topic, or returns nil.
func (s *State) Topic(name string) *Topic {
	if i, ok := slices.BinarySearchFunc(s.Topics, name, func(t *Topic, name string) int { return cmp.Compare(t.Name, name) }); ok {
		return s.Topics[i]
	}
	return nil
}

// Partition finds a partition, or returns nil. The topic may be nil.
func (t *Topic) Partition(index int32) *Partition {
	if t == nil || index < 0 || int(index) >= len(t.Partitions) {
		return nil
	}
	return t.Partitions[index]
}

// Up is the ids of the brokers that are not down.
func (s *State) Up() (ids []int32) {
	for _, b := range s.Brokers {
		if !b.Down {
			ids = append(ids, b.NodeID)
		}
	}
	return ids
}

// Forget has the next call of State ask the cluster.
func (c *Client) Forget() {
	c.stateMu.Lock()
	defer c.stateMu.Unlock()
	c.stale = true
}

// State returns a recent state. A larger cluster is asked less often: every five seconds with 10,000 partitions. With quick, the
// state of such a cluster may be a minute old. That is for a page which is updated as soon as it is shown.
func (c *Client) State(ctx context.Context, quick bool) (*State, error) {
	c.stateMu.Lock()
	defer c.stateMu.Unlock()
	if s := c.state; s != nil && !c.stale {
		maxAge := 900*time.Millisecond + time.Duration(s.Partitions)*400*time.Microsecond
		if quick && s.Partitions > 1000 {
			maxAge = max(maxAge, time.Minute)
		}
		if time.Since(s.at) < maxAge {
			return s, nil
		}
	}
	s := &State{byID: map[[16]byte]*Topic{}}
	if err := c.readBrokers(ctx, s); err != nil {
		return nil, err
	}
	if err := c.readTopics(ctx, s); err != nil {
		return nil, err
	}
	c.listGroups(ctx, s)
	c.readFlow(ctx, s, c.state)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	c.state, c.stale = s, false
	return s, nil
}

func (c *Client) readBrokers(ctx context.Context, s *State) error {
	resp, err := (&kmsg.DescribeClusterRequest{EndpointType: 1, IncludeFencedBrokers: true}).RequestWith(ctx, c)
	if err != nil {
		return err
	}
	s.ClusterID, s.Controller = resp.ClusterID, resp.ControllerID
	for _, b := range resp.Brokers {
		s.Brokers = append(s.Brokers, Broker{DescribeClusterResponseBroker: b, Down: b.IsFenced})
	}
	slices.SortFunc(s.Brokers, func(a, b Broker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return Refusal(resp.ErrorCode, resp.ErrorMessage)
}

func (c *Client) readTopics(ctx context.Context, s *State) error {
	resp, err := new(kmsg.MetadataRequest).RequestWith(ctx, c)
	if err != nil {
		return err
	}
	for _, listed := range resp.Topics {
		if listed.Topic == nil || len(listed.Partitions) == 0 {
			continue
		}
		t := &Topic{Name: *listed.Topic, ID: listed.TopicID, Internal: listed.IsInternal}
		for _, p := range listed.Partitions {
			t.Partitions = append(t.Partitions, &Partition{MetadataResponseTopicPartition: p, Topic: t, End: -1})
			if p.Leader < 0 {
				t.Offline++
			} else if len(p.ISR) < len(p.Replicas) {
				t.UnderReplicated++
			}
		}
		slices.SortFunc(t.Partitions, func(a, b *Partition) int { return cmp.Compare(a.Partition, b.Partition) })
		s.Topics, s.byID[t.ID] = append(s.Topics, t), t
		s.Partitions += len(t.Partitions)
	}
	slices.SortFunc(s.Topics, func(a, b *Topic) int { return cmp.Compare(a.Name, b.Name) })
	return nil
}

// readFlow adds the end offsets, and how fast they have moved since the state before, which may be nil.
func (c *Client) readFlow(ctx context.Context, s, before *State) {
	all := make([]*Partition, 0, s.Partitions)
	for _, t := range s.Topics {
		all = append(all, t.Partitions...)
	}
	ends := c.Offsets(ctx, s, all, Latest)
	s.at = time.Now()
	leads, replicas, rates := map[int32]int{}, map[int32]int{}, map[int32]float64{}
	for _, p := range all {
		p.End = ends.Of(p)
		if before != nil && s.at.After(before.at) {
			if old := before.byID[p.Topic.ID].Partition(p.Partition); old != nil && old.End >= 0 && p.End > old.End {
				p.Rate = float64(p.End-old.End) / s.at.Sub(before.at).Seconds()
			}
		}
		p.Topic.Rate += p.Rate
		if !p.Topic.Internal {
			rates[p.Leader] += p.Rate
		}
		leads[p.Leader]++
		for _, id := range p.Replicas {
			replicas[id]++
		}
	}
	for i := range s.Brokers {
		b := &s.Brokers[i]
		b.Leads, b.Replicas, b.Rate = leads[b.NodeID], replicas[b.NodeID], rates[b.NodeID]
	}
}
