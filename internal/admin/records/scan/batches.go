package scan

import (
	"cmp"
	"errors"
	"io"

	"gregor/internal/protocol/aborted"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// batch is a fetched batch, with the fate of its transaction.
type batch struct {
	record.Batch
	aborted, undecided bool
}

// batchesOf returns the whole batches in the answer for a partition. It fails only if the first
// batch is damaged, so that all records before a damaged batch are read.
func batchesOf(answer *kmsg.FetchResponseTopicPartition, maxBatchBytes int64) ([]batch, error) {
	transactions := aborted.NewTracker(answer.AbortedTransactions)
	var batches []batch
	data := answer.RecordBatches
	for {
		b, rest, err := nextBatch(data, maxBatchBytes)
		switch {
		case err == nil:
		case len(batches) > 0 || errors.Is(err, io.EOF) || errors.Is(err, record.ErrTruncated):
			return batches, nil
		default:
			return nil, err
		}
		data = rest
		batches = append(batches, batch{
			Batch:     b,
			aborted:   transactions.Next(b),
			undecided: b.IsTransactional() && b.BaseOffset() >= answer.LastStableOffset,
		})
	}
}

// nextBatch is like record.Next, but verifies the checksum. It also converts the messages of the
// formats 0 and 1, which Apache Kafka serves from old segments.
func nextBatch(data []byte, maxBatchBytes int64) (record.Batch, []byte, error) {
	b, rest, err := record.Next(data)
	if err == nil {
		return b, rest, b.CheckCRC()
	}
	if !errors.Is(err, record.ErrOldMagic) {
		return nil, nil, err
	}
	message, rest, err := record.NextMessage(data)
	if err != nil {
		return nil, nil, err
	}
	b, err = converted(message, maxBatchBytes)
	return b, rest, cmp.Or(message.CheckCRC(), err)
}

func converted(message record.Message, maxBatchBytes int64) (record.Batch, error) {
	var builder *record.Builder
	first, last := int64(0), int64(-1)
	for inner, err := range message.MessagesWithin(maxBatchBytes) {
		if err != nil {
			return nil, err
		}
		if builder == nil {
			first = inner.Record.Offset
			builder = record.NewBuilder(record.BuilderOptions{BaseOffset: first, Codec: message.Codec()})
		}
		if inner.Record.Offset <= last || inner.Record.Offset-first >= 1<<31 {
			return nil, record.ErrCorrupt
		}
		last = inner.Record.Offset
		builder.AppendRecord(inner.Record)
	}
	if builder == nil {
		return nil, record.ErrCorrupt
	}
	return builder.Build(), nil
}
