package copier

import (
	"bytes"
	"errors"
	"fmt"

	"gregor/internal/protocol/record"
)

// wholeBatches returns the batches without one that is cut off at the end, and the last of them.
// isCompacted is set if they lack a record between the offset from and their end. sourceEnd is the
// source's high watermark.
func wholeBatches(fetched []byte, from, sourceEnd int64) (whole []byte, last record.Batch, isCompacted bool, _ error) {
	rest := fetched
	for len(rest) > 0 {
		b, after, err := record.Next(rest)
		if err == nil && b.BaseOffset() > max(from, sourceEnd) {
			// The checksum does not cover the offset, and a log never returns from a gap.
			err = fmt.Errorf("it claims the offset %d, but the source ends at %d", b.BaseOffset(), sourceEnd)
		}
		if errors.Is(err, record.ErrTruncated) || err != nil && last != nil {
			break // A bad batch comes first in the next answer.
		}
		if errors.Is(err, record.ErrOldMagic) {
			return nil, nil, false, fmt.Errorf("the source has records of Kafka 0.10 or older at offset %d, which cannot be mirrored. "+
				"Wait until retention has removed them there, or delete them with kafka-delete-records", from)
		}
		if err != nil {
			return nil, nil, false, fmt.Errorf("the source has sent a damaged batch for offset %d: %w", from, err)
		}
		// The batch that contains the offset from was copied before, unless it begins there.
		isThinned := b.BaseOffset() >= from && b.NumRecords() <= b.LastOffsetDelta() && b.LastOffset() > from
		isCompacted = isCompacted || isThinned || b.BaseOffset() > from
		from = b.NextOffset()
		last, rest = b, after
	}
	return fetched[:len(fetched)-len(rest)], last, isCompacted, nil
}

// likeness is the result of a comparison of two batches.
type likeness int8

const (
	undecided likeness = iota // Compaction has left no record that both batches have.
	same
	different
)

// compare compares the last batch of a log that ends at end with the source's batch for the same
// offset. ours may be nil. Both clusters compact by themselves, which keeps the last offset of a
// batch, and the content of the records that stay.
func compare(ours, theirs record.Batch, end int64) likeness {
	switch {
	case theirs.NextOffset() != end:
		return different
	case ours == nil || ours.NumRecords() == 0 || theirs.NumRecords() == 0:
		return undecided
	case ours.BaseOffset() != theirs.BaseOffset() || ours.ProducerID() != theirs.ProducerID():
		return different
	case ours.CRC() == theirs.CRC():
		return same
	}
	kept := map[int64]record.Record{}
	for r, err := range ours.Records() {
		if err != nil {
			return different
		}
		kept[r.Offset] = record.Record{Timestamp: r.Timestamp, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}
	}
	result := undecided
	for r, err := range theirs.Records() {
		own, found := kept[r.Offset]
		switch {
		case err != nil, found && (own.Timestamp != r.Timestamp || !bytes.Equal(own.Key, r.Key) || !bytes.Equal(own.Value, r.Value)):
			return different
		case found:
			result = same
		}
	}
	return result
}
