package broker

import (
	"context"
	"time"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeleteRecords: versions 0-2 (KIP-107). Offset -1 means the high watermark. The response waits
// until all replicas have moved their log start offset, or until the request times out.
func (b *Broker) deleteRecords(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.DeleteRecordsRequest)
	resp := req.ResponseKind().(*kmsg.DeleteRecordsResponse)
	deadline := time.Now().Add(time.Duration(max(req.TimeoutMillis, 0)) * time.Millisecond)
	waiting := newCountdown(func() { r.Reply(resp) })
	resp.Topics = make([]kmsg.DeleteRecordsResponseTopic, len(req.Topics))
	for i := range req.Topics {
		t, out := &req.Topics[i], &resp.Topics[i]
		out.Topic = t.Topic
		out.Partitions = make([]kmsg.DeleteRecordsResponseTopicPartition, len(t.Partitions))
		for j := range t.Partitions {
			b.deletePartitionRecords(waiting, deadline, t.Topic, &t.Partitions[j], &out.Partitions[j])
		}
	}
	waiting.end()
}

func (b *Broker) deletePartitionRecords(
	waiting *countdown, deadline time.Time, topic string,
	in *kmsg.DeleteRecordsRequestTopicPartition, out *kmsg.DeleteRecordsResponseTopicPartition,
) {
	out.Default()
	out.Partition, out.LowWatermark = in.Partition, -1
	part, err := b.replicas.Partition(topic, in.Partition)
	switch {
	case err != nil:
	case ident.IsOfBrokers(topic):
		err = kerr.InvalidTopicException
	case schemausage.Of(b.image(), topic) != nil: // the schema registry's topic, whatever its cleanup policy
		err = kerr.PolicyViolation
	case config.IsProtected(b.image().Config(metadata.TopicConfig, topic)):
		err = kerr.PolicyViolation
	default:
		waiting.begin()
		part.DeleteRecords(in.Offset, time.Until(deadline), func(low int64, err error) {
			out.LowWatermark, out.ErrorCode = low, b.errorCode("DeleteRecords", err)
			waiting.end()
		})
		return
	}
	out.ErrorCode = b.errorCode("DeleteRecords", err)
}
