package journal

// Mark identifies one committed batch of metadata records. The zero value identifies no batch.
//
// An offset and an epoch alone would be ambiguous: controllers that were reformatted or restored
// from a backup write different records at the same offsets and epochs. They write them at a
// different time, so the timestamp distinguishes the two batches.
type Mark struct {
	Offset      int64 `json:"offset"` // Offset is the offset of the batch's last record.
	Epoch       int32 `json:"epoch"`
	TimestampMs int64 `json:"timestampMs"`
}

// IsZero reports whether m names no batch.
func (m Mark) IsZero() bool { return m == Mark{} }

// Mark returns the last offset, the epoch and the timestamp of b, which together identify it.
func (b Batch) Mark() Mark {
	return Mark{Offset: b.LastOffset, Epoch: b.Epoch, TimestampMs: b.TimestampMs}
}
