package record

// Emptied returns a copy of the batch without its records, but with the same offsets, producer, and
// transactional and control flags. The log cleaner keeps such a batch to preserve the last sequence
// number of an active producer.
func (b Batch) Emptied() Batch {
	e := make(Batch, HeaderSize)
	copy(e, b)
	e.put32(lengthAt, HeaderSize-LogOverhead)
	e.put16(attributesAt, b.Attributes()&^(AttrCodecMask|AttrDeleteHorizon))
	e.put64(baseTimestampAt, NoTimestamp)
	e.put32(numRecordsAt, 0)
	e.sum()
	return e
}

// Placeholder returns an empty batch without a producer, with the same offsets, leader epoch and
// time. The cleaner writes it at the end of a segment whose last batch was removed, so that the
// segment still has its end offset.
func (b Batch) Placeholder() Batch {
	e := b[:HeaderSize].Emptied()
	e.put16(attributesAt, b.Attributes()&AttrLogAppendTime)
	e.put64(producerIDAt, NoProducerID)
	e.put16(producerEpochAt, NoProducerEpoch)
	e.put32(baseSequenceAt, NoSequence)
	e.sum()
	return e
}

// EmptyBatch returns a batch without records that takes one offset.
func EmptyBatch(offset, timestampMs int64) Batch {
	builder := NewBuilder(BuilderOptions{})
	builder.Append(timestampMs, nil, nil)
	b := builder.Build().Emptied()
	b.SetBaseOffset(offset)
	return b
}
