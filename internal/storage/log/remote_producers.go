package log

// OpenTransactionsBelow returns the producers whose transactions began below an offset, and have no marker in the log.
func (l *Log) OpenTransactionsBelow(offset int64) []ProducerState {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.producers.openBelow(offset)
}

// ParseProducers decodes a producer snapshot.
func ParseProducers(name string, b []byte) ([]ProducerState, error) {
	entries, err := decodeSnapshot(name, b)
	if err != nil {
		return nil, err
	}
	producers := make([]ProducerState, len(entries))
	for i, e := range entries {
		producers[i] = ProducerState{
			ProducerID:            e.producerID,
			ProducerEpoch:         e.epoch,
			LastSequence:          e.lastSequence,
			LastTimestampMs:       e.timestampMs,
			CoordinatorEpoch:      e.coordinatorEpoch,
			CurrentTxnStartOffset: e.txnFirstOffset,
		}
	}
	return producers, nil
}
