package log

import (
	"encoding/binary"
	"fmt"
	"sort"
)

// offsetIndex maps offsets to positions in the segment file, with about one entry per index.interval.bytes. The file is a list of
// 8-byte entries, with both fields increasing:
//
//	int32 offset of the last record of a batch, relative to the segment's base offset
//	int32 position of that batch in the segment file
//
// The file grows with its entries. In a segment that was active, zeros may follow them: Apache Kafka gives the file its full size
// (segment.index.bytes) from the start.
//
// The entries are in memory. The file is updated when the segment is flushed, rolled or closed. That is enough, because a recovery
// rebuilds the index of every segment after the recovery point.
type offsetIndex struct {
	entries []offsetEntry
	indexFile
}

type offsetEntry struct {
	offset   int32 // relative
	position int32
}

const offsetEntrySize = 8

// String returns the entry as text for messages.
func (e offsetEntry) String() string {
	return fmt.Sprintf("offset: %d position: %d", e.offset, e.position)
}

// add appends an entry, unless its offset is not above the last one.
func (x *offsetIndex) add(offset, position int32) {
	if n := len(x.entries); n > 0 && x.entries[n-1].offset >= offset {
		return
	}
	x.entries = append(x.entries, offsetEntry{offset, position})
}

// lookup returns a position at or before the batch that holds the relative offset.
func (x *offsetIndex) lookup(offset int64) int64 {
	i := sort.Search(len(x.entries), func(i int) bool { return int64(x.entries[i].offset) > offset })
	if i == 0 {
		return 0
	}
	return int64(x.entries[i-1].position)
}

// entry returns the entry that lookup uses.
func (x *offsetIndex) entry(offset int64) (e offsetEntry, ok bool) {
	i := sort.Search(len(x.entries), func(i int) bool { return int64(x.entries[i].offset) > offset })
	if i == 0 {
		return offsetEntry{}, false
	}
	return x.entries[i-1], true
}

// floor returns the largest indexed batch position at or below a position.
func (x *offsetIndex) floor(position int64) int64 {
	i := sort.Search(len(x.entries), func(i int) bool { return int64(x.entries[i].position) > position })
	if i == 0 {
		return 0
	}
	return int64(x.entries[i-1].position)
}

// ceiling returns the relative offset of the first entry at or above a position.
func (x *offsetIndex) ceiling(position int64) (offset int32, ok bool) {
	i := sort.Search(len(x.entries), func(i int) bool { return int64(x.entries[i].position) >= position })
	if i == len(x.entries) {
		return 0, false
	}
	return x.entries[i].offset, true
}

// truncateTo removes the entries at or above a relative offset.
func (x *offsetIndex) truncateTo(offset int64) {
	i := sort.Search(len(x.entries), func(i int) bool { return int64(x.entries[i].offset) >= offset })
	x.entries = x.entries[:i]
	x.indexFile = indexFile{written: min(x.written, i)}
}

// full reports whether a file of maxBytes has no space for another entry.
func (x *offsetIndex) full(maxBytes int) bool { return len(x.entries) >= maxBytes/offsetEntrySize }

// encode appends the entries from the i-th on.
func (x *offsetIndex) encode(dst []byte, i int) []byte {
	for _, e := range x.entries[i:] {
		dst = binary.BigEndian.AppendUint32(dst, uint32(e.offset))
		dst = binary.BigEndian.AppendUint32(dst, uint32(e.position))
	}
	return dst
}

// decodeOffsetIndex decodes a file's content for a segment of segmentSize bytes, without the zeros after the entries. Error:
// ErrCorrupt if the entries do not increase or lie outside the segment.
func decodeOffsetIndex(path string, b []byte, segmentSize int64) (offsetIndex, error) {
	if len(b)%offsetEntrySize != 0 {
		return offsetIndex{}, corrupt(path, "%d bytes are not a multiple of %d", len(b), offsetEntrySize)
	}
	x := offsetIndex{entries: make([]offsetEntry, 0, countEntries(b, offsetEntrySize))}
	for i := range cap(x.entries) {
		e := offsetEntry{int32(binary.BigEndian.Uint32(b[i*8:])), int32(binary.BigEndian.Uint32(b[i*8+4:]))}
		if e.offset < 0 || e.position < 0 || int64(e.position) >= segmentSize {
			return offsetIndex{}, corrupt(path, "entry %d (%v) lies outside the segment of %d bytes", i, e, segmentSize)
		}
		if i > 0 && (e.offset <= x.entries[i-1].offset || e.position <= x.entries[i-1].position) {
			return offsetIndex{}, corrupt(path, "entry %d (%v) does not follow %v", i, e, x.entries[i-1])
		}
		x.entries = append(x.entries, e)
	}
	x.indexFile = indexFile{written: len(x.entries), exact: len(b) == len(x.entries)*offsetEntrySize}
	return x, nil
}

// countEntries is the number of entries before the zeros that end an index file of full size.
func countEntries(b []byte, size int) int {
	n := len(b)
	for n > 0 && b[n-1] == 0 {
		n--
	}
	return (n + size - 1) / size
}
