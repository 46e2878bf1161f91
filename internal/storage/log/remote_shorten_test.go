package log

import (
	"slices"
	"testing"
)

func TestStateBeforeAnOffsetKnowsNothingOfLaterRecords(t *testing.T) {
	earlier := snapshotEntry{producerID: 1, lastSequence: 4, lastOffset: 9, txnFirstOffset: -1}
	later := snapshotEntry{producerID: 2, lastSequence: 4, lastOffset: 10, txnFirstOffset: -1}
	laterTransaction := snapshotEntry{producerID: 3, lastSequence: 4, lastOffset: 12, txnFirstOffset: 10}
	openTransaction := snapshotEntry{producerID: 4, lastSequence: 4, lastOffset: 15, offsetDelta: 1, txnFirstOffset: 8}
	state := RemoteState{
		Start:     2,
		End:       20,
		Epochs:    []EpochStart{{0, 2}, {1, 7}, {2, 10}},
		Producers: encodeSnapshot([]snapshotEntry{earlier, later, laterTransaction, openTransaction}),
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
		t.Errorf("got the offsets %d to %d and the epochs %v, want 2 to 10 and %v", shortened.Start, shortened.End, shortened.Epochs, state.Epochs[:2])
	}
	want := []snapshotEntry{earlier, {producerID: 4, lastSequence: -1, lastOffset: -1, txnFirstOffset: 8}}
	if !slices.Equal(producers, want) {
		t.Errorf("got the producers %v, want %v", producers, want)
	}
}
