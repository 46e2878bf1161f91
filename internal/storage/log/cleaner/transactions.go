package cleaner

import (
	"cmp"
	"slices"

	"gregor/internal/protocol/record"
)

// Aborted is an aborted transaction from the transaction index.
type Aborted struct {
	ProducerID, FirstOffset, LastOffset, LastStableOffset int64
}

// Transactions tracks the transactions while the batches of a log are read in order: which batches
// were aborted, and which markers are no longer needed.
type Transactions struct {
	waiting   []Aborted                 // aborted transactions that begin later, by first offset
	aborted   map[int64]*ongoingAborted // aborted holds the aborted transactions in progress, by producer id.
	committed map[int64]struct{}        // producers in a transaction that was not aborted
	kept      []Aborted                 // transactions whose marker is kept, for the new transaction index
}

type ongoingAborted struct {
	txn  Aborted
	seen bool // seen is true if the log still contains a batch of the transaction.
}

// NewTransactions returns an empty Transactions, for reading a log from its beginning.
func NewTransactions() *Transactions {
	return &Transactions{aborted: map[int64]*ongoingAborted{}, committed: map[int64]struct{}{}}
}

// Add adds aborted transactions. It must be called before the batches at their offsets are read.
// A transaction that spans several segments may be added again for each segment.
func (t *Transactions) Add(list []Aborted) {
	if len(list) == 0 {
		return
	}
	t.waiting = append(t.waiting, list...)
	slices.SortFunc(t.waiting, func(a, b Aborted) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
}

// Kept returns the aborted transactions whose markers survive the compaction. Each call returns
// only those read since the previous call.
func (t *Transactions) Kept() []Aborted {
	kept := t.kept
	t.kept = nil
	return kept
}

func (t *Transactions) begin(upTo int64) {
	n := 0
	for ; n < len(t.waiting) && t.waiting[n].FirstOffset <= upTo; n++ {
		if a := t.waiting[n]; t.aborted[a.ProducerID] == nil {
			t.aborted[a.ProducerID] = &ongoingAborted{txn: a}
		}
	}
	t.waiting = t.waiting[n:]
}

// RolledBack reports whether the transaction of a data batch was aborted.
func (t *Transactions) RolledBack(b record.Batch) bool {
	t.begin(b.LastOffset())
	if !b.IsTransactional() {
		return false
	}
	if a := t.aborted[b.ProducerID()]; a != nil {
		a.seen = true
		return true
	}
	t.committed[b.ProducerID()] = struct{}{}
	return false
}

// Ended processes a control batch, and reports whether no records of its transaction remain. It
// returns true for a control batch that an earlier compaction has emptied. It returns false for a
// control record that is not a transaction marker, because such a record must be kept.
func (t *Transactions) Ended(b record.Batch) (empty bool, err error) {
	t.begin(b.LastOffset())
	for r, err := range b.Records() {
		if err != nil {
			return false, err
		}
		_, kind, err := record.ParseControlKey(r.Key)
		if err != nil {
			return false, err
		}
		switch kind {
		case record.ControlAbort:
			a := t.aborted[b.ProducerID()]
			delete(t.aborted, b.ProducerID())
			if a != nil && a.seen {
				t.kept = append(t.kept, a.txn)
				return false, nil
			}
			return true, nil
		case record.ControlCommit:
			_, seen := t.committed[b.ProducerID()]
			delete(t.committed, b.ProducerID())
			return !seen, nil
		}
		return false, nil
	}
	return true, nil
}
