package cluster

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"gregor/internal/mirror"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// State is an immutable snapshot of the cluster, limited to what the user may see.
type State struct {
	ClusterID string
	// Controller is the id of the active controller in ZooKeeper mode. In KRaft mode it is the id
	// of an arbitrary broker.
	Controller int32
	Brokers    []Broker  // Brokers is sorted by id.
	Topics     []*Topic  // Topics is sorted by name.
	Groups     []Listing // Groups is sorted by name.
	Partitions int

	at           time.Time
	watchedSince time.Time // watchedSince is when tracking of the end offsets began.
	operations   int32     // operations is the bit set of the user's cluster permissions.
	sizes        lazy[Sizes]
	starts       lazy[Offsets]
	readings     lazy[Readings]
	mirrors      lazy[[]mirror.Mirror]
	byID         map[[16]byte]*Topic
}

// Broker is a registered broker.
type Broker struct {
	kmsg.DescribeClusterResponseBroker
	Down            bool // Down is set if the broker is fenced or unresponsive.
	Leads, Replicas int
	Rate            float64 // Rate is records per second into the partitions this broker leads.
}

// Topic is a topic with its partitions, in order.
type Topic struct {
	Name                     string
	ID                       [16]byte
	Internal                 bool
	Partitions               []*Partition
	Rate                     float64
	Active                   bool // Active is set if any partition is active.
	UnderReplicated, Offline int
}

// Partition contains a partition's metadata and its write rate.
type Partition struct {
	kmsg.MetadataResponseTopicPartition
	Topic  *Topic
	End    int64   // End is the high watermark, or -1 if unknown.
	Rate   float64 // records per second; see rateWindow
	Active bool    // Active is set if a record arrived within ActiveWindow.

	writtenAt time.Time
	// marks holds two earlier samples of the end offset. Rate is measured from the older one,
	// marks[0].
	marks [2]offsetSample
}

// IsOffline reports whether the partition has no leader.
func (p *Partition) IsOffline() bool { return p.Leader < 0 }

// IsUnderReplicated reports whether the partition has a leader, and a replica that is not in sync.
func (p *Partition) IsUnderReplicated() bool { return !p.IsOffline() && len(p.ISR) < len(p.Replicas) }

// lazy holds a part of a State that is fetched on first use.
type lazy[T any] struct {
	once  sync.Once
	value T
	err   error
}

func (l *lazy[T]) get(read func() (T, error)) (T, error) {
	l.once.Do(func() { l.value, l.err = read() })
	return l.value, l.err
}

// May reports whether the user may do an operation on the cluster.
func (s *State) May(op kmsg.ACLOperation) bool { return s.operations&(1<<op) != 0 }

// AllPartitions returns a new list of the partitions of all topics.
func (s *State) AllPartitions() []*Partition {
	all := make([]*Partition, 0, s.Partitions)
	for _, t := range s.Topics {
		all = append(all, t.Partitions...)
	}
	return all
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

// Up returns the ids of the brokers that are not down.
func (s *State) Up() (ids []int32) {
	for _, b := range s.Brokers {
		if !b.Down {
			ids = append(ids, b.NodeID)
		}
	}
	return ids
}

// Forget invalidates the cached state, so that the next call of State queries the cluster.
func (c *Client) Forget() {
	c.stateMu.Lock()
	defer c.stateMu.Unlock()
	c.stale = true
}

// State returns a recent snapshot of the cluster. Snapshots of larger clusters are cached for
// longer: about five seconds with 10,000 partitions. With quick=true, the snapshot of a large
// cluster may be up to a minute old. Use that for a page that refreshes itself right after loading.
func (c *Client) State(ctx context.Context, quick bool) (*State, error) {
	c.stateMu.Lock()
	defer c.stateMu.Unlock()
	if s := c.state; s != nil && !c.stale {
		maxAge := 900*time.Millisecond + time.Duration(s.Partitions+len(s.Groups))*400*time.Microsecond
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
	resp, err := request.DescribeCluster(ctx, c, request.ClusterOptions{Fenced: true, Operations: true}, Refusal)
	if err != nil {
		return err
	}
	s.ClusterID, s.Controller = resp.ClusterID, resp.ControllerID
	s.operations = resp.ClusterAuthorizedOperations
	for _, b := range resp.Brokers {
		s.Brokers = append(s.Brokers, Broker{DescribeClusterResponseBroker: b, Down: b.IsFenced})
	}
	slices.SortFunc(s.Brokers, func(a, b Broker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return nil
}

func (c *Client) readTopics(ctx context.Context, s *State) error {
	resp, err := request.AllMetadata(ctx, c)
	if err != nil {
		return err
	}
	for _, listed := range resp.Topics {
		if listed.Topic == nil || len(listed.Partitions) == 0 {
			continue
		}
		t := &Topic{Name: *listed.Topic, ID: listed.TopicID, Internal: listed.IsInternal}
		for _, described := range listed.Partitions {
			p := &Partition{MetadataResponseTopicPartition: described, Topic: t, End: -1}
			t.Partitions = append(t.Partitions, p)
			if p.IsOffline() {
				t.Offline++
			} else if p.IsUnderReplicated() {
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
