package dumplog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"os"
	"sort"
	"strings"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// offsetIndex is the content of an .index file. Trailing bytes that do not fill an entry are
// ignored.
type offsetIndex struct {
	base int64
	b    []byte
}

func readOffsetIndex(file string) (x offsetIndex, err error) {
	if x.base, err = startOffset(file); err != nil {
		return x, err
	}
	x.b, err = os.ReadFile(file)
	return x, err
}

func (x offsetIndex) entries() int { return len(x.b) / logfile.OffsetEntrySize }

func (x offsetIndex) entry(i int) (offset, position int64) {
	e := logfile.DecodeOffsetEntry(x.b[i*logfile.OffsetEntrySize:])
	return x.base + int64(e.Offset), int64(uint32(e.Position))
}

// lookup returns the file position of the last index entry at or before offset.
func (x offsetIndex) lookup(offset int64) int64 {
	i := sort.Search(x.entries(), func(i int) bool { o, _ := x.entry(i); return o > offset })
	if i == 0 {
		return 0
	}
	_, position := x.entry(i - 1)
	return position
}

// sanityCheck performs the checks that a Kafka broker applies to an offset index at startup.
func (x offsetIndex) sanityCheck(file string) error {
	if n := x.entries(); n > 0 {
		if last, _ := x.entry(n - 1); last < x.base {
			//nolint:staticcheck // Kafka's words
			return fmt.Errorf(
				"Corrupt index found, index file (%s) has non-zero size but the last offset is %d which is less than the base offset %d",
				file, last, x.base)
		}
	}
	if len(x.b)%logfile.OffsetEntrySize != 0 {
		//nolint:staticcheck // Kafka's words
		return fmt.Errorf("Index file %s is corrupt, found %d bytes which is neither positive nor a multiple of %d",
			file, len(x.b), logfile.OffsetEntrySize)
	}
	return nil
}

func (d *dumper) dumpOffsetIndex(file string) error {
	x, err := readOffsetIndex(file)
	if err != nil {
		return err
	}
	if x.entries() == 0 {
		d.print.title(file + " is empty.")
		return nil
	}
	if d.sanityOnly {
		if err := x.sanityCheck(file); err != nil {
			return err
		}
		d.print.title(file + " passed sanity check.")
		return nil
	}
	log := siblingFile(file, ".log")
	for i := range x.entries() {
		offset, position := x.entry(i)
		// Index files are preallocated, so they may end in zeros after a crash.
		if offset == x.base && i > 0 {
			return nil
		}
		found, err := lastOffsetAt(log, position, d.maxMessageSize)
		if err != nil {
			return fmt.Errorf("entry %d, offset %d: %w", i, offset, err)
		}
		if found != offset {
			d.errors.add(indexMismatch, file, offset, found)
		}
		if !d.verifyOnly {
			d.print.entry([]dumpedField{{"offset", offset}, {"position", position}})
		}
	}
	return nil
}

// siblingFile returns the file of the same segment with another suffix.
func siblingFile(file, suffix string) string {
	dot := strings.LastIndex(file, ".")
	return file[:dot] + suffix
}

// lastOffsetAt returns the last offset of the batch at a position of a log.
func lastOffsetAt(log string, position, maxSize int64) (int64, error) {
	r, _, err := openSegment(log, position, maxSize)
	if err != nil {
		return 0, err
	}
	defer r.close()
	raw, err := r.next()
	if errors.Is(err, io.EOF) {
		return 0, fmt.Errorf("no whole batch at position %d of %s within %d bytes: if batches are larger, raise --max-message-size",
			position, log, maxSize)
	}
	if err != nil {
		return 0, err
	}
	b, _, err := describe(raw, position)
	if err != nil {
		return 0, err
	}
	return b.LastOffset, nil
}

func (d *dumper) dumpTimeIndex(file string) error {
	base, err := startOffset(file)
	if err != nil {
		return err
	}
	b, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	entry := func(i int) (timestamp, offset int64) {
		e := logfile.DecodeTimeEntry(b[i*logfile.TimeEntrySize:])
		return e.TimestampMs, base + int64(e.Offset)
	}
	entries := len(b) / logfile.TimeEntrySize
	if d.sanityOnly {
		if entries > 0 {
			first, _ := entry(0)
			if last, _ := entry(entries - 1); last < first {
				//nolint:staticcheck // Kafka's words
				return fmt.Errorf(
					"Corrupt time index found, time index file (%s) has non-zero size but the last timestamp is %d which is less than the first timestamp %d",
					file, last, first)
			}
			if _, last := entry(entries - 1); last < base {
				//nolint:staticcheck // Kafka's words
				return fmt.Errorf(
					"Corrupt time index found, time index file (%s) has non-zero size but the last offset is %d which is less than the first offset %d",
					file, last, base)
			}
		}
		if len(b)%logfile.TimeEntrySize != 0 {
			//nolint:staticcheck // Kafka's words
			return fmt.Errorf("Time index file %s is corrupt, found %d bytes which is neither positive nor a multiple of %d",
				file, len(b), logfile.TimeEntrySize)
		}
		d.print.title(file + " passed sanity check.")
		return nil
	}
	offsets, err := readOffsetIndex(siblingFile(file, ".index"))
	if err != nil {
		return err
	}
	previous := record.NoTimestamp
	for i := range entries {
		timestamp, offset := entry(i)
		if offset == base && i > 0 {
			return nil
		}
		found, maxTimestamp, err := batchWith(siblingFile(file, ".log"), offsets.lookup(offset), offset)
		switch {
		case err != nil:
			return fmt.Errorf("entry %d, offset %d: %w", i, offset, err)
		case found != offset:
			d.errors.add(offsetNotFound, file, offset, found)
		default:
			if maxTimestamp != timestamp {
				d.errors.add(timestampMismatch, file, timestamp, maxTimestamp)
			}
			if previous >= timestamp {
				d.errors.add(timestampOrder, file, timestamp, previous)
			}
		}
		if !d.verifyOnly {
			d.print.entry([]dumpedField{{"timestamp", timestamp}, {"offset", offset}})
		}
		previous = timestamp
	}
	return nil
}

// batchWith scans a segment from position for the first batch whose last offset is at least offset.
// It returns that batch's last offset and largest record timestamp, or -1 if there is no such
// batch.
func batchWith(log string, position, offset int64) (last, maxTimestamp int64, err error) {
	r, _, err := openSegment(log, position, math.MaxInt32)
	if err != nil {
		return 0, 0, err
	}
	defer r.close()
	for {
		raw, err := r.next()
		if errors.Is(err, io.EOF) {
			return -1, record.NoTimestamp, nil
		}
		if err != nil {
			return 0, 0, err
		}
		b, records, err := describe(raw, position)
		if err != nil {
			return 0, 0, err
		}
		if b.LastOffset < offset {
			continue
		}
		maxTimestamp = record.NoTimestamp
		for o, err := range records {
			if err != nil {
				return 0, 0, err
			}
			maxTimestamp = max(maxTimestamp, o.record.Timestamp)
		}
		return b.LastOffset, maxTimestamp, nil
	}
}

// dumpTransactions prints a .txnindex file: the aborted transactions of a segment, 34 bytes each.
func (d *dumper) dumpTransactions(file string) error {
	b, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	for ; len(b) >= logfile.AbortedTxnSize; b = b[logfile.AbortedTxnSize:] {
		txn, version := logfile.DecodeAbortedTxn(b)
		if version != 0 {
			return fmt.Errorf("aborted transaction of version %d: only version 0 is known", version)
		}
		d.print.entry([]dumpedField{
			{"version", version}, {"producerId", txn.ProducerID}, {"firstOffset", txn.FirstOffset},
			{"lastOffset", txn.LastOffset}, {"lastStableOffset", txn.LastStableOffset},
		})
	}
	if len(b) > 0 {
		return fmt.Errorf("%d bytes after the last aborted transaction", len(b))
	}
	return nil
}

// dumpProducers prints the producer state in a .snapshot file. As in Kafka, a corrupt file does not
// end the dump, because a broker can rebuild it from the log.
func (d *dumper) dumpProducers(file string) error {
	b, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := d.dumpSnapshot(b); err != nil {
		d.skip(err.Error())
	}
	return nil
}

func (d *dumper) dumpSnapshot(b []byte) error {
	const head, size = logfile.SnapshotHeaderSize, logfile.SnapshotEntrySize
	if len(b) < head {
		return fmt.Errorf("a producer snapshot has at least %d bytes, not %d", head, len(b))
	}
	if version := int16(binary.BigEndian.Uint16(b)); version != 1 && version != 2 {
		//nolint:staticcheck // Kafka's words
		return fmt.Errorf("Snapshot contained an unknown file version %d", version)
	}
	stored, computed := binary.BigEndian.Uint32(b[2:]), crc32.Checksum(b[6:], logfile.Castagnoli)
	if stored != computed {
		//nolint:staticcheck // Kafka's words
		return fmt.Errorf("Snapshot is corrupt (CRC is no longer valid). Stored crc: %d. Computed crc: %d", stored, computed)
	}
	count := int64(int32(binary.BigEndian.Uint32(b[6:])))
	b = b[head:]
	if count < 0 || count*size != int64(len(b)) {
		return fmt.Errorf("%d producers in %d bytes", count, len(b))
	}
	for ; len(b) > 0; b = b[size:] {
		e := logfile.DecodeSnapshotEntry(b)
		firstTxn := optionalLong{}
		if e.TxnFirstOffset >= 0 {
			firstTxn = optionalLong{&e.TxnFirstOffset}
		}
		fields := []dumpedField{
			{"producerId", e.ProducerID}, {"producerEpoch", e.Epoch}, {"coordinatorEpoch", e.CoordinatorEpoch},
			{"currentTxnFirstOffset", firstTxn}, {"lastTimestamp", e.TimestampMs},
		}
		if e.LastOffset >= 0 {
			first := e.LastSequence - e.OffsetDelta
			if first < 0 { // sequence numbers wrap from 2^31-1 to 0
				first = int32(int64(e.LastSequence) - int64(e.OffsetDelta) + math.MaxInt32 + 1)
			}
			fields = append(fields, dumpedField{"firstSequence", first}, dumpedField{"lastSequence", e.LastSequence},
				dumpedField{"lastOffset", e.LastOffset}, dumpedField{"offsetDelta", e.OffsetDelta}, dumpedField{"timestamp", e.TimestampMs})
		}
		d.print.entry(fields)
	}
	return nil
}
