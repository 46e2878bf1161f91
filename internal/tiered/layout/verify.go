package layout

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
)

// These are byte positions in a record batch. The message formats v0 and v1 have their magic byte
// at the same position.
const (
	magicPosition   = 16
	checkedPosition = 21 // the checksum of a batch covers the bytes from here on
)

// BatchSize returns the size of the batch that begins with head. It fails if the batch exceeds
// rest, the number of bytes left in the segment. head must have min(record.HeaderSize, rest) bytes.
func BatchSize(head []byte, rest int64) (int64, error) {
	size, err := record.SizeOf(head)
	switch {
	case err != nil:
		return 0, err
	case len(head) > magicPosition && head[magicPosition] != record.Magic:
		return 0, fmt.Errorf("its format is %d, and only %d can be read", head[magicPosition], record.Magic)
	case size < record.HeaderSize || size > rest:
		return 0, fmt.Errorf("it claims %d bytes, and the segment has %d left", size, rest)
	}
	return size, nil
}

// CheckHeader checks the fields of a batch that its checksum does not cover. next is the offset
// after the previous batch. A batch may begin above next, because the topic may have been compacted
// in the past.
func CheckHeader(s tiered.Segment, header record.Batch, next int64) error {
	base := header.BaseOffset()
	if base < next || base > s.Last || header.LastOffsetDelta() < 0 || header.LastOffset() > s.Last {
		return fmt.Errorf("it has the offsets %d to %d, where only %d to %d are possible", base, header.LastOffset(), next, s.Last)
	}
	// The batch's leader epoch must match s.Epochs, with two exceptions. s.Epochs does not cover
	// offsets that were below the log start when the segment was uploaded. And batches converted
	// from an old format have no epoch.
	epoch := header.LeaderEpoch()
	expected := epoch
	for _, e := range s.Epochs {
		if e.Start > base {
			break
		}
		expected = e.Epoch
	}
	if epoch != expected && epoch != record.NoLeaderEpoch {
		return fmt.Errorf("it has leader epoch %d, but offset %d is of epoch %d", epoch, base, expected)
	}
	return nil
}

// BadBatch returns an ErrCorrupt for the batch at a byte position.
func (o *Opened) BadBatch(position int64, cause error) error {
	return corrupt(o.keys.Log, "the batch at position %d: %v", position, cause)
}

// BadIndex returns an ErrCorrupt for the object that contains the indexes.
func (o *Opened) BadIndex(cause error) error {
	return corrupt(o.keys.Indexes, "%v", cause)
}

// Verify reads all objects of a segment, and returns ErrCorrupt if it finds any damage. s needs
// only the fields that ParseKey sets.
func (b *Bucket) Verify(ctx context.Context, s tiered.Segment) error {
	o, indexes, err := b.Open(ctx, s, Offsets, Times, Producers, Epochs, Transactions)
	if err != nil {
		return err
	}
	if err := checkIndexes(o.Segment, indexes); err != nil {
		return o.BadIndex(err)
	}
	if s.Size == 0 {
		s = o.Segment
	}
	records, err := o.Records(ctx, 0, s.Size)
	if err != nil {
		return err
	}
	defer records.Close()
	source := &blockReader{records: records, block: make([]byte, min(BlockSize, s.Size))}
	if o.HasChecksums() {
		_, err = io.Copy(io.Discard, source)
		return err
	}
	return o.checkBatches(s, bufio.NewReader(source))
}

func checkIndexes(s tiered.Segment, indexes log.SegmentIndexes) error {
	_, offsetsErr := log.ParseOffsetIndex(Offsets.String(), indexes.Offsets, s.First, s.Size)
	_, timesErr := log.ParseTimeIndex(Times.String(), indexes.Times, s.First)
	_, abortedErr := logfile.DecodeTxnIndex(Transactions.String(), indexes.Transactions, s.First)
	_, epochsErr := logfile.DecodeEpochCheckpoint(Epochs.String(), indexes.Epochs)
	producersErr := log.CheckProducers(Producers.String(), indexes.Producers)
	return errors.Join(offsetsErr, timesErr, abortedErr, epochsErr, producersErr)
}

// checkBatches verifies each batch of a segment that was uploaded without gregor's own checksums.
// It streams the batches instead of holding them in memory.
func (o *Opened) checkBatches(s tiered.Segment, source io.Reader) error {
	header := make(record.Batch, record.HeaderSize)
	buffer := make([]byte, 32<<10)
	sum := crc32.New(castagnoli)
	next := s.First
	for position := int64(0); position < s.Size; {
		head := header[:min(record.HeaderSize, s.Size-position)]
		if err := fill(source, o.keys.Log, head); err != nil {
			return err
		}
		size, err := BatchSize(head, s.Size-position)
		if err == nil {
			err = CheckHeader(s, header, next)
		}
		if err != nil {
			return o.BadBatch(position, err)
		}
		sum.Reset()
		sum.Write(header[checkedPosition:])
		if _, err := io.CopyBuffer(sum, io.LimitReader(source, size-record.HeaderSize), buffer); err != nil {
			return err
		}
		if sum.Sum32() != header.CRC() {
			return o.BadBatch(position, errors.New("it has a wrong checksum"))
		}
		next = header.NextOffset()
		position += size
	}
	return nil
}

// blockReader reads a Range in pieces of any size.
type blockReader struct {
	records *Range
	block   []byte
	unread  []byte
}

func (r *blockReader) Read(p []byte) (int, error) {
	if len(r.unread) == 0 {
		rest := r.records.end - r.records.position
		if rest == 0 {
			return 0, io.EOF
		}
		block := r.block[:min(rest, BlockSize)]
		if _, err := r.records.Fill(block); err != nil {
			return 0, err
		}
		r.unread = block
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}
