package log

import "gregor/internal/record"

// This file reads the indexes of a remote segment, which are bytes and not files. name says in errors where the bytes are from.
// All errors are ErrCorrupt.

// OffsetIndex is the offset index of a segment. It is immutable.
type OffsetIndex struct {
	base  int64
	index offsetIndex
}

// ParseOffsetIndex decodes the offset index of a segment with a base offset and a size.
func ParseOffsetIndex(name string, b []byte, base, sizeBytes int64) (OffsetIndex, error) {
	index, err := decodeOffsetIndex(name, b, sizeBytes)
	return OffsetIndex{base: base, index: index}, err
}

// Position returns the position of a batch at or before the one that holds an offset.
func (x OffsetIndex) Position(offset int64) int64 { return x.index.lookup(offset - x.base) }

// TimeIndex is the time index of a segment. It is immutable.
type TimeIndex struct {
	base  int64
	index timeIndex
}

// ParseTimeIndex decodes the time index of a segment with a base offset.
func ParseTimeIndex(name string, b []byte, base int64) (TimeIndex, error) {
	index, err := decodeTimeIndex(name, b)
	return TimeIndex{base: base, index: index}, err
}

// Offset returns where a search for a timestamp may begin: all records of the segment below that offset are older.
func (x TimeIndex) Offset(timestampMs int64) int64 {
	return x.base + int64(x.index.entry(timestampMs-1).offset)
}

// ParseAborted decodes the transaction index of a segment with a base offset.
func ParseAborted(name string, b []byte, base int64) ([]AbortedTxn, error) {
	return decodeTxnIndex(name, b, base)
}

// AppendAborted appends the entries of a transaction index that a reader of the offsets from from to below end needs. done says
// that no later segment can have another.
func AppendAborted(dst, index []AbortedTxn, from, end int64) (_ []AbortedTxn, done bool) {
	x := txnIndex{list: index}
	return x.overlapping(dst, from, end)
}

// ParseEpochs decodes a leader-epoch-checkpoint.
func ParseEpochs(name string, b []byte) ([]EpochStart, error) {
	list, err := decodeEpochCheckpoint(name, b)
	return epochStarts(list), err
}

// CheckProducers checks a producer snapshot.
func CheckProducers(name string, b []byte) error {
	_, err := decodeSnapshot(name, b)
	return err
}

// SearchBatch returns the first record of a batch, at or above the offset from, with a timestamp at or after timestampMs; offset -1
// if there is none.
func SearchBatch(b record.Batch, timestampMs, from int64) (offset, foundMs int64, leaderEpoch int32, err error) {
	found := notFound
	if b.MaxTimestamp() >= timestampMs && b.LastOffset() >= from {
		found, err = firstInBatch(b, timestampMs, from)
	}
	return found.offset, found.timestampMs, found.epoch, err
}

// epochStarts converts leader epochs for callers.
func epochStarts(list []epochEntry) []EpochStart {
	starts := make([]EpochStart, len(list))
	for i, e := range list {
		starts[i] = EpochStart{Epoch: e.epoch, Start: e.start}
	}
	return starts
}
