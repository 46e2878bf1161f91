package logfile

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"gregor/internal/storage/log/logio"
)

// A producer snapshot, OFFSET.snapshot, stores the producer state after all records below OFFSET,
// so that opening a log need not read these records. The format is version 1 of Kafka's
// ProducerSnapshot.json:
//
//	int16 version, uint32 crc32c of the rest, int32 count, then for each producer
//	int64 producer id, int16 epoch, int32 last sequence, int64 last offset, int32 offset delta,
//	int64 timestamp, int32 coordinator epoch, int64 first offset of the open transaction or -1
const (
	snapshotVersion    = 1
	SnapshotHeaderSize = 10
	SnapshotEntrySize  = 46
)

// Castagnoli is the table for CRC-32C, the checksum that the files of a log use.
var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

// SnapshotEntry is the state of one producer in a snapshot. It includes only the producer's last
// batch.
type SnapshotEntry struct {
	ProducerID       int64
	Epoch            int16
	LastSequence     int32 // LastSequence is -1 if no batch is known.
	LastOffset       int64 // LastOffset is -1 if no batch is known.
	OffsetDelta      int32 // last offset minus first offset of the last batch
	TimestampMs      int64
	CoordinatorEpoch int32
	TxnFirstOffset   int64 // TxnFirstOffset is -1 if no transaction is open.
}

// String formats the entry with the field names of kafka-dump-log.
func (e SnapshotEntry) String() string {
	return fmt.Sprintf(
		"producerId: %d producerEpoch: %d coordinatorEpoch: %d currentTxnFirstOffset: %d lastTimestamp: %d lastSequence: %d lastOffset: %d offsetDelta: %d timestamp: %d",
		e.ProducerID, e.Epoch, e.CoordinatorEpoch, e.TxnFirstOffset, e.TimestampMs,
		e.LastSequence, e.LastOffset, e.OffsetDelta, e.TimestampMs)
}

// EncodeSnapshot returns the content of a snapshot file.
func EncodeSnapshot(entries []SnapshotEntry) []byte {
	b := make([]byte, SnapshotHeaderSize, SnapshotHeaderSize+len(entries)*SnapshotEntrySize)
	binary.BigEndian.PutUint16(b, snapshotVersion)
	binary.BigEndian.PutUint32(b[6:], uint32(len(entries)))
	for _, e := range entries {
		b = binary.BigEndian.AppendUint64(b, uint64(e.ProducerID))
		b = binary.BigEndian.AppendUint16(b, uint16(e.Epoch))
		b = binary.BigEndian.AppendUint32(b, uint32(e.LastSequence))
		b = binary.BigEndian.AppendUint64(b, uint64(e.LastOffset))
		b = binary.BigEndian.AppendUint32(b, uint32(e.OffsetDelta))
		b = binary.BigEndian.AppendUint64(b, uint64(e.TimestampMs))
		b = binary.BigEndian.AppendUint32(b, uint32(e.CoordinatorEpoch))
		b = binary.BigEndian.AppendUint64(b, uint64(e.TxnFirstOffset))
	}
	binary.BigEndian.PutUint32(b[2:], crc32.Checksum(b[6:], Castagnoli))
	return b
}

// DecodeSnapshot decodes a producer snapshot file. It returns ErrCorrupt if the content is invalid.
func DecodeSnapshot(path string, b []byte) ([]SnapshotEntry, error) {
	if len(b) < SnapshotHeaderSize {
		return nil, logio.Corruptf(path, "%d bytes are too few for a producer snapshot", len(b))
	}
	if v := int16(binary.BigEndian.Uint16(b)); v != snapshotVersion {
		return nil, logio.Corruptf(path, "producer snapshot version %d is unknown", v)
	}
	if got, want := crc32.Checksum(b[6:], Castagnoli), binary.BigEndian.Uint32(b[2:]); got != want {
		return nil, logio.Corruptf(path, "stored crc %d, computed crc %d", want, got)
	}
	n, rest := int64(int32(binary.BigEndian.Uint32(b[6:]))), b[SnapshotHeaderSize:]
	if n < 0 || n*SnapshotEntrySize != int64(len(rest)) {
		return nil, logio.Corruptf(path, "%d producers do not fit %d bytes", n, len(rest))
	}
	entries := make([]SnapshotEntry, 0, n)
	for ; len(rest) > 0; rest = rest[SnapshotEntrySize:] {
		entries = append(entries, DecodeSnapshotEntry(rest))
	}
	return entries, nil
}

// DecodeSnapshotEntry decodes the entry at the start of b.
func DecodeSnapshotEntry(b []byte) SnapshotEntry {
	i32 := func(at int) int32 { return int32(binary.BigEndian.Uint32(b[at:])) }
	i64 := func(at int) int64 { return int64(binary.BigEndian.Uint64(b[at:])) }
	return SnapshotEntry{
		ProducerID: i64(0), Epoch: int16(binary.BigEndian.Uint16(b[8:])), LastSequence: i32(10), LastOffset: i64(14),
		OffsetDelta: i32(22), TimestampMs: i64(26), CoordinatorEpoch: i32(34), TxnFirstOffset: i64(38),
	}
}
