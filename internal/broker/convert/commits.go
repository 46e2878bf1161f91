package convert

import (
	"fmt"

	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// oldCommit returns the value of a record of __consumer_offsets as Apache Kafka 3 writes it. Lag
// monitors such as Burrow 1.2 ignore a committed offset of version 4. Version 3 lacks only the
// topic id. All other values are returned unchanged.
func oldCommit(key, value []byte) []byte {
	isOffset := len(key) >= 2 && key[0] == 0 && key[1] <= 1
	// kmsg would also read the tagged fields, and trust their count.
	in := kbin.Reader{Src: value}
	if !isOffset || in.Int16() != 4 {
		return value
	}
	old := kmsg.OffsetCommitValue{Version: 3}
	old.Offset = in.Int64()
	old.LeaderEpoch = in.Int32()
	old.Metadata = in.CompactString()
	old.CommitTimestamp = in.Int64()
	encoded := old.AppendTo(nil) // nil if the metadata is too long
	if !in.Ok() || encoded == nil {
		return value
	}
	return encoded
}

// withOldCommits applies oldCommit to the records of a batch.
func withOldCommits(b record.Batch, limit int64) (record.Batch, error) {
	if b.IsControl() || b.NumRecords() == 0 {
		return b, nil
	}
	builder := record.NewBuilder(b.BuilderOptions())
	previous := b.BaseOffset() - 1
	for r, err := range b.RecordsWithin(limit) {
		if err != nil {
			return nil, err
		}
		if b.BaseOffset() < 0 || r.Offset <= previous || r.Offset > b.LastOffset() {
			return nil, fmt.Errorf("%w: offset %d is out of order", record.ErrInvalidRecord, r.Offset)
		}
		previous = r.Offset
		r.Value = oldCommit(r.Key, r.Value)
		builder.AppendRecord(r)
	}
	builder.ReachTo(b.LastOffset())
	return builder.Build(), nil
}
