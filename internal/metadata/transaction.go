package metadata

// TransactionBuffer holds back the records of a metadata transaction until the transaction ends
// (KIP-868). It is for readers of a stored log, which may end in the middle of a transaction.
type TransactionBuffer struct {
	open    bool
	pending []Record
}

// Add takes the next record of the log, and calls apply for each record that now takes effect.
func (b *TransactionBuffer) Add(next Record, apply func(Record) error) error {
	switch next.(type) {
	case *BeginTransactionRecord:
		b.open = true
	case *EndTransactionRecord:
		b.open = false
	case *AbortTransactionRecord:
		*b = TransactionBuffer{}
	default:
		b.pending = append(b.pending, next)
	}
	if b.open {
		return nil
	}
	for _, r := range b.pending {
		if err := apply(r); err != nil {
			return err
		}
	}
	b.pending = b.pending[:0]
	return nil
}

// IsOpen reports whether a transaction has begun and not ended.
func (b *TransactionBuffer) IsOpen() bool { return b.open }
