package journal

// Mark names one committed batch with metadata records. The zero value names none.
//
// An offset and an epoch are not enough for that. Controllers that were restored from an old copy, or formatted again, write other
// records under the same offsets and epochs. They do it at another time, so the timestamp tells the two histories apart.
type Mark struct {
	Offset      int64 `json:"offset"` // of the last record
	Epoch       int32 `json:"epoch"`
	TimestampMs int64 `json:"timestampMs"`
}

// IsZero reports whether m names no batch.
func (m Mark) IsZero() bool { return m == Mark{} }

// Mark returns the mark of a batch.
func (b Batch) Mark() Mark {
	return Mark{Offset: b.LastOffset, Epoch: b.Epoch, TimestampMs: b.TimestampMs}
}
