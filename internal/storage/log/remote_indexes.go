package log

import (
	"math"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// This file decodes the indexes of remote segments from memory. Each decoding function takes a name
// for the index, which appears in its errors. All errors wrap ErrCorrupt.

// OffsetIndex is the offset index of a segment. It is immutable.
type OffsetIndex struct {
	base  int64
	index logfile.OffsetIndex
}

// ParseOffsetIndex decodes a segment's offset index. base and sizeBytes are the segment's base
// offset and size.
func ParseOffsetIndex(name string, b []byte, base, sizeBytes int64) (OffsetIndex, error) {
	index, err := logfile.DecodeOffsetIndex(name, b, sizeBytes)
	return OffsetIndex{base: base, index: index}, err
}

// Position returns the file position at which to start scanning for the batch that contains offset.
func (x OffsetIndex) Position(offset int64) int64 { return x.index.Lookup(offset - x.base) }

// After returns the last offset and the position of the first indexed batch that begins at or after
// position.
func (x OffsetIndex) After(position int64) (offset, begin int64, ok bool) {
	relative, ok := x.index.Ceiling(position)
	return x.base + int64(relative), x.index.Lookup(int64(relative)), ok
}

// Thinned returns an index with at most n of the entries, which takes less memory.
func (x OffsetIndex) Thinned(n int) OffsetIndex {
	entries := x.index.Entries
	thinned := OffsetIndex{base: x.base}
	step := len(entries)/n + 1
	for i := 0; i < len(entries); i += step {
		thinned.index.Entries = append(thinned.index.Entries, entries[i])
	}
	return thinned
}

// TimeIndex is the time index of a segment. It is immutable.
type TimeIndex struct {
	base  int64
	index logfile.TimeIndex
}

// ParseTimeIndex decodes a segment's time index. The base argument is the segment's base offset.
func ParseTimeIndex(name string, b []byte, base int64) (TimeIndex, error) {
	index, err := logfile.DecodeTimeIndex(name, b)
	return TimeIndex{base: base, index: index}, err
}

// Offset returns where a search for a timestamp may begin: all records of the segment below that
// offset are older.
func (x TimeIndex) Offset(timestampMs int64) int64 {
	return x.base + int64(x.index.Entry(timestampMs-1).Offset)
}

// Thinned returns a copy of the index with at most n entries, to save memory. Each entry keeps its
// timestamp, but takes the offset of the entry before it in the full index. A search thus starts a
// little early, and finds its record even if one timestamp or offset in the index is damaged.
func (x TimeIndex) Thinned(n int) TimeIndex {
	entries := x.index.Entries
	thinned := TimeIndex{base: x.base}
	step := len(entries)/n + 1
	for i := 1; i < len(entries); i += step {
		thinned.index.Entries = append(thinned.index.Entries,
			logfile.TimeEntry{TimestampMs: entries[i].TimestampMs, Offset: entries[i-1].Offset})
	}
	return thinned
}

// At returns an index with one entry for each entry of offsets. Unlike Thinned, it lets a search
// skip long runs of equal or old timestamps; see [logfile.TimeIndex]. But it does not tolerate
// damage, so both indexes must have been verified.
func (x TimeIndex) At(offsets OffsetIndex) TimeIndex {
	result := TimeIndex{base: x.base}
	entries, n := x.index.Entries, 0
	for _, e := range offsets.index.Entries {
		for n < len(entries) && entries[n].Offset <= e.Offset {
			n++
		}
		if n > 0 && e.Offset < math.MaxInt32 {
			next := logfile.TimeEntry{TimestampMs: entries[n-1].TimestampMs, Offset: e.Offset + 1}
			result.index.Entries = append(result.index.Entries, next)
		}
	}
	return result
}

// AppendAborted appends to dst the entries of index that overlap the offsets [from, end). done is
// true if no later segment can contain another such entry.
func AppendAborted(dst, index []logfile.AbortedTxn, from, end int64) (_ []logfile.AbortedTxn, done bool) {
	x := txnIndex{list: index}
	return x.overlapping(dst, from, end)
}

// CheckProducers returns an error unless b is a valid producer snapshot.
func CheckProducers(name string, b []byte) error {
	_, err := logfile.DecodeSnapshot(name, b)
	return err
}

// SearchBatch finds the first record in b with offset >= from and timestamp >= timestampMs. It
// returns the offset -1 if there is none.
func SearchBatch(b record.Batch, timestampMs, from int64) (offset, foundMs int64, leaderEpoch int32, err error) {
	found := notFound
	if b.MaxTimestamp() >= timestampMs && b.LastOffset() >= from {
		found, err = firstInBatch(b, timestampMs, from)
	}
	return found.offset, found.timestampMs, found.epoch, err
}
