package journal

import (
	"fmt"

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
