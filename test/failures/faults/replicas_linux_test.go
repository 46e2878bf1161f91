package faults

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/record"
	"gregor/test/kit"
)

// comparingReplicas is a workload that also reads each follower at its end. Clients read only from
// leaders, so they do not notice a follower with wrong records until that follower leads.
type comparingReplicas struct {
	workload
	c *cluster
}

func (w comparingReplicas) finish() {
	w.workload.finish()
	t := w.c.t
	topics := kit.MustGet(w.c.admin.ListTopics(kit.Context(t)))
	compared := 0
	for _, detail := range topics {
		for _, p := range detail.Partitions {
			// The high watermark of a follower may still be behind that of its leader.
			kit.Eventually(t, func() error {
				batches, err := w.c.compareReplicas(kit.Context(t), detail.ID, p)
				compared += batches
				return err
			})
		}
	}
	if compared == 0 {
		t.Error("no replica has a batch: the comparison shows nothing")
	}
	t.Logf("all replicas have the same %d batches", compared)
}

// batchID identifies a batch and its content. The checksum covers neither the offset nor the epoch.
type batchID struct {
	offset   int64
	epoch    int32
	checksum uint32
}

// compareReplicas returns the number of batches in a partition, or an error if its replicas differ.
func (c *cluster) compareReplicas(ctx context.Context, id kadm.TopicID, p kadm.PartitionDetail) (int, error) {
	var first []batchID
	for i, replica := range p.Replicas {
		batches, err := c.batchesOf(ctx, replica, id, p)
		if err != nil {
			return 0, fmt.Errorf("read %s-%d from node %d: %w", p.Topic, p.Partition, replica, err)
		}
		if i == 0 {
			first = batches
		}
		if slices.Equal(batches, first) {
			continue
		}
		same := 0
		for same < min(len(first), len(batches)) && first[same] == batches[same] {
			same++
		}
		return 0, fmt.Errorf("%s-%d: after %d equal batches, node %d has %+v and node %d has %+v", p.Topic, p.Partition, same,
			p.Replicas[0], first[same:min(same+1, len(first))], replica, batches[same:min(same+1, len(batches))])
	}
	return len(first), nil
}

// batchesOf returns the committed batches of one replica.
func (c *cluster) batchesOf(ctx context.Context, replica int32, id kadm.TopicID, p kadm.PartitionDetail) (all []batchID, err error) {
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.Partition, wanted.PartitionMaxBytes = p.Partition, 8<<20
	for {
		req := kmsg.NewPtrFetchRequest()
		req.Topics = []kmsg.FetchRequestTopic{{Topic: p.Topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{wanted}}}
		resp, err := req.RequestWith(ctx, c.client.Broker(int(replica)))
		if err != nil {
			return nil, err
		}
		if len(resp.Topics) == 0 {
			return nil, fmt.Errorf("an answer without the partition, with error code %d", resp.ErrorCode)
		}
		answer := resp.Topics[0].Partitions[0]
		if answer.ErrorCode != 0 || wanted.FetchOffset >= answer.HighWatermark {
			return all, kerr.ErrorForCode(answer.ErrorCode)
		}
		batch, rest, err := record.Next(answer.RecordBatches)
		if err != nil {
			return nil, fmt.Errorf("no batch at offset %d: %w", wanted.FetchOffset, err)
		}
		for ; err == nil; batch, rest, err = record.Next(rest) { // the last batch may be incomplete
			all = append(all, batchID{batch.BaseOffset(), batch.LeaderEpoch(), batch.CRC()})
			wanted.FetchOffset = batch.LastOffset() + 1
		}
	}
}
