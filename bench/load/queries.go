package load

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/record"
)

// Isolation is the isolation level of a fetch.
type Isolation int8

// The isolation levels.
const (
	ReadUncommitted Isolation = iota
	ReadCommitted
)

// Write writes a batch to each of some partitions of one leader, with acks=all.
func Write(batch []byte, partitions ...Partition) Query {
	req := &kmsg.ProduceRequest{Version: 11, Acks: -1, TimeoutMillis: 60_000}
	for _, run := range ByTopic(partitions) {
		topic := kmsg.ProduceRequestTopic{Topic: run[0].Topic}
		for _, p := range run {
			topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p.Index, Records: batch})
		}
		req.Topics = append(req.Topics, topic)
	}
	return NewQuery(req, func(resp *kmsg.ProduceResponse) error {
		written := 0
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if err := partitionError(t.Topic, p.Partition, p.ErrorCode); err != nil {
					return err
				}
				written++
			}
		}
		return WantCount("partitions", written, len(partitions))
	})
}

// Read fetches from an offset, and expects a valid batch that contains this offset. If the got
// callback is not nil, it is called with the batch.
func Read(p Partition, offset int64, maxBytes int32, isolation Isolation, got func(record.Batch)) Query {
	req := newFetch()
	req.IsolationLevel = int8(isolation)
	addToFetch(req, p, offset, maxBytes)
	return NewQuery(req, func(resp *kmsg.FetchResponse) error {
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return fmt.Errorf("an answer without the partition, with error code %d", resp.ErrorCode)
		}
		answer := resp.Topics[0].Partitions[0]
		if err := partitionError(p.Topic, p.Index, answer.ErrorCode); err != nil {
			return err
		}
		b, _, err := record.Next(answer.RecordBatches)
		if err != nil {
			return fmt.Errorf("no batch at offset %d: %w", offset, err)
		}
		if offset < b.BaseOffset() || offset > b.LastOffset() {
			return fmt.Errorf("offsets %d to %d in place of %d", b.BaseOffset(), b.LastOffset(), offset)
		}
		if got != nil {
			got(b)
		}
		return b.CheckCRC()
	})
}

// newFetch returns a request with the Java consumer's defaults.
func newFetch() *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxWaitMillis, req.MinBytes, req.MaxBytes = 12, 500, 1, 50<<20
	return req
}

func addToFetch(req *kmsg.FetchRequest, p Partition, offset int64, maxBytes int32) {
	if len(req.Topics) == 0 || req.Topics[len(req.Topics)-1].Topic != p.Topic {
		req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: p.Topic})
	}
	one := kmsg.NewFetchRequestTopicPartition()
	one.Partition, one.FetchOffset, one.PartitionMaxBytes = p.Index, offset, maxBytes
	last := &req.Topics[len(req.Topics)-1]
	last.Partitions = append(last.Partitions, one)
}

// AllTopics requests the metadata of all topics, and expects the given number of partitions without
// an error.
func AllTopics(partitions int) Query {
	return NewQuery(&kmsg.MetadataRequest{Version: 12}, func(resp *kmsg.MetadataResponse) error {
		got := 0
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if !t.IsInternal && p.ErrorCode == 0 {
					got++
				}
			}
		}
		return WantCount("partitions", got, partitions)
	})
}

// Brokers requests metadata without topics, and expects at least the given number of brokers.
func Brokers(least int) Query {
	req := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{}}
	return NewQuery(req, func(resp *kmsg.MetadataResponse) error {
		return WantCount("brokers", min(len(resp.Brokers), least), least)
	})
}

// ProducerID asks for the id of an idempotent producer, and stores it.
func ProducerID(id *int64) Query {
	req := &kmsg.InitProducerIDRequest{Version: 4, ProducerID: -1, ProducerEpoch: -1}
	return NewQuery(req, func(resp *kmsg.InitProducerIDResponse) error {
		*id = resp.ProducerID
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}

// WantCount returns an error unless got equals want.
func WantCount(what string, got, want int) error {
	if got != want {
		return fmt.Errorf("%d %s in place of %d", got, what, want)
	}
	return nil
}

func partitionError(topic string, index int32, code int16) error {
	if code == 0 {
		return nil
	}
	return fmt.Errorf("%s-%d: %w", topic, index, kerr.ErrorForCode(code))
}
