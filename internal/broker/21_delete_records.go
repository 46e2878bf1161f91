package broker

import (
	"context"
	"sync/atomic"
	"time"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeleteRecords: versions 0-2 (KIP-107). Offset -1 means the high watermark. The response waits until all replicas have
// moved their log start offset, or until the request times out.
func (b *Broker) deleteRecords(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.DeleteRecordsRequest)
	resp := req.ResponseKind().(*kmsg.DeleteRecordsResponse)
	d := &deleteRecordsState{r: r, resp: resp, deadline: time.Now().Add(time.Duration(max(req.TimeoutMillis, 0)) * time.Millisecond)}
	d.open.Store(1)
	resp.Topics = make([]kmsg.DeleteRecordsResponseTopic, len(req.Topics))
	for i := range req.Topics {
		t, out := &req.Topics[i], &resp.Topics[i]
		out.Topic = t.Topic
		out.Partitions = make([]kmsg.DeleteRecordsResponseTopicPartition, len(t.Partitions))
		for j := range t.Partitions {
			b.deletePartitionRecords(d, t.Topic, &t.Partitions[j], &out.Partitions[j])
		}
	}
	d.done()
}

// deleteRecordsState is a DeleteRecords request with the state of its processing.
type deleteRecordsState struct {
	r        *server.Request
	resp     *kmsg.DeleteRecordsResponse
	deadline time.Time
	open     atomic.Int32 // partitions whose replicas have not all deleted the records, plus one until all partitions are started
}

func (d *deleteRecordsState) done() {
	if d.open.Add(-1) == 0 {
		d.r.Reply(d.resp)
	}
}

func (b *Broker) deletePartitionRecords(d *deleteRecordsState, topic string, in *kmsg.DeleteRecordsRequestTopicPartition, out *kmsg.DeleteRecordsResponseTopicPartition) {
	out.Default()
	out.Partition, out.LowWatermark = in.Partition, -1
	part, err := b.replicas.Partition(topic, in.Partition)
	switch {
	case err != nil:
	case ident.IsInternal(topic), topic == ident.RemoteLogTopic:
		err = kerr.InvalidTopicException
	case schemausage.Of(b.image(), topic) != nil: // the schema registry's topic, whatever its cleanup policy
		err = kerr.PolicyViolation
	case config.IsProtected(b.image().Config(metadata.TopicConfig, topic)):
		err = kerr.PolicyViolation
	default:
		d.open.Add(1)
		part.DeleteRecords(in.Offset, time.Until(d.deadline), func(low int64, err error) {
			out.LowWatermark, out.ErrorCode = low, b.errorCode("DeleteRecords", err)
			d.done()
		})
		return
	}
	out.ErrorCode = b.errorCode("DeleteRecords", err)
}
