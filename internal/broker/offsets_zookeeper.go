package broker

import (
	"context"
	"errors"

	"gregor/internal/base/turn"
	"gregor/internal/broker/response"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ZooKeeperOffsets stores the offsets of version 0 of OffsetCommit and OffsetFetch. Any broker
// answers these versions, and the group coordinator knows nothing of their offsets. In a cluster
// without ZooKeeper they get UNSUPPORTED_VERSION, as in Apache Kafka 3.9.
type ZooKeeperOffsets interface {
	SetConsumerOffset(ctx context.Context, group string, at ident.TopicPartition, offset int64) error
	ConsumerOffset(ctx context.Context, group string, at ident.TopicPartition) (offset int64, found bool, err error)
}

// oldOffsets lets clients use the store one operation at a time. The metadata log shares the
// session with ZooKeeper, and must not queue behind many clients.
type oldOffsets struct {
	store ZooKeeperOffsets
	turn  turn.Mutex
}

// do runs one operation on the store, and returns the error code for the client.
func (o *oldOffsets) do(ctx context.Context, conn *server.Conn, operation func() error) int16 {
	if o.store == nil {
		return kerr.UnsupportedVersion.Code
	}
	if ctx.Err() != nil || o.turn.Lock(ctx) != nil {
		return kerr.RequestTimedOut.Code
	}
	defer o.turn.Unlock()
	err := operation()
	refusal, isRefusal := errors.AsType[*kerr.Error](err)
	switch {
	case err == nil:
		return 0
	case isRefusal:
		return refusal.Code
	case ctx.Err() != nil:
		return kerr.RequestTimedOut.Code
	}
	conn.Warn("cannot read or write the offset of an old consumer in ZooKeeper", "error", err.Error())
	return kerr.UnknownServerError.Code
}

// waitForZooKeeper runs work while the connection's later requests wait, which keeps a client's
// commits in order.
func (b *Broker) waitForZooKeeper(r *server.Request, work func(context.Context)) {
	r.Release()
	r.HoldConn(func() {
		ctx, cancel := context.WithTimeout(r.Conn.Context(), b.config.Load().Millis("offsets.commit.timeout.ms"))
		defer cancel()
		work(ctx)
	})
}

// commitToZooKeeper stores the offsets of a request whose partitions all exist.
func (b *Broker) commitToZooKeeper(r *server.Request, req *kmsg.OffsetCommitRequest) *kmsg.OffsetCommitResponse {
	resp := kmsg.NewPtrOffsetCommitResponse()
	maxMetadata := b.config.Load().Int("offset.metadata.max.bytes")
	b.waitForZooKeeper(r, func(ctx context.Context) {
		for _, t := range req.Topics {
			answers := make([]kmsg.OffsetCommitResponseTopicPartition, len(t.Partitions))
			for i, p := range t.Partitions {
				at := ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}
				answers[i].Partition = p.Partition
				answers[i].ErrorCode = b.oldOffsets.do(ctx, r.Conn, func() error {
					if len(deref(p.Metadata)) > maxMetadata { // as in Kafka, although it is not stored
						return kerr.OffsetMetadataTooLarge
					}
					return b.oldOffsets.store.SetConsumerOffset(ctx, req.Group, at, p.Offset)
				})
			}
			resp.Topics = append(resp.Topics, kmsg.OffsetCommitResponseTopic{Topic: t.Topic, Partitions: answers})
		}
	})
	return resp
}

func (b *Broker) fetchFromZooKeeper(r *server.Request, req *kmsg.OffsetFetchRequest) *kmsg.OffsetFetchResponse {
	resp := kmsg.NewPtrOffsetFetchResponse()
	b.waitForZooKeeper(r, func(ctx context.Context) {
		for _, t := range req.Topics {
			answers := response.AnswerAll(t.Partitions, func(p *int32) kmsg.OffsetFetchResponseTopicPartition {
				answer := kmsg.OffsetFetchResponseTopicPartition{Partition: *p, Offset: -1, Metadata: new("")}
				answer.ErrorCode = b.oldOffsets.do(ctx, r.Conn, func() (err error) {
					answer.Offset, err = b.offsetInZooKeeper(ctx, req.Group, ident.TopicPartition{Topic: t.Topic, Partition: *p})
					return err
				})
				return answer
			})
			resp.Topics = append(resp.Topics, kmsg.OffsetFetchResponseTopic{Topic: t.Topic, Partitions: answers})
		}
	})
	return resp
}

// offsetInZooKeeper returns the offset of a group. Version 0 of OffsetFetch reports a missing
// offset like a missing partition.
func (b *Broker) offsetInZooKeeper(ctx context.Context, group string, at ident.TopicPartition) (int64, error) {
	t := b.image().Topic(at.Topic)
	if t == nil || at.Partition < 0 || int(at.Partition) >= len(t.Partitions) {
		return -1, kerr.UnknownTopicOrPartition
	}
	offset, found, err := b.oldOffsets.store.ConsumerOffset(ctx, group, at)
	switch {
	case err != nil:
		return -1, err
	case !found:
		return -1, kerr.UnknownTopicOrPartition
	}
	return offset, nil
}
