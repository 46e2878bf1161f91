package logfile

import (
	"encoding/binary"
	"fmt"
	"sort"

	"gregor/internal/storage/log/logio"
)

// OffsetIndex maps offsets to positions in the segment file, with about one entry per
// index.interval.bytes. The file is a list of 8-byte entries, with both fields increasing:
//
//	int32 offset of the last record of a batch, relative to the segment's base offset
//	int32 position of that batch in the segment file
//
// The file grows with its entries. In a segment that was active, zeros may follow them: Apache
// Kafka gives the file its full size (segment.index.bytes) from the start.
//
// The entries are in memory. The file is updated when the segment is flushed, rolled or closed.
// That is enough, because a recovery rebuilds the index of every segment after the recovery point.
type OffsetIndex struct {
	Entries []OffsetEntry
	indexFile
}

// OffsetEntry is one entry of an OffsetIndex.
type OffsetEntry struct {
	Offset   int32 // Offset is relative to the segment's base offset.
	Position int32
}

// OffsetEntrySize is the size of an encoded OffsetEntry.
const OffsetEntrySize = 8

// DecodeOffsetEntry decodes the entry at the start of b, without checking it.
func DecodeOffsetEntry(b []byte) OffsetEntry {
	return OffsetEntry{int32(binary.BigEndian.Uint32(b)), int32(binary.BigEndian.Uint32(b[4:]))}
}

// String returns the entry as text for messages.
func (e OffsetEntry) String() string {
	return fmt.Sprintf("offset: %d position: %d", e.Offset, e.Position)
}

// Add appends an entry if its offset is higher than the last entry's.
func (x *OffsetIndex) Add(offset, position int32) {
	if n := len(x.Entries); n > 0 && x.Entries[n-1].Offset >= offset {
		return
	}
	x.Entries = append(x.Entries, OffsetEntry{offset, position})
}

// Lookup returns a position at or before the batch that holds the relative offset.
func (x *OffsetIndex) Lookup(offset int64) int64 {
	e, _ := x.Entry(offset)
	return int64(e.Position)
}

// Entry returns the last entry at or below a relative offset.
func (x *OffsetIndex) Entry(offset int64) (e OffsetEntry, ok bool) {
	i := sort.Search(len(x.Entries), func(i int) bool { return int64(x.Entries[i].Offset) > offset })
	if i == 0 {
		return OffsetEntry{}, false
	}
	return x.Entries[i-1], true
}

// Floor returns the file position of the last indexed batch that starts at or before position, or 0
// if there is none.
func (x *OffsetIndex) Floor(position int64) int64 {
	i := sort.Search(len(x.Entries), func(i int) bool { return int64(x.Entries[i].Position) > position })
	if i == 0 {
		return 0
	}
	return int64(x.Entries[i-1].Position)
}

// Ceiling returns the relative offset of the first entry at or above a position.
func (x *OffsetIndex) Ceiling(position int64) (offset int32, ok bool) {
	i := sort.Search(len(x.Entries), func(i int) bool { return int64(x.Entries[i].Position) >= position })
	if i == len(x.Entries) {
		return 0, false
	}
	return x.Entries[i].Offset, true
}

// TruncateTo removes the entries at or above a relative offset.
func (x *OffsetIndex) TruncateTo(offset int64) {
	i := sort.Search(len(x.Entries), func(i int) bool { return int64(x.Entries[i].Offset) >= offset })
	x.Entries = x.Entries[:i]
	x.indexFile = indexFile{Written: min(x.Written, i)}
}

// Full reports whether a file of maxBytes has no space for another entry.
func (x *OffsetIndex) Full(maxBytes int) bool { return len(x.Entries) >= maxBytes/OffsetEntrySize }

// Encode appends the encoding of Entries[i:] to dst.
func (x *OffsetIndex) Encode(dst []byte, i int) []byte {
	for _, e := range x.Entries[i:] {
		dst = binary.BigEndian.AppendUint32(dst, uint32(e.Offset))
		dst = binary.BigEndian.AppendUint32(dst, uint32(e.Position))
	}
	return dst
}

// DecodeOffsetIndex decodes a file's content for a segment of segmentSize bytes, without the zeros
// after the entries. Error: ErrCorrupt if the entries do not increase or lie outside the segment.
func DecodeOffsetIndex(path string, b []byte, segmentSize int64) (OffsetIndex, error) {
	if len(b)%OffsetEntrySize != 0 {
		return OffsetIndex{}, logio.Corruptf(path, "%d bytes are not a multiple of %d", len(b), OffsetEntrySize)
	}
	x := OffsetIndex{Entries: make([]OffsetEntry, 0, countEntries(b, OffsetEntrySize))}
	for i := range cap(x.Entries) {
		e := DecodeOffsetEntry(b[i*OffsetEntrySize:])
		if e.Offset < 0 || e.Position < 0 || int64(e.Position) >= segmentSize {
			return OffsetIndex{}, logio.Corruptf(path, "entry %d (%v) lies outside the segment of %d bytes", i, e, segmentSize)
		}
		if i > 0 && (e.Offset <= x.Entries[i-1].Offset || e.Position <= x.Entries[i-1].Position) {
			return OffsetIndex{}, logio.Corruptf(path, "entry %d (%v) does not follow %v", i, e, x.Entries[i-1])
		}
		x.Entries = append(x.Entries, e)
	}
	x.indexFile = indexFile{Written: len(x.Entries), Exact: len(b) == len(x.Entries)*OffsetEntrySize}
	return x, nil
}

// countEntries returns the number of entries in an index file, ignoring the trailing zeros of a
// preallocated file.
func countEntries(b []byte, size int) int {
	n := len(b)
	for n > 0 && b[n-1] == 0 {
		n--
	}
	return (n + size - 1) / size
}
