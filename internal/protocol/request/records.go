package request

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// NoEpoch, in place of a leader epoch, turns off the broker's check of the epoch.
const NoEpoch = -1

// ErrDiverged reports that the leader's log does not contain the records that precede the fetch
// offset. Only a fetch that sets LastFetchedEpoch can get this error.
var ErrDiverged = errors.New("the leader lacks records that this broker has read")

// Topic identifies a topic in Produce and Fetch. Both fields are required, because old versions of
// these requests carry only the name, and new versions only the id.
type Topic struct {
	Name string
	ID   ident.UUID
}

// Produce appends a batch with acks=all, and returns the offset of its first record. The timeout
// limits how long the leader waits for the in-sync replicas. An error does not prove that the batch
// was not written.
func Produce(ctx context.Context, leader kmsg.Requestor, topic Topic, partition int32, batch []byte,
	timeout time.Duration,
) (int64, error) {
	partitions := []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch}}
	req := kmsg.ProduceRequest{Acks: -1, TimeoutMillis: int32(timeout.Milliseconds())}
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic.Name, TopicID: topic.ID, Partitions: partitions}}
	resp, err := req.RequestWith(ctx, leader)
	if err != nil {
		return 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, ErrIncomplete
	}
	result := &resp.Topics[0].Partitions[0]
	return result.BaseOffset, Answer(result.ErrorCode, result.ErrorMessage)
}

// FetchFrom returns the entry of a Fetch request that reads one partition, starting at offset.
func FetchFrom(partition, leaderEpoch int32, offset int64, maxBytes int32) kmsg.FetchRequestTopicPartition {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition = partition
	p.CurrentLeaderEpoch = leaderEpoch
	p.FetchOffset = offset
	p.PartitionMaxBytes = maxBytes
	return p
}

// NewFetch builds the Fetch request of a consumer, which reads up to the high watermark. The
// request opens no fetch session, and does not wait for new records.
func NewFetch(topic Topic, maxBytes int32, partitions ...kmsg.FetchRequestTopicPartition) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes = maxBytes
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic.Name, TopicID: topic.ID, Partitions: partitions}}
	return req
}

// Fetched is the result of [Fetch] for one partition.
type Fetched struct {
	// Batches contains the record batches. Apache Kafka may cut off the last batch at the size
	// limit.
	Batches []byte
	Err     error
}

// Fetch sends a request built by [NewFetch], and returns one result for each partition, in the
// order of the request. If the whole request fails, every result contains that error. While a quota
// throttles the request, Fetch waits and sends it again, until ctx ends.
func Fetch(ctx context.Context, leader kmsg.Requestor, req *kmsg.FetchRequest) []Fetched {
	topics, err := fetchWhenAllowed(ctx, leader, req)
	byPartition := map[int32]Fetched{}
	for _, t := range topics {
		for _, p := range t.Partitions {
			byPartition[p.Partition] = Fetched{p.RecordBatches, fetchError(&p)}
		}
	}
	var results []Fetched
	for _, p := range req.Topics[0].Partitions {
		result, found := byPartition[p.Partition]
		if !found {
			result.Err = cmp.Or(err, ErrIncomplete)
		}
		results = append(results, result)
	}
	return results
}

// fetchWhenAllowed repeats req until the broker does not throttle it. A throttled response has a
// throttle time and no topics (KIP-219). Brokers get such responses too, because a default quota
// for clients also applies to a broker that fetches as a consumer.
func fetchWhenAllowed(ctx context.Context, to kmsg.Requestor, req *kmsg.FetchRequest) ([]kmsg.FetchResponseTopic, error) {
	for {
		resp, err := req.RequestWith(ctx, to)
		switch {
		case err != nil:
			return nil, err
		case resp.ErrorCode != 0:
			return nil, Answer(resp.ErrorCode, nil)
		case resp.ThrottleMillis <= 0 || len(resp.Topics) > 0:
			return resp.Topics, nil
		}
		if !clock.Sleep(ctx, time.Duration(resp.ThrottleMillis)*time.Millisecond) {
			return nil, fmt.Errorf("a quota throttles the fetch: %w", ctx.Err())
		}
	}
}

// fetchError returns the error of a partition in a Fetch response. A leader withholds records
// without an error code if the epochs diverge, or if it names a preferred read replica. fetchError
// returns an error in both cases, so that the caller does not think it has reached the end of the
// log.
func fetchError(p *kmsg.FetchResponseTopicPartition) error {
	switch {
	case p.ErrorCode != 0:
		return Answer(p.ErrorCode, nil)
	case p.DivergingEpoch.EndOffset >= 0:
		return ErrDiverged
	case p.PreferredReadReplica >= 0 && len(p.RecordBatches) == 0:
		return Transient(fmt.Errorf("its replica selector sends readers without a rack to broker %d", p.PreferredReadReplica))
	}
	return nil
}
