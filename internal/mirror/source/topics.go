package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/copier"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// View is what the source says about its brokers and topics.
type View struct {
	ClusterID string
	Brokers   []int32
	Topics    map[string]*Topic
}

// Topic is a topic of the source.
type Topic struct {
	mirror.SourceTopic
	Leaders    []Leader // Leaders has an entry for each partition.
	IsInternal bool
	Err        error
}

// Leader is the broker that leads a partition, or -1, with its leader epoch.
type Leader struct{ ID, Epoch int32 }

// Describe returns the named topics, or without names all that the user may describe.
func (c *Cluster) Describe(ctx context.Context, names ...string) (*View, error) {
	view, err := c.describeAt(ctx, mirror.AnyBroker, names)
	if err == nil {
		c.askWitnesses(view.Brokers)
	}
	return view, err
}

// DescribeAll returns all topics and partitions that any broker of the source knows, with their
// newest leaders. One broker may be cut off from the controller, and not know where clients write.
func (c *Cluster) DescribeAll(ctx context.Context) (*View, error) {
	all, err := c.Describe(ctx)
	if err != nil {
		return nil, err
	}
	return all.Widen(func(broker int32) (*View, error) { return c.describeAt(ctx, broker, nil) })
}

// Widen adds the view of each broker to v, and returns v.
func (v *View) Widen(describe func(broker int32) (*View, error)) (*View, error) {
	// The answers may add brokers to the list.
	for asked := 0; asked < len(v.Brokers); {
		brokers := v.Brokers[asked:]
		views, err := AskEach(brokers, func(broker int32) (*View, error) {
			view, err := describe(broker)
			if err != nil {
				return nil, fmt.Errorf("broker %d of the source: %w", broker, err)
			}
			return view, nil
		})
		if err != nil {
			return nil, err
		}
		asked += len(brokers)
		for _, view := range views {
			if err := v.add(view); err != nil {
				return nil, err
			}
		}
	}
	slices.Sort(v.Brokers)
	return v, nil
}

// add adds the brokers, topics, partitions and leaders that only the other view has.
func (v *View) add(other *View) error {
	for _, id := range other.Brokers {
		if !slices.Contains(v.Brokers, id) {
			v.Brokers = append(v.Brokers, id)
		}
	}
	for name, t := range other.Topics {
		switch known := v.Topics[name]; {
		case known != nil && known.ID != t.ID && !known.ID.IsZero() && !t.ID.IsZero():
			return fmt.Errorf("the brokers of the source have different ids for topic %s; try again when they agree", name)
		case known == nil:
			v.Topics[name] = t
		case known.Partitions < t.Partitions:
			t.takeNewerLeaders(known)
			v.Topics[name] = t
		default:
			known.takeNewerLeaders(t)
		}
	}
	return nil
}

// takeNewerLeaders takes the leaders with a higher epoch from a description with no more
// partitions.
func (t *Topic) takeNewerLeaders(other *Topic) {
	for i, leader := range other.Leaders {
		if leader.Epoch > t.Leaders[i].Epoch {
			t.Leaders[i] = leader
		}
	}
	t.Epoch = max(t.Epoch, other.Epoch)
}

func (c *Cluster) describeAt(ctx context.Context, broker int32, names []string) (*View, error) {
	req := request.NewMetadata(names...)
	if len(names) == 0 {
		req.Topics = nil
	}
	resp, err := req.RequestWith(ctx, c.To(broker))
	if err != nil {
		return nil, err
	}
	if err := c.learn(resp); err != nil {
		return nil, err
	}
	return ViewOf(resp), nil
}

// ViewOf converts a response of any cluster.
func ViewOf(resp *kmsg.MetadataResponse) *View {
	v := &View{ClusterID: clusterIDOf(resp), Brokers: brokersOf(resp), Topics: map[string]*Topic{}}
	for i := range resp.Topics {
		if name := resp.Topics[i].Topic; name != nil && metadata.ValidateTopicName(*name) == nil {
			v.Topics[*name] = topicOf(&resp.Topics[i])
		}
	}
	return v
}

// brokersOf returns the sorted ids of the brokers in a response.
func brokersOf(resp *kmsg.MetadataResponse) (ids []int32) {
	for _, b := range resp.Brokers {
		ids = append(ids, b.NodeID)
	}
	slices.Sort(ids)
	return ids
}

// IsInternal reports whether a topic belongs to the brokers of its cluster, and so is never copied.
func IsInternal(t *kmsg.MetadataResponseTopic) bool {
	return t.IsInternal || ident.IsOfBrokers(*t.Topic)
}

func topicOf(answer *kmsg.MetadataResponseTopic) *Topic {
	t := &Topic{SourceTopic: mirror.SourceTopic{Name: *answer.Topic, ID: answer.TopicID, Partitions: int32(len(answer.Partitions))}}
	t.IsInternal = IsInternal(answer)
	t.Err = Refusal(answer.ErrorCode, nil, "Read and DescribeConfigs on topic "+t.Name)
	if t.Err == nil && t.Partitions == 0 {
		t.Err = Refusal(kerr.LeaderNotAvailable.Code, nil, "")
	}
	t.Leaders = slices.Repeat([]Leader{{ID: -1, Epoch: -1}}, len(answer.Partitions))
	for _, p := range answer.Partitions {
		if p.Partition >= 0 && p.Partition < t.Partitions {
			t.Leaders[p.Partition] = Leader{p.Leader, p.LeaderEpoch}
			t.Epoch = max(t.Epoch, p.LeaderEpoch)
		}
	}
	return t
}

// NamesByID returns the names of the topics by their ids.
func (v *View) NamesByID() map[ident.UUID]string {
	names := make(map[ident.UUID]string, len(v.Topics))
	for name, t := range v.Topics {
		names[ident.UUID(t.ID)] = name
	}
	return names
}

// Locate returns the broker of the source that leads a partition.
func (v *View) Locate(key copier.Key) copier.Location {
	const kept = "The copy is kept as it is. Open it with gregor mirror failover --topics, or delete the topic here"
	var err error
	switch t := v.Topics[key.Topic]; {
	case t == nil || errors.Is(t.Err, kerr.UnknownTopicOrPartition):
		// A broker of the source may also just be late with a new topic.
		err = request.Transient(fmt.Errorf("the source has no topic %s, so it was deleted there. %s", key.Topic, kept))
	case t.Err != nil:
		err = t.Err
	case ident.UUID(t.ID) != key.TopicID && !key.TopicID.IsZero():
		err = fmt.Errorf("the source's topic was deleted and created again: it has the id %s, and had %s. %s, and it is copied anew",
			t.ID, key.TopicID, kept)
	case key.Partition >= t.Partitions:
		err = request.Transient(fmt.Errorf("the source's topic has only %d partitions", t.Partitions))
	case t.Leaders[key.Partition].ID < 0:
		err = request.Transient(errors.New("the partition has no leader at the source"))
	default:
		return copier.Location{Server: t.Leaders[key.Partition].ID}
	}
	return copier.Location{Server: -1, Err: err}
}

// Locate implements [copier.Source].
func (c *Cluster) Locate(ctx context.Context, keys []copier.Key) []copier.Location {
	names := make([]string, len(keys))
	for i, key := range keys {
		names[i] = key.Topic
	}
	slices.Sort(names)
	view, err := c.Describe(ctx, slices.Compact(names)...)
	locations := make([]copier.Location, len(keys))
	for i, key := range keys {
		locations[i] = copier.Location{Server: -1, Err: err}
		if err == nil {
			locations[i] = view.Locate(key)
		}
	}
	return locations
}

// Offset is the result of ListOffsets for one partition.
type Offset struct {
	Offset int64
	Err    error
}

// The isolation levels of ListOffsets.
const (
	Uncommitted int8 = 0
	Committed   int8 = 1
)

// ListOffsets asks the leaders of any cluster, side by side, for an offset of their partitions. The
// result has every partition.
func ListOffsets(
	ctx context.Context, client mirror.Client, byLeader map[int32][]ident.TopicPartition, timestamp int64, isolation int8,
) map[ident.TopicPartition]Offset {
	all := map[ident.TopicPartition]Offset{}
	var mu sync.Mutex
	var asking sync.WaitGroup
	for leader, partitions := range byLeader {
		asking.Go(func() {
			req := request.NewListOffsets(timestamp, partitions...)
			req.IsolationLevel = isolation
			offsets, err := request.ListOffsets(ctx, client(leader), req)
			mu.Lock()
			defer mu.Unlock()
			for _, p := range partitions {
				result := Offset{Offset: -1, Err: err}
				if err == nil {
					result.Offset, result.Err = offsets.Of(p)
				}
				all[p] = result
			}
		})
	}
	asking.Wait()
	return all
}

// Ends returns where the logs of the source end. A promotion relies on the result, so a leader that
// does not know of its successor must not be asked.
func (c *Cluster) Ends(ctx context.Context, keys []copier.Key) ([]mirror.End, error) {
	view, err := c.DescribeAll(ctx)
	if err != nil {
		return nil, err
	}
	ends := make([]mirror.End, len(keys))
	byLeader := map[int32][]ident.TopicPartition{}
	for i, key := range keys {
		ends[i].TopicPartition = ident.TopicPartition{Topic: key.Topic, Partition: key.Partition}
		if at := view.Locate(key); at.Err != nil {
			ends[i].Error = at.Err.Error()
		} else {
			byLeader[at.Server] = append(byLeader[at.Server], ends[i].TopicPartition)
		}
	}
	// Ask in this order, so that records which arrive in between do not look like a transaction.
	latest := ListOffsets(ctx, c.To, byLeader, request.Latest, Uncommitted)
	stable := ListOffsets(ctx, c.To, byLeader, request.Latest, Committed)
	for i := range ends {
		end := &ends[i]
		end.Offset, end.Stable = latest[end.TopicPartition].Offset, stable[end.TopicPartition].Offset
		for _, err := range []error{latest[end.TopicPartition].Err, stable[end.TopicPartition].Err} {
			if err != nil {
				end.Error = "the source does not say where the partition ends: " + err.Error()
			}
		}
	}
	return ends, nil
}
