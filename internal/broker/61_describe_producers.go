package broker

import (
	"cmp"
	"context"
	"slices"

	"gregor/internal/broker/response"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/producer"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeProducers: version 0 (KIP-664). It lists the producers whose state a partition stores.
// The list may be large, so a partition that the request names twice appears only once in the
// response. In Kafka it appears twice.
func (b *Broker) describeProducers(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.DescribeProducersRequest)
	resp := req.ResponseKind().(*kmsg.DescribeProducersResponse)
	seen := map[ident.TopicPartition]bool{}
	resp.Topics = response.AnswerAll(req.Topics, func(t *kmsg.DescribeProducersRequestTopic) kmsg.DescribeProducersResponseTopic {
		out := kmsg.NewDescribeProducersResponseTopic()
		out.Topic = t.Topic
		t.Partitions = slices.DeleteFunc(t.Partitions, func(p int32) bool {
			key := ident.TopicPartition{Topic: t.Topic, Partition: p}
			repeated := seen[key]
			seen[key] = true
			return repeated
		})
		out.Partitions = response.AnswerAll(t.Partitions, func(p *int32) kmsg.DescribeProducersResponseTopicPartition {
			return b.partitionProducers(t.Topic, *p)
		})
		return out
	})
	r.Reply(resp)
}

func (b *Broker) partitionProducers(topic string, partition int32) kmsg.DescribeProducersResponseTopicPartition {
	out := kmsg.NewDescribeProducersResponseTopicPartition()
	out.Partition = partition
	part, err := b.replicas.Partition(topic, partition)
	var states []producer.State
	if err == nil {
		states, err = part.Producers()
	}
	out.ErrorCode = b.errorCode("DescribeProducers", err)
	if err != nil {
		if out.ErrorCode == kerr.UnknownTopicOrPartition.Code {
			out.ErrorMessage = &kerr.UnknownTopicOrPartition.Description
		}
		return out
	}
	slices.SortFunc(states, func(a, b producer.State) int { return cmp.Compare(a.ProducerID, b.ProducerID) })
	for _, s := range states {
		p := kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
		p.ProducerID, p.ProducerEpoch = s.ProducerID, int32(s.ProducerEpoch)
		p.LastSequence, p.LastTimestamp = s.LastSequence, s.LastTimestampMs
		p.CoordinatorEpoch, p.CurrentTxnStartOffset = s.CoordinatorEpoch, s.CurrentTxnStartOffset
		out.ActiveProducers = append(out.ActiveProducers, p)
	}
	return out
}
