package record

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
)

// Offsets of the fields in a batch header. The checksum covers everything from the attributes on.
// So base offset and leader epoch, which only a broker knows, can be changed without a new
// checksum.
const (
	baseOffsetAt      = 0
	lengthAt          = 8
	leaderEpochAt     = 12
	magicAt           = 16
	crcAt             = 17
	attributesAt      = 21
	lastOffsetDeltaAt = 23
	baseTimestampAt   = 27
	maxTimestampAt    = 35
	producerIDAt      = 43
	producerEpochAt   = 51
	baseSequenceAt    = 53
	numRecordsAt      = 57
)

const (
	// HeaderSize is the size in bytes of a batch header; the records follow it.
	HeaderSize = 61
	// LogOverhead is the size of base offset and length, which the length field does not include.
	LogOverhead = 12

	// Magic is the format version this package writes.
	Magic = 2

	// NoTimestamp, NoProducerID, NoProducerEpoch, NoSequence and NoLeaderEpoch mean that a field is
	// not set.
	NoTimestamp     int64 = -1
	NoProducerID    int64 = -1
	NoProducerEpoch int16 = -1
	NoSequence      int32 = -1
	NoLeaderEpoch   int32 = -1
)

// Bits of the attributes field.
const (
	AttrCodecMask     int16 = 0x07
	AttrLogAppendTime int16 = 0x08
	AttrTransactional int16 = 0x10
	AttrControl       int16 = 0x20
	AttrDeleteHorizon int16 = 0x40
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Batch is exactly one magic-2 batch, header and payload, as in the protocol and on disk. Its
// methods expect a value from Next or Builder.Build: at least HeaderSize bytes, with a matching
// length field.
type Batch []byte

// Next returns the first batch in buf and the rest. b refers to the memory of buf. Next checks
// length and magic, but not the checksum.
//
// Errors: io.EOF if buf is empty, ErrTruncated if it ends before the batch, ErrOldMagic for formats
// 0 and 1, ErrCorrupt for bytes that cannot be a batch. If there is an error, rest is buf.
func Next(buf []byte) (b Batch, rest []byte, err error) {
	if len(buf) == 0 {
		return nil, buf, io.EOF
	}
	if len(buf) < LogOverhead {
		return nil, buf, fmt.Errorf("%w: %d bytes, a batch starts with %d", ErrTruncated, len(buf), LogOverhead)
	}
	length := int64(int32(binary.BigEndian.Uint32(buf[lengthAt:])))
	if length < minLegacyLength {
		return nil, buf, corruptf("batch length %d", length)
	}
	if len(buf) <= magicAt {
		return nil, buf, fmt.Errorf("%w: %d bytes of %d", ErrTruncated, len(buf), length+LogOverhead)
	}
	switch magic := int8(buf[magicAt]); {
	case magic == 0 || magic == 1:
		return nil, buf, fmt.Errorf("%w: magic %d", ErrOldMagic, magic)
	case magic != Magic:
		return nil, buf, corruptf("magic %d", magic)
	}
	if length < HeaderSize-LogOverhead {
		return nil, buf, corruptf("batch length %d is smaller than the header, which has %d", length, HeaderSize-LogOverhead)
	}
	size := length + LogOverhead
	if int64(len(buf)) < size {
		return nil, buf, fmt.Errorf("%w: %d bytes of %d", ErrTruncated, len(buf), size)
	}
	return Batch(buf[:size:size]), buf[size:], nil
}

// minLegacyLength is the minimum length of a message of format 0: checksum, magic, attributes, key
// length, value length.
const minLegacyLength = 4 + 1 + 1 + 4 + 4

// SizeOf returns the size in bytes of the batch or message that starts at head, according to its
// length field. head must have at least LogOverhead bytes. SizeOf is for callers that read a file
// in pieces, and checks only that the size is enough for the smallest message.
func SizeOf(head []byte) (int64, error) {
	if len(head) < LogOverhead {
		return 0, fmt.Errorf("%w: %d bytes, a batch starts with %d", ErrTruncated, len(head), LogOverhead)
	}
	length := int64(int32(binary.BigEndian.Uint32(head[lengthAt:])))
	if length < minLegacyLength {
		return 0, corruptf("batch length %d", length)
	}
	return length + LogOverhead, nil
}

func (b Batch) i64(at int) int64 { return int64(binary.BigEndian.Uint64(b[at:])) }
func (b Batch) i32(at int) int32 { return int32(binary.BigEndian.Uint32(b[at:])) }
func (b Batch) i16(at int) int16 { return int16(binary.BigEndian.Uint16(b[at:])) }

func (b Batch) put64(at int, v int64) { binary.BigEndian.PutUint64(b[at:], uint64(v)) }
func (b Batch) put32(at int, v int32) { binary.BigEndian.PutUint32(b[at:], uint32(v)) }
func (b Batch) put16(at int, v int16) { binary.BigEndian.PutUint16(b[at:], uint16(v)) }

// BaseOffset returns the offset of the batch's original first record. Compaction may have removed
// that record.
func (b Batch) BaseOffset() int64 { return b.i64(baseOffsetAt) }

// LastOffset returns the offset of the last record when the batch was written. Compaction may have
// removed that record.
func (b Batch) LastOffset() int64 { return b.BaseOffset() + int64(b.LastOffsetDelta()) }

// NextOffset returns the offset after the batch.
func (b Batch) NextOffset() int64 { return b.LastOffset() + 1 }

// LeaderEpoch returns the epoch of the leader that appended the batch, or -1.
func (b Batch) LeaderEpoch() int32 { return b.i32(leaderEpochAt) }

// CRC returns the stored CRC32C, which covers everything from the attributes on.
func (b Batch) CRC() uint32 { return binary.BigEndian.Uint32(b[crcAt:]) }

// Attributes returns the flag bits, see the Attr constants.
func (b Batch) Attributes() int16 { return b.i16(attributesAt) }

// LastOffsetDelta returns LastOffset minus BaseOffset.
func (b Batch) LastOffsetDelta() int32 { return b.i32(lastOffsetDeltaAt) }

// BaseTimestamp returns the base of the records' timestamp deltas in milliseconds. This is the
// first record's timestamp or, if HasDeleteHorizon, the time from which the cleaner may remove the
// batch's tombstones.
func (b Batch) BaseTimestamp() int64 { return b.i64(baseTimestampAt) }

// MaxTimestamp returns the largest timestamp in the batch in milliseconds, or -1.
func (b Batch) MaxTimestamp() int64 { return b.i64(maxTimestampAt) }

// ProducerID returns the id of the idempotent producer, or -1.
func (b Batch) ProducerID() int64 { return b.i64(producerIDAt) }

// ProducerEpoch returns the epoch of the idempotent producer, or -1.
func (b Batch) ProducerEpoch() int16 { return b.i16(producerEpochAt) }

// BaseSequence returns the sequence number of the first record, or -1.
func (b Batch) BaseSequence() int32 { return b.i32(baseSequenceAt) }

// LastSequence returns the sequence number of the last record, or -1. After 2^31-1 the numbers
// continue with 0.
func (b Batch) LastSequence() int32 {
	base := b.BaseSequence()
	if base == NoSequence {
		return NoSequence
	}
	return int32((int64(base) + int64(b.LastOffsetDelta())) & 0x7fffffff)
}

// NumRecords returns the number of records according to the header.
func (b Batch) NumRecords() int32 { return b.i32(numRecordsAt) }

// Codec returns the compression of the records. It may be an undefined value, see Codec.Valid.
func (b Batch) Codec() Codec { return Codec(b.Attributes() & AttrCodecMask) }

// IsControl reports whether the batch has control records (transaction markers, quorum records) and
// no user data.
func (b Batch) IsControl() bool { return b.Attributes()&AttrControl != 0 }

// IsTransactional reports whether the batch belongs to a transaction.
func (b Batch) IsTransactional() bool { return b.Attributes()&AttrTransactional != 0 }

// HasLogAppendTime reports whether all records have the broker's append time, which is
// MaxTimestamp.
func (b Batch) HasLogAppendTime() bool { return b.Attributes()&AttrLogAppendTime != 0 }

// HasDeleteHorizon reports whether BaseTimestamp is the delete horizon (KIP-534).
func (b Batch) HasDeleteHorizon() bool { return b.Attributes()&AttrDeleteHorizon != 0 }

// HasProducerID reports whether an idempotent or transactional producer wrote the batch.
func (b Batch) HasProducerID() bool { return b.ProducerID() > NoProducerID }

// Payload returns everything after the header: the records, possibly compressed.
func (b Batch) Payload() []byte { return b[HeaderSize:] }

// SetBaseOffset changes the base offset, which the checksum does not cover.
func (b Batch) SetBaseOffset(offset int64) { b.put64(baseOffsetAt, offset) }

// SetLeaderEpoch changes the leader epoch, which the checksum does not cover.
func (b Batch) SetLeaderEpoch(epoch int32) { b.put32(leaderEpochAt, epoch) }

// SetLogAppendTime sets the timestamp of all records and updates the checksum.
func (b Batch) SetLogAppendTime(ms int64) {
	b.put16(attributesAt, b.Attributes()|AttrLogAppendTime)
	b.put64(maxTimestampAt, ms)
	b.sum()
}

// ClearDeleteHorizon lets the cleaner treat the batch as one that it has not seen, and updates the
// checksum. The timestamps stay, because they count from the base timestamp whatever that means.
func (b Batch) ClearDeleteHorizon() {
	b.put16(attributesAt, b.Attributes()&^AttrDeleteHorizon)
	b.sum()
}

// SetMaxTimestamp sets the largest timestamp of the batch, sets its timestamp type to CreateTime,
// and updates the checksum.
func (b Batch) SetMaxTimestamp(ms int64) {
	b.put16(attributesAt, b.Attributes()&^AttrLogAppendTime)
	b.put64(maxTimestampAt, ms)
	b.sum()
}

// ComputeCRC computes the CRC32C of the content.
func (b Batch) ComputeCRC() uint32 { return crc32.Checksum(b[attributesAt:], castagnoli) }

func (b Batch) sum() { binary.BigEndian.PutUint32(b[crcAt:], b.ComputeCRC()) }

// CheckCRC returns ErrCorrupt if the stored checksum does not match the content.
func (b Batch) CheckCRC() error { return b.compareCRC(b.ComputeCRC()) }

func (b Batch) compareCRC(computed uint32) error {
	if computed != b.CRC() {
		return corruptf("batch at offset %d: stored crc %d, computed crc %d", b.BaseOffset(), b.CRC(), computed)
	}
	return nil
}
