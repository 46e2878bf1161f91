package logfile

import (
	"encoding/binary"
	"fmt"
	"sort"

	"gregor/internal/storage/log/logio"
)

// TimeIndex is a sparse map from timestamps to offsets. Its file is a sequence of 12-byte entries:
//
//	int64 timestamp in ms: the largest in the segment so far
//	int32 last offset of the batch with that timestamp, relative to the segment's base offset
//
// Timestamps increase, and offsets do not decrease. The last entry of a rolled or closed segment
// has the segment's largest timestamp. As in an OffsetIndex, zeros may follow the entries.
//
// Whenever a batch gets an entry in the offset index, the largest timestamp so far is added here,
// unless it is the last entry already. Apache Kafka and all releases of gregor write the two
// indexes in this way. So up to any batch of the offset index, no timestamp exceeds that of the
// last time entry at or below that batch. Searches rely on that to skip the batches between two
// time entries, which may be a whole segment if timestamps are equal.
type TimeIndex struct {
	Entries []TimeEntry
	indexFile
}

// TimeEntry is one entry of a TimeIndex.
type TimeEntry struct {
	TimestampMs int64
	Offset      int32 // Offset is relative to the segment's base offset.
}

// TimeEntrySize is the size of an encoded TimeEntry.
const TimeEntrySize = 12

// DecodeTimeEntry decodes the entry at the start of b, without checking it.
func DecodeTimeEntry(b []byte) TimeEntry {
	return TimeEntry{int64(binary.BigEndian.Uint64(b)), int32(binary.BigEndian.Uint32(b[8:]))}
}

// String formats the entry for error messages.
func (e TimeEntry) String() string {
	return fmt.Sprintf("timestamp: %d offset: %d", e.TimestampMs, e.Offset)
}

// Add appends an entry if its timestamp is above the last one.
func (x *TimeIndex) Add(timestampMs int64, offset int32) {
	if timestampMs < 0 {
		return
	}
	if n := len(x.Entries); n > 0 && (x.Entries[n-1].TimestampMs >= timestampMs || x.Entries[n-1].Offset > offset) {
		return
	}
	x.Entries = append(x.Entries, TimeEntry{timestampMs, offset})
}

// Entry returns the last entry whose timestamp is at most timestampMs. If there is none, the result
// has the timestamp -1.
func (x *TimeIndex) Entry(timestampMs int64) TimeEntry {
	i := sort.Search(len(x.Entries), func(i int) bool { return x.Entries[i].TimestampMs > timestampMs })
	if i == 0 {
		return TimeEntry{TimestampMs: -1}
	}
	return x.Entries[i-1]
}

// Ceiling returns the first entry whose timestamp is at least timestampMs.
func (x *TimeIndex) Ceiling(timestampMs int64) (e TimeEntry, ok bool) {
	i := sort.Search(len(x.Entries), func(i int) bool { return x.Entries[i].TimestampMs >= timestampMs })
	if i == len(x.Entries) {
		return TimeEntry{}, false
	}
	return x.Entries[i], true
}

// Last returns the last entry; timestamp -1 if there is none.
func (x *TimeIndex) Last() TimeEntry {
	if len(x.Entries) == 0 {
		return TimeEntry{TimestampMs: -1}
	}
	return x.Entries[len(x.Entries)-1]
}

// TruncateTo removes the entries at or above a relative offset.
func (x *TimeIndex) TruncateTo(offset int64) {
	i := sort.Search(len(x.Entries), func(i int) bool { return int64(x.Entries[i].Offset) >= offset })
	x.Entries = x.Entries[:i]
	x.indexFile = indexFile{Written: min(x.Written, i)}
}

// Full reports whether a file of maxBytes has room for at most one more entry. The last slot is
// reserved for the entry that is added when the segment is rolled.
func (x *TimeIndex) Full(maxBytes int) bool { return len(x.Entries) >= maxBytes/TimeEntrySize-1 }

// Encode appends the encoding of Entries[i:] to dst.
func (x *TimeIndex) Encode(dst []byte, i int) []byte {
	for _, e := range x.Entries[i:] {
		dst = binary.BigEndian.AppendUint64(dst, uint64(e.TimestampMs))
		dst = binary.BigEndian.AppendUint32(dst, uint32(e.Offset))
	}
	return dst
}

// DecodeTimeIndex decodes the content of a .timeindex file. It returns ErrCorrupt if an entry is
// incomplete, negative or out of order.
func DecodeTimeIndex(path string, b []byte) (TimeIndex, error) {
	if len(b)%TimeEntrySize != 0 {
		return TimeIndex{}, logio.Corruptf(path, "%d bytes are not a multiple of %d", len(b), TimeEntrySize)
	}
	x := TimeIndex{Entries: make([]TimeEntry, 0, countEntries(b, TimeEntrySize))}
	for i := range cap(x.Entries) {
		e := DecodeTimeEntry(b[i*TimeEntrySize:])
		if e.TimestampMs < 0 || e.Offset < 0 {
			return TimeIndex{}, logio.Corruptf(path, "entry %d (%v) is negative", i, e)
		}
		if i > 0 && (e.TimestampMs <= x.Entries[i-1].TimestampMs || e.Offset < x.Entries[i-1].Offset) {
			return TimeIndex{}, logio.Corruptf(path, "entry %d (%v) does not follow %v", i, e, x.Entries[i-1])
		}
		x.Entries = append(x.Entries, e)
	}
	x.indexFile = indexFile{Written: len(x.Entries), Exact: len(b) == len(x.Entries)*TimeEntrySize}
	return x, nil
}
