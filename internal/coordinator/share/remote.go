package share

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/coordinator"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	firstPause = 10 * time.Millisecond // before a request is sent again; it doubles
	// patience is how long one request may take. Then it goes to whoever leads by now.
	patience = 6 * time.Second
)

// await starts something, and waits for its callback.
func await[T any](ctx context.Context, start func(done func(T, error))) (none T, err error) {
	type answer struct {
		value T
		err   error
	}
	answered := make(chan answer, 1)
	start(func(value T, err error) { answered <- answer{value, err} })
	select {
	case a := <-answered:
		return a.value, a.err
	case <-time.After(patience):
		return none, kerr.RequestTimedOut
	case <-ctx.Done():
		return none, kerr.RequestTimedOut
	}
}

// SendFunc sends a request to another broker, and calls done with the answer.
type SendFunc func(broker int32, req kmsg.Request, done func(kmsg.Response, error))

func (send SendFunc) await(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	if broker == metadata.NoLeader {
		return nil, kerr.LeaderNotAvailable
	}
	return await(ctx, func(done func(kmsg.Response, error)) { send(broker, req, done) })
}

func (m *Manager) send(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	return m.o.Send.await(ctx, broker, req)
}

// State sends an event to its share coordinator. It tries again until there is one, or ctx ends.
func (m *Manager) State(ctx context.Context, e sharestate.Event) sharestate.Result {
	for pause := firstPause; ; pause = min(2*pause, time.Second/2) {
		r, err := m.stateOnce(ctx, &e)
		if err != nil {
			r = sharestate.Result{Err: kerr.CoordinatorNotAvailable, Text: "The share coordinator is not available: " + err.Error()}
		}
		lags := r.Err == kerr.UnknownTopicOrPartition && Exists(m.o.Image(), e.TopicID, e.Partition)
		if !lags && r.Err != kerr.CoordinatorNotAvailable && r.Err != kerr.NotCoordinator && r.Err != kerr.CoordinatorLoadInProgress {
			return r
		}
		clock.Sleep(ctx, pause)
		if ctx.Err() != nil {
			return r
		}
	}
}

// Exists reports whether the cluster has a partition.
func Exists(image *metadata.Image, topicID [16]byte, partition int32) bool {
	t := image.TopicByID(topicID)
	return t != nil && partition >= 0 && int(partition) < len(t.Partitions)
}

func (m *Manager) stateOnce(ctx context.Context, e *sharestate.Event) (sharestate.Result, error) {
	topic := m.o.Image().Topic(sharestate.Topic)
	if topic == nil {
		return sharestate.Result{}, fmt.Errorf("%s does not exist, check share.coordinator.state.topic.replication.factor: %w",
			sharestate.Topic, cmp.Or(m.o.Create(ctx, sharestate.Topic, nil), replica.ErrUnknownPartition))
	}
	partition := coordinator.PartitionOf(e.Key.String(), int32(len(topic.Partitions)))
	if leader := topic.Partitions[partition].Leader; leader != m.o.NodeID {
		resp, err := m.send(ctx, leader, e.Request())
		return sharestate.ResultOf(resp), err
	}
	select {
	case r := <-m.o.Coordinator.Submit(partition, *e):
		return r, nil
	case <-ctx.Done():
		return sharestate.Result{}, ctx.Err()
	}
}

// Coordinate answers a request of another broker to this broker's share coordinator, or takes its notice. It blocks.
func (m *Manager) Coordinate(req kmsg.Request) kmsg.Response {
	partitions := int32(1) // without the topic nobody is the coordinator
	if topic := m.o.Image().Topic(sharestate.Topic); topic != nil {
		partitions = int32(len(topic.Partitions))
	}
	// The first pass submits all events, so that they share their writes. The second collects the results.
	var results []<-chan sharestate.Result
	sharestate.Answer(req, func(e sharestate.Event) sharestate.Result {
		if !isNotice(e) {
			results = append(results, m.o.Coordinator.Submit(coordinator.PartitionOf(e.Key.String(), partitions), e))
		}
		return sharestate.Result{}
	})
	return sharestate.Answer(req, func(e sharestate.Event) sharestate.Result {
		var r sharestate.Result
		if !isNotice(e) {
			r = <-results[0]
			results = results[1:]
		}
		// A group coordinator of Apache Kafka sends no notices. The partitions that this broker leads need none.
		if isNotice(e) || e.Op == sharestate.Initialize || e.Op == sharestate.Delete {
			m.distrust(e.Group, ident.TopicIDPartition{TopicID: e.TopicID, Partition: e.Partition})
		}
		return r
	})
}

// produce writes a batch with acks=all.
func (m *Manager) produce(ctx context.Context, topic *metadata.Topic, partition int32, batch []byte) error {
	if leader := topic.Partitions[partition].Leader; leader != m.o.NodeID {
		resp, err := m.send(ctx, leader, &kmsg.ProduceRequest{Acks: replica.AcksAll, TimeoutMillis: 5000, Topics: []kmsg.ProduceRequestTopic{{
			Topic: topic.Name, TopicID: topic.ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch}},
		}}})
		if r, ok := resp.(*kmsg.ProduceResponse); ok && len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1 {
			return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
		}
		return cmp.Or(err, replica.ErrUnknownPartition)
	}
	p, err := m.o.Replicas.PartitionByID(topic.ID, partition)
	if err != nil {
		return err
	}
	a, err := p.AppendOwn(batch)
	if err != nil || a.Committed {
		return err
	}
	_, err = await(ctx, func(done func(any, error)) {
		p.AwaitCommit(a.LastOffset, a.LeaderEpoch, func(err error) { done(nil, err) })
	})
	return err
}

// EndOffset asks the leader of a partition for its high watermark.
func (m *Manager) EndOffset(ctx context.Context, topic string, partition int32) (int64, error) {
	if p := m.o.Image().Partition(topic, partition); p != nil && p.Leader != m.o.NodeID {
		resp, err := m.send(ctx, p.Leader, &kmsg.ListOffsetsRequest{ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{
			Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: partition, CurrentLeaderEpoch: -1, Timestamp: replica.LatestTimestamp}},
		}}})
		if r, ok := resp.(*kmsg.ListOffsetsResponse); ok && len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1 {
			return r.Topics[0].Partitions[0].Offset, kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
		}
		return -1, cmp.Or(err, replica.ErrUnknownPartition)
	}
	p, err := m.o.Replicas.Partition(topic, partition)
	if err != nil {
		return -1, err
	}
	found, err := p.ListOffset(replica.LatestTimestamp, replica.ReadUncommitted, replica.NoEpoch)
	return found.Offset, err
}
