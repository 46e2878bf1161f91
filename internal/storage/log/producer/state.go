package producer

import (
	"cmp"
	"fmt"
	"slices"

	"gregor/internal/storage/log/logfile"
)

// State is the state of one producer, for DescribeProducers.
type State struct {
	ProducerID            int64
	ProducerEpoch         int16
	LastSequence          int32 // LastSequence is -1 if no batch is known.
	LastTimestampMs       int64
	CoordinatorEpoch      int32 // CoordinatorEpoch is -1 if no marker is known.
	CurrentTxnStartOffset int64 // -1 if no transaction is open
}

// List returns the state of all producers, sorted by id.
func (ps *Table) List() []State { return statesOf(ps.byID) }

// OpenBelow returns the producers whose open transaction began below offset, sorted by id. Its cost
// depends only on the number of open transactions.
func (ps *Table) OpenBelow(offset int64) []State {
	open := map[int64]*entry{}
	for _, txn := range ps.ongoing {
		if p := ps.byID[txn.producerID]; p != nil && p.txnFirstOffset >= 0 && p.txnFirstOffset < offset {
			open[p.id] = p
		}
	}
	return statesOf(open)
}

func statesOf(byID map[int64]*entry) []State {
	list := make([]State, 0, len(byID))
	for _, p := range byID {
		list = append(list, stateOfEntry(p.snapshot()))
	}
	slices.SortFunc(list, func(a, b State) int { return cmp.Compare(a.ProducerID, b.ProducerID) })
	return list
}

// ParseStates decodes a producer snapshot.
func ParseStates(name string, b []byte) ([]State, error) {
	entries, err := logfile.DecodeSnapshot(name, b)
	if err != nil {
		return nil, err
	}
	producers := make([]State, len(entries))
	for i, e := range entries {
		producers[i] = stateOfEntry(e)
	}
	return producers, nil
}

func stateOfEntry(e logfile.SnapshotEntry) State {
	return State{
		ProducerID: e.ProducerID, ProducerEpoch: e.Epoch, LastSequence: e.LastSequence,
		LastTimestampMs: e.TimestampMs, CoordinatorEpoch: e.CoordinatorEpoch, CurrentTxnStartOffset: e.TxnFirstOffset,
	}
}

// CutTransaction is a transaction whose marker, and possibly last records, were lost with the end
// of a log.
type CutTransaction struct {
	ProducerID    int64 `json:"producerId"`
	ProducerEpoch int16 `json:"producerEpoch"`
	FirstOffset   int64 `json:"firstOffset"`
	End           int64 `json:"endOffset"` // End is the first lost offset of the log.
	Committed     bool  `json:"committed"`
}

// CutAt returns a CutTransaction for the producer's open transaction, in a log that has lost its
// records from offset end onwards.
func (p State) CutAt(end int64, committed bool) CutTransaction {
	return CutTransaction{
		ProducerID:    p.ProducerID,
		ProducerEpoch: p.ProducerEpoch,
		FirstOffset:   p.CurrentTxnStartOffset,
		End:           end,
		Committed:     committed,
	}
}

func (c CutTransaction) String() string {
	name := fmt.Sprintf("the transaction of producer %d (epoch %d) that began at offset %d", c.ProducerID, c.ProducerEpoch, c.FirstOffset)
	if c.Committed {
		return fmt.Sprintf("%s is committed without the records that it had from offset %d on", name, c.End)
	}
	return name + " is aborted, because the store has no commit of it"
}
