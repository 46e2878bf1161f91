package share

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/coordinator"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	firstPause = 10 * time.Millisecond // the first pause of the backoff between retries
	// requestTimeout limits how long one attempt waits for a response, or for its write to be
	// committed.
	requestTimeout = 6 * time.Second
	// produceTimeout is the timeout in the Produce requests that are sent to other brokers.
	produceTimeout = 5 * time.Second
)

// SendFunc sends a request to another broker, and calls done with the answer.
type SendFunc func(broker int32, req kmsg.Request, done func(kmsg.Response, error))

// to returns a requestor that sends to one broker, and waits at most requestTimeout for each
// response.
func (send SendFunc) to(broker int32) request.Func {
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		if broker == metadata.NoLeader {
			return nil, kerr.LeaderNotAvailable
		}
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		resp, err := request.Await(ctx, func(done func(kmsg.Response, error)) { send(broker, req, done) })
		return resp, asTimeout(ctx, err)
	}
}

// asTimeout returns REQUEST_TIMED_OUT if err is the error of ctx, and err otherwise.
func asTimeout(ctx context.Context, err error) error {
	if err != nil && errors.Is(err, ctx.Err()) {
		return kerr.RequestTimedOut
	}
	return err
}

func (m *Manager) send(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	return m.o.Send.to(broker).Request(ctx, req)
}

// State sends an event to its share coordinator, and returns the result. While the coordinator is
// unavailable or has stale metadata, State retries until ctx ends.
func (m *Manager) State(ctx context.Context, e sharestate.Event) sharestate.Result {
	pauses := backoff.Backoff{First: firstPause, Max: time.Second / 2}
	for {
		r, err := m.stateOnce(ctx, &e)
		if err != nil {
			r = sharestate.Result{Err: kerr.CoordinatorNotAvailable, Text: "The share coordinator is not available: " + err.Error()}
		}
		lags := r.Err == kerr.UnknownTopicOrPartition && Exists(m.o.Image(), e.TopicID, e.Partition)
		if !lags && r.Err != kerr.CoordinatorNotAvailable && r.Err != kerr.NotCoordinator && r.Err != kerr.CoordinatorLoadInProgress {
			return r
		}
		if !pauses.Wait(ctx) {
			return r
		}
	}
}

// Exists reports whether the given partition exists in image.
func Exists(image *metadata.Image, topicID [16]byte, partition int32) bool {
	t := image.TopicByID(topicID)
	return t != nil && partition >= 0 && int(partition) < len(t.Partitions)
}

func (m *Manager) stateOnce(ctx context.Context, e *sharestate.Event) (sharestate.Result, error) {
	topic := m.o.Image().Topic(ident.ShareStateTopic)
	if topic == nil {
		return sharestate.Result{}, fmt.Errorf("%s does not exist, check share.coordinator.state.topic.replication.factor: %w",
			ident.ShareStateTopic, cmp.Or(m.o.Create(ctx, ident.ShareStateTopic, nil), replica.ErrUnknownPartition))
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

// Coordinate handles a request from another broker to this broker's share coordinator. It also
// handles the notifications that StateChanged sends. It blocks until all results are committed.
func (m *Manager) Coordinate(req kmsg.Request) kmsg.Response {
	// If __share_group_state does not exist, any partition count will do: every result is then
	// NOT_COORDINATOR.
	partitions := int32(1)
	if topic := m.o.Image().Topic(ident.ShareStateTopic); topic != nil {
		partitions = int32(len(topic.Partitions))
	}
	// Go through the request twice. The first pass submits all its partitions to the share
	// coordinator, so that their records can be written together. The second pass waits for the
	// results.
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
		// If this broker also leads the topic partition, its cached share state may now be stale.
		// gregor's group coordinator sends a notification in that case, but Apache Kafka's does
		// not. So revalidate the cache after Initialize and Delete too, and not only after a
		// notification.
		if isNotice(e) || e.Op == sharestate.Initialize || e.Op == sharestate.Delete {
			m.revalidate(e.Group, ident.TopicIDPartition{TopicID: e.TopicID, Partition: e.Partition})
		}
		return r
	})
}

// produce writes a batch with acks=all.
func (m *Manager) produce(ctx context.Context, topic *metadata.Topic, partition int32, batch []byte) error {
	if leader := topic.Partitions[partition].Leader; leader != m.o.NodeID {
		to := request.Topic{Name: topic.Name, ID: topic.ID}
		_, err := request.Produce(ctx, m.o.Send.to(leader), to, partition, batch, produceTimeout)
		return err
	}
	p, err := m.o.Replicas.PartitionByID(topic.ID, partition)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return asTimeout(ctx, p.AppendAndWait(ctx, batch))
}

// EndOffset asks the leader of a partition for its high watermark.
func (m *Manager) EndOffset(ctx context.Context, topic string, partition int32) (int64, error) {
	if p := m.o.Image().Partition(topic, partition); p != nil && p.Leader != m.o.NodeID {
		tp := ident.TopicPartition{Topic: topic, Partition: partition}
		return request.ListOffset(ctx, m.o.Send.to(p.Leader), tp, request.NoEpoch, request.Latest)
	}
	p, err := m.o.Replicas.Partition(topic, partition)
	if err != nil {
		return -1, err
	}
	found, err := p.ListOffset(request.Latest, replica.ReadUncommitted, replica.NoEpoch)
	return found.Offset, err
}
