package feed

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/tiered"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	brokerTimeout  = 15 * time.Second // how long a broker may wait before it answers
	requestTimeout = 30 * time.Second

	fetchBytes          = 4 << 20
	fetchPartitionBytes = 1 << 20

	// The timestamps of ListOffsets.
	latest   = -1
	earliest = -2

	firstPause   = 20 * time.Millisecond
	longestPause = 2 * time.Second
)

var errNoAnswer = errors.New("the response has no answer for it")

// leadership is a partition of the topic in one leader epoch. A broker refuses to read it in another one.
type leadership struct {
	partition int32
	epoch     int32
}

// backoff gives the pauses after failures in a row.
type backoff struct{ last time.Duration }

func (b *backoff) next() time.Duration {
	b.last = min(max(2*b.last, firstPause), longestPause)
	return b.last
}

func errorOf(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err == nil || message == nil {
		return err
	}
	return fmt.Errorf("%w (%s)", err, *message)
}

func request[R kmsg.Response](ctx context.Context, to kmsg.Requestor, req kmsg.Request) (R, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	answer, err := to.Request(ctx, req)
	resp, ok := answer.(R)
	if err == nil && !ok {
		err = errNoAnswer
	}
	return resp, err
}

// partitionAnswer is what a broker has said about one partition.
type partitionAnswer struct {
	offset  int64  // of ListOffsets
	batches []byte // of Fetch
	err     error
}

// inOrder returns the answers for n partitions. Those that the response lacks get err, or errNoAnswer.
func inOrder(n int, partition func(i int) int32, got map[int32]partitionAnswer, err error) []partitionAnswer {
	if err == nil {
		err = errNoAnswer
	}
	answers := make([]partitionAnswer, n)
	for i := range answers {
		answer, found := got[partition(i)]
		if !found {
			answer.err = err
		}
		answers[i] = answer
	}
	return answers
}

// listOffsets returns an answer for each partition, in their order.
func listOffsets(ctx context.Context, to kmsg.Requestor, timestamp int64, led []leadership) []partitionAnswer {
	topic := kmsg.ListOffsetsRequestTopic{Topic: tiered.MetadataTopic}
	for _, l := range led {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition = l.partition
		p.CurrentLeaderEpoch = l.epoch
		p.Timestamp = timestamp
		topic.Partitions = append(topic.Partitions, p)
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	req.Topics = []kmsg.ListOffsetsRequestTopic{topic}
	resp, err := request[*kmsg.ListOffsetsResponse](ctx, to, req)
	got := map[int32]partitionAnswer{}
	if err == nil && len(resp.Topics) == 1 {
		for _, p := range resp.Topics[0].Partitions {
			if p.ErrorCode != 0 || p.Offset >= 0 {
				got[p.Partition] = partitionAnswer{offset: p.Offset, err: kerr.ErrorForCode(p.ErrorCode)}
			}
		}
	}
	return inOrder(len(led), func(i int) int32 { return led[i].partition }, got, err)
}

// from returns the part of a Fetch that asks for the records from an offset on.
func (l leadership) from(offset int64) kmsg.FetchRequestTopicPartition {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition = l.partition
	p.CurrentLeaderEpoch = l.epoch
	p.FetchOffset = offset
	p.PartitionMaxBytes = fetchPartitionBytes
	return p
}

// fetch reads as a consumer does, so it gets only committed records. It returns an answer for each partition, in their order.
func fetch(ctx context.Context, to kmsg.Requestor, id metadata.UUID, wanted []kmsg.FetchRequestTopicPartition, wait time.Duration) []partitionAnswer {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID = -1
	req.MaxWaitMillis = int32(max(wait.Milliseconds(), 0) + 1)
	req.MinBytes = 1
	req.MaxBytes = fetchBytes
	req.Topics = []kmsg.FetchRequestTopic{{Topic: tiered.MetadataTopic, TopicID: id, Partitions: wanted}}
	resp, err := request[*kmsg.FetchResponse](ctx, to, req)
	got := map[int32]partitionAnswer{}
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err == nil {
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				got[p.Partition] = fetched(p)
			}
		}
	}
	return inOrder(len(wanted), func(i int) int32 { return wanted[i].Partition }, got, err)
}

func fetched(p kmsg.FetchResponseTopicPartition) partitionAnswer {
	if p.ErrorCode == 0 && p.PreferredReadReplica >= 0 && len(p.RecordBatches) == 0 {
		return partitionAnswer{err: fmt.Errorf("its replica selector sends readers without a rack to broker %d", p.PreferredReadReplica)}
	}
	return partitionAnswer{batches: p.RecordBatches, err: kerr.ErrorForCode(p.ErrorCode)}
}

// produce appends a batch, and returns the offset after it when all in-sync replicas have it.
func produce(ctx context.Context, to kmsg.Requestor, id metadata.UUID, partition int32, b record.Batch) (int64, error) {
	req := kmsg.NewPtrProduceRequest()
	req.Acks = -1
	req.TimeoutMillis = int32(brokerTimeout.Milliseconds())
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic:      tiered.MetadataTopic,
		TopicID:    id,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: b}},
	}}
	resp, err := request[*kmsg.ProduceResponse](ctx, to, req)
	if err != nil {
		return 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, errNoAnswer
	}
	result := resp.Topics[0].Partitions[0]
	return result.BaseOffset + int64(b.NumRecords()), errorOf(result.ErrorCode, result.ErrorMessage)
}
