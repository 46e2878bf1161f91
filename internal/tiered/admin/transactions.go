package admin

import (
	"context"
	"fmt"
	"slices"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// EndOpen ends the open transactions of a partition that began below an offset. It commits the
// transactions whose producer ids are in committed, and aborts all others.
func (c Client) EndOpen(ctx context.Context, p tiered.Partition, below int64, committed []int64) error {
	err := c.atLeader(ctx, p, func(leader int32) error {
		producers, err := c.producers(ctx, leader, p)
		if err != nil {
			return err
		}
		for _, producer := range producers {
			if producer.CurrentTxnStartOffset < 0 || producer.CurrentTxnStartOffset >= below {
				continue
			}
			err := c.writeMarker(ctx, leader, p, producer, slices.Contains(committed, producer.ProducerID))
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("cannot end the open transactions of %s: %w", p, err)
	}
	return nil
}

type activeProducer = kmsg.DescribeProducersResponseTopicPartitionActiveProducer

func (c Client) producers(ctx context.Context, leader int32, p tiered.Partition) ([]activeProducer, error) {
	req := request.NewDescribeProducers(ident.TopicPartition{Topic: p.Topic, Partition: p.Index})
	resp, err := req.RequestWith(ctx, c.To(leader))
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, request.Transient(fmt.Errorf("broker %d has not answered for the partition", leader))
	}
	result := resp.Topics[0].Partitions[0]
	return result.ActiveProducers, answer(result.ErrorCode, result.ErrorMessage, "Read on topic "+p.Topic)
}

func (c Client) writeMarker(ctx context.Context, leader int32, p tiered.Partition, producer activeProducer, commit bool) error {
	marker := kmsg.NewWriteTxnMarkersRequestMarker()
	marker.Committed = commit
	marker.ProducerID = producer.ProducerID
	marker.ProducerEpoch = int16(producer.ProducerEpoch)
	marker.CoordinatorEpoch = max(producer.CoordinatorEpoch, 0)
	marker.Topics = []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: p.Topic, Partitions: []int32{p.Index}}}
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.Markers = []kmsg.WriteTxnMarkersRequestMarker{marker}
	resp, err := req.RequestWith(ctx, c.To(leader))
	if err != nil {
		return err
	}
	for _, m := range resp.Markers {
		for _, t := range m.Topics {
			for _, result := range t.Partitions {
				if result.ErrorCode != 0 {
					return answer(result.ErrorCode, nil, "Alter on the cluster")
				}
			}
		}
	}
	return nil
}
