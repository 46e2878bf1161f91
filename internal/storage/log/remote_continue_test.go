package log

import (
	"slices"
	"testing"

	"gregor/internal/storage/log/logfile"
)

func TestStateBeforeAnOffsetKnowsNothingOfLaterRecords(t *testing.T) {
	earlier := logfile.SnapshotEntry{ProducerID: 1, LastSequence: 4, LastOffset: 9, TxnFirstOffset: -1}
	later := logfile.SnapshotEntry{ProducerID: 2, LastSequence: 4, LastOffset: 10, TxnFirstOffset: -1}
	laterTransaction := logfile.SnapshotEntry{ProducerID: 3, LastSequence: 4, LastOffset: 12, TxnFirstOffset: 10}
	openTransaction := logfile.SnapshotEntry{ProducerID: 4, LastSequence: 4, LastOffset: 15, OffsetDelta: 1, TxnFirstOffset: 8}
	state := RemoteState{
		Start:     2,
		End:       20,
		Epochs:    []logfile.EpochStart{{Epoch: 0, Start: 2}, {Epoch: 1, Start: 7}, {Epoch: 2, Start: 10}},
		Producers: logfile.EncodeSnapshot([]logfile.SnapshotEntry{earlier, later, laterTransaction, openTransaction}),
	}
	shortened, err := state.Before(10)
	if err != nil {
		t.Fatal(err)
	}
	_, producers, err := shortened.decode("t-0")
	if err != nil {
		t.Fatal(err)
	}
	if shortened.Start != 2 || shortened.End != 10 || !slices.Equal(shortened.Epochs, state.Epochs[:2]) {
		t.Errorf("got the offsets %d to %d and the epochs %v, want 2 to 10 and %v",
			shortened.Start, shortened.End, shortened.Epochs, state.Epochs[:2])
	}
	want := []logfile.SnapshotEntry{earlier, {ProducerID: 4, LastSequence: -1, LastOffset: -1, TxnFirstOffset: 8}}
	if !slices.Equal(producers, want) {
		t.Errorf("got the producers %v, want %v", producers, want)
	}
}
