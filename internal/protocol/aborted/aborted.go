// Package aborted tells which batches of a read belong to aborted transactions (KIP-98).
//
// With each read of committed records, the leader lists the aborted transactions that overlap it,
// with their first offsets. A producer's batches are aborted from such an offset up to the
// producer's next marker. So no state is needed from earlier reads, and a reader can start
// anywhere.
package aborted

import (
	"cmp"
	"slices"

	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Transaction is an entry of the leader's list.
type Transaction = kmsg.FetchResponseTopicPartitionAbortedTransaction

// Tracker follows the batches of one read.
type Tracker struct {
	coming   []Transaction
	aborting map[int64]bool // aborting is indexed by producer id.
}

// NewTracker sorts the list, and keeps it.
func NewTracker(listed []Transaction) *Tracker {
	slices.SortFunc(listed, func(a, b Transaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return &Tracker{listed, map[int64]bool{}}
}

// Next reports whether a batch is aborted. It must get the header of every batch in order, also
// those of markers.
func (t *Tracker) Next(b record.Batch) bool {
	for len(t.coming) > 0 && t.coming[0].FirstOffset <= b.LastOffset() {
		t.aborting[t.coming[0].ProducerID] = true
		t.coming = t.coming[1:]
	}
	if b.IsControl() {
		delete(t.aborting, b.ProducerID())
	}
	return b.IsTransactional() && t.aborting[b.ProducerID()]
}
