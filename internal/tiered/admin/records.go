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
	// batchBytes is the size at which a produced batch is considered full. It is well below the
	// default of max.message.bytes.
	batchBytes = 256 << 10
)

// ErrOtherWriter reports that another producer has used the offsets that AppendAt expected.
var ErrOtherWriter = errors.New("somebody else has written to the topic meanwhile")

// ReadAll calls visit once for each batch of p that was committed before the call. It may also
// visit later batches.
func (c Client) ReadAll(ctx context.Context, p tiered.Partition, visit func(record.Batch)) error {
	starts, err := c.Offsets(ctx, []tiered.Partition{p}, request.Earliest, RetryTimeout)
	if err != nil {
		return err
	}
	ends, err := c.Offsets(ctx, []tiered.Partition{p}, request.Latest, RetryTimeout)
	if err != nil {
		return err
	}
	return c.read(ctx, p, new(starts[p]), ends[p], visit)
}

// read visits batches from offset *next until it reaches end. It advances *next after each visit,
// so a retry repeats no batch.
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
	// Set a timeout, because a quota could otherwise delay the fetch for a long time.
	ctx, cancel := context.WithTimeout(ctx, RetryTimeout)
	defer cancel()
	wanted := request.FetchFrom(p.Index, request.NoEpoch, from, fetchBytes)
	req := request.NewFetch(request.Topic{Name: p.Topic, ID: p.TopicID}, fetchBytes, wanted)
	got := request.Fetch(ctx, c.To(leader), req)[0]
	if got.Err != nil {
		return ExplainDenial(got.Err, "Read on topic "+p.Topic)
	}
	return visitBatches(got.Batches, visit)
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

// AppendAt appends records at exactly the offsets in their Offset fields. The offsets must be
// consecutive, and begin at the end of the partition. It uses an idempotent producer, so a retry
// appends nothing twice. It returns ErrOtherWriter if another producer interferes.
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
	err = request.Retry(ctx, RetryTimeout, func() error {
		resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, c.To(AnyBroker))
		if err != nil {
			return err
		}
		producer = record.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
		return answer(resp.ErrorCode, nil, "Write on topic "+p.Topic)
	})
	return producer, err
}

// appendBatch appends records as one batch. Produce cannot be made conditional on an offset, so
// appendBatch checks the log end before the write and the assigned offset after the write.
func (c Client) appendBatch(ctx context.Context, p tiered.Partition, producer record.Producer, records []record.Record) error {
	builder := record.NewBuilder(record.BuilderOptions{Producer: &producer, Codec: record.Gzip})
	for _, r := range records {
		builder.Append(r.Timestamp, r.Key, r.Value)
	}
	batch := builder.Build()
	ends, err := c.Offsets(ctx, []tiered.Partition{p}, request.Latest, RetryTimeout)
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

// produce appends a batch, waits until the batch is committed, and returns its base offset.
func (c Client) produce(ctx context.Context, p tiered.Partition, batch record.Batch) (offset int64, err error) {
	err = c.atLeader(ctx, p, func(leader int32) error {
		topic := request.Topic{Name: p.Topic, ID: p.TopicID}
		offset, err = request.Produce(ctx, c.To(leader), topic, p.Index, batch, brokerTimeout)
		return ExplainDenial(err, "Write on topic "+p.Topic)
	})
	return offset, err
}
