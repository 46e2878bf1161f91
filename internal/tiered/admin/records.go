package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"

	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	fetchBytes = 8 << 20
	// batchBytes stays well below the default of max.message.bytes.
	batchBytes = 256 << 10
)

// ErrOtherWriter says that records did not get the offsets that they were meant for.
var ErrOtherWriter = errors.New("somebody else has written to the topic meanwhile")

// ReadAll calls visit once for each batch that was committed before the call, and maybe for some later ones.
func (c Client) ReadAll(ctx context.Context, p tiered.Partition, visit func(record.Batch)) error {
	starts, err := c.Offsets(ctx, []tiered.Partition{p}, Earliest, Patience)
	if err != nil {
		return err
	}
	ends, err := c.Offsets(ctx, []tiered.Partition{p}, Latest, Patience)
	if err != nil {
		return err
	}
	return c.read(ctx, p, new(starts[p]), ends[p], visit)
}

// read visits the batches from *next to end at least, and moves *next past each one afterwards.
func (c Client) read(ctx context.Context, p tiered.Partition, next *int64, end int64, visit func(record.Batch)) error {
	for *next < end {
		err := c.atLeader(ctx, p, func(leader int32) error {
			from := *next
			err := c.fetch(ctx, leader, p, from, func(batch record.Batch) {
				visit(batch)
				*next = max(*next, batch.NextOffset())
			})
			if err == nil && *next == from {
				return request.Transient(fmt.Errorf("broker %d returns no records", leader))
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("cannot read %s at offset %d: %w", p, *next, err)
		}
	}
	return nil
}

func (c Client) fetch(ctx context.Context, leader int32, p tiered.Partition, from int64, visit func(record.Batch)) error {
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.Partition = p.Index
	wanted.FetchOffset = from
	wanted.PartitionMaxBytes = fetchBytes
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID = -1
	req.MaxBytes = fetchBytes
	req.Topics = []kmsg.FetchRequestTopic{{Topic: p.Topic, TopicID: p.TopicID, Partitions: []kmsg.FetchRequestTopicPartition{wanted}}}
	resp, err := send[*kmsg.FetchResponse](ctx, c, leader, req)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, result := range t.Partitions {
			err := answer(result.ErrorCode, nil, "Read on topic "+p.Topic)
			if err == nil {
				err = visitBatches(result.RecordBatches, visit)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func visitBatches(batches []byte, visit func(record.Batch)) error {
	for {
		batch, rest, err := record.Next(batches)
		if errors.Is(err, io.EOF) || errors.Is(err, record.ErrTruncated) {
			return nil
		}
		if err == nil {
			err = batch.CheckCRC()
		}
		if err != nil {
			return request.Transient(err)
		}
		visit(batch)
		batches = rest
	}
}

// AppendAt writes records whose offsets follow each other from the end of a partition. It is an idempotent producer, so a repeated
// request shifts no offset. It stops with ErrOtherWriter.
func (c Client) AppendAt(ctx context.Context, p tiered.Partition, records iter.Seq[record.Record]) error {
	producer, err := c.newProducer(ctx, p)
	if err != nil {
		return err
	}
	var pending []record.Record
	size := 0
	for r := range records {
		if size > 0 && size+len(r.Key)+len(r.Value) > batchBytes {
			err := c.appendBatch(ctx, p, producer, pending)
			if err != nil {
				return err
			}
			producer.BaseSequence += int32(len(pending))
			pending = pending[:0]
			size = 0
		}
		pending = append(pending, r)
		size += len(r.Key) + len(r.Value)
	}
	if len(pending) == 0 {
		return nil
	}
	return c.appendBatch(ctx, p, producer, pending)
}

func (c Client) newProducer(ctx context.Context, p tiered.Partition) (producer record.Producer, err error) {
	err = request.Retry(ctx, Patience, func() error {
		resp, err := send[*kmsg.InitProducerIDResponse](ctx, c, AnyBroker, kmsg.NewPtrInitProducerIDRequest())
		if err != nil {
			return err
		}
		producer = record.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
		return answer(resp.ErrorCode, nil, "Write on topic "+p.Topic)
	})
	return producer, err
}

// appendBatch compares the end before the write, and the offset after it, because Produce has no condition.
func (c Client) appendBatch(ctx context.Context, p tiered.Partition, producer record.Producer, records []record.Record) error {
	builder := record.NewBuilder(record.BuilderOptions{Producer: &producer, Codec: record.Gzip})
	for _, r := range records {
		builder.Append(r.Timestamp, r.Key, r.Value)
	}
	batch := builder.Build()
	ends, err := c.Offsets(ctx, []tiered.Partition{p}, Latest, Patience)
	if err != nil {
		return err
	}
	if ends[p] != records[0].Offset {
		return ErrOtherWriter
	}
	offset, err := c.produce(ctx, p, batch)
	if err == nil && offset != records[0].Offset {
		return ErrOtherWriter
	}
	return err
}

// produce returns the first offset of a batch when it is committed.
func (c Client) produce(ctx context.Context, p tiered.Partition, batch record.Batch) (offset int64, err error) {
	err = c.atLeader(ctx, p, func(leader int32) error {
		req := kmsg.NewPtrProduceRequest()
		req.Acks = -1
		req.TimeoutMillis = brokerTimeoutMs
		req.Topics = []kmsg.ProduceRequestTopic{{
			Topic:      p.Topic,
			TopicID:    p.TopicID,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.Index, Records: batch}},
		}}
		resp, err := send[*kmsg.ProduceResponse](ctx, c, leader, req)
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return request.Transient(fmt.Errorf("broker %d has not answered for the partition", leader))
		}
		result := resp.Topics[0].Partitions[0]
		offset = result.BaseOffset
		return answer(result.ErrorCode, result.ErrorMessage, "Write on topic "+p.Topic)
	})
	return offset, err
}
