package log

import "slices"

// Before returns the state at a lower offset, for a remote segment whose last records an unclean election has lost. The offset must not
// be below Start.
//
// A snapshot has only the last batch of each producer. So a producer with a lost batch is forgotten, like one that has expired, unless
// its open transaction began before the offset: that still limits the last stable offset.
func (state RemoteState) Before(offset int64) (RemoteState, error) {
	producers, err := decodeSnapshot("the producer snapshot of a remote segment", state.Producers)
	if err != nil {
		return RemoteState{}, err
	}
	var kept []snapshotEntry
	for _, p := range producers {
		switch {
		case p.lastOffset < offset && p.txnFirstOffset < offset:
			kept = append(kept, p)
		case p.txnFirstOffset >= 0 && p.txnFirstOffset < offset:
			p.lastOffset = -1
			p.lastSequence = -1
			p.offsetDelta = 0
			kept = append(kept, p)
		}
	}
	state.End = offset
	state.Epochs = slices.DeleteFunc(slices.Clone(state.Epochs), func(e EpochStart) bool { return e.Start >= offset })
	state.Producers = encodeSnapshot(kept)
	return state, nil
}
