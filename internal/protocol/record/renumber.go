package record

// Renumber corrects produced, uncompressed batches whose offset deltas do not count up from 0.
// Kafka stores such deltas unchanged, so that consumers skip records or get some twice.
//
// It returns the same errors as [Batch.Records].
func Renumber(batches []byte) ([]byte, error) {
	out := make([]byte, 0, len(batches))
	for len(batches) > 0 {
		b, rest, err := Next(batches)
		if err != nil {
			return nil, err
		}
		if b.Codec() == None {
			if b, err = b.renumbered(); err != nil {
				return nil, err
			}
		}
		out = append(out, b...)
		batches = rest
	}
	return out, nil
}

func (b Batch) renumbered() (Batch, error) {
	n := NewBuilder(BuilderOptions{Transactional: b.IsTransactional(),
		Producer: &Producer{ID: b.ProducerID(), Epoch: b.ProducerEpoch(), BaseSequence: b.BaseSequence()}})
	offset := int64(0)
	for r, err := range b.Records() {
		if err != nil {
			return nil, err
		}
		r.Offset = offset
		n.AppendRecord(r)
		offset++
	}
	return n.Build(), nil
}
