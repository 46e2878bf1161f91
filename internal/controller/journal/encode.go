package journal

import (
	"fmt"
	"slices"

	"gregor/internal/protocol/record"
)

// Encode builds the record batch for a call of Journal.Append. It returns an error that wraps
// ErrTooLarge if the batch exceeds MaxBatchBytes.
func Encode(epoch int32, offset, timestampMs int64, values [][]byte) (record.Batch, error) {
	b := record.NewBuilder(record.BuilderOptions{BaseOffset: offset, LeaderEpoch: epoch})
	for _, v := range values {
		b.Append(timestampMs, nil, v)
	}
	if b.Len() > MaxBatchBytes {
		return nil, fmt.Errorf("%w: %d records have %d bytes, the limit is %d", ErrTooLarge, len(values), b.Len(), MaxBatchBytes)
	}
	return b.Build(), nil
}

// Decode converts a stored batch to the form that a Handler receives. It does not verify the
// checksum. The values of the result may point into raw.
//
// Decode refuses a compressed batch that expands beyond MaxBatchBytes. Real metadata logs are not
// affected, because neither gregor nor Apache Kafka compresses metadata. An uncompressed batch of
// any size is accepted.
func Decode(raw record.Batch) (Batch, error) {
	b := Batch{
		Offset: raw.BaseOffset(), LastOffset: raw.LastOffset(), Epoch: raw.LeaderEpoch(),
		TimestampMs: raw.MaxTimestamp(), SizeBytes: len(raw),
	}
	if raw.IsControl() {
		return b, nil
	}
	for r, err := range raw.RecordsWithin(MaxBatchBytes) {
		if err != nil {
			return b, err
		}
		if raw.Codec() != record.None {
			r.Value = slices.Clone(r.Value) // Later records overwrite the decompression buffer.
		}
		b.Values = append(b.Values, r.Value)
	}
	return b, nil
}
