package lag

import (
	"errors"
	"io"

	"gregor/internal/protocol/aborted"
	"gregor/internal/protocol/record"
)

// Batches is a piece of a log, as a read_committed consumer gets it. The last batch may be cut off.
type Batches struct {
	io.ReaderAt
	SizeBytes int64
	Aborted   []aborted.Transaction
}

// tally is the result of reading a log from a position up to the offset next.
type tally struct {
	from      int64 // the group's offset, or the first one since its assignment; or Unknown
	next      int64
	records   int64
	first     firstRecord // valid if records > 0
	readBytes int64       // the bytes that were passed since the first record
	begunMs   int64
	failed    bool // the log could not be read at next
}

const (
	headerChunkBytes = 4 << 10
	// maxDecodedBytes limits the decompression of a compacted batch that a group has begun.
	maxDecodedBytes = 16 << 20
)

// add counts the records of the batches below the offset end.
func (t *tally) add(batches Batches, end int64) error {
	scanner := record.NewScanner(batches, headerChunkBytes)
	defer scanner.Close()
	transactions := aborted.NewTracker(batches.Aborted)
	for position := int64(0); position < batches.SizeBytes && t.next < end; {
		b, size, err := scanner.Header(position, batches.SizeBytes)
		if errors.Is(err, record.ErrTruncated) && position > 0 {
			return nil
		}
		if err != nil {
			return err
		}
		if b.BaseOffset() >= end {
			t.next = end
			return nil
		}
		first := firstRecord{offset: max(t.next, b.BaseOffset()), timestampMs: b.MaxTimestamp()}
		next := max(t.next, b.NextOffset())
		var records int64
		isAborted := transactions.Next(b)
		switch {
		case isAborted || b.IsControl():
		case b.BaseOffset() >= t.next || b.NumRecords() == 0 || b.NumRecords() > b.LastOffsetDelta():
			records = min(int64(b.NumRecords()), next-first.offset)
		default: // Compaction has removed records, and the header does not say which.
			records, err = countFrom(scanner, position, batches.SizeBytes, t.next)
		}
		if err != nil {
			return err
		}
		if t.records == 0 {
			t.first = first
			t.readBytes = 0
		}
		t.records += max(records, 0)
		t.readBytes += size
		t.next = next
		position += size
	}
	return nil
}

// countFrom decodes the batch at a position, and counts its records from an offset on.
func countFrom(scanner *record.Scanner, position, limit, offset int64) (count int64, err error) {
	b, err := scanner.Batch(position, limit)
	if err != nil {
		return 0, err
	}
	for r, err := range b.RecordsWithin(maxDecodedBytes) {
		if err != nil {
			return 0, err
		}
		if r.Offset >= offset {
			count++
		}
	}
	return count, nil
}
