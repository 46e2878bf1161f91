package logfile

import (
	"encoding/binary"

	"gregor/internal/storage/log/logio"
)

// AbortedTxn tells a consumer of committed records which records to skip: those of the producer
// from FirstOffset to the abort marker at LastOffset.
type AbortedTxn struct {
	ProducerID       int64
	FirstOffset      int64
	LastOffset       int64
	LastStableOffset int64 // LastStableOffset is the log's LSO just after the marker.
}

// AbortedTxnSize is the size of an entry in a transaction index. The index lists the transactions
// whose abort markers are in the segment, in the order of the markers. Its file is created with the
// first entry. An entry is:
//
//	int16 version 0, int64 producer id, int64 first offset, int64 last offset, int64 last stable offset
const AbortedTxnSize = 34

// AppendTo encodes the entry.
func (t AbortedTxn) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint16(dst, 0)
	for _, v := range [...]int64{t.ProducerID, t.FirstOffset, t.LastOffset, t.LastStableOffset} {
		dst = binary.BigEndian.AppendUint64(dst, uint64(v))
	}
	return dst
}

// EncodeTxnIndex returns the content of a transaction index.
func EncodeTxnIndex(list []AbortedTxn) []byte {
	b := make([]byte, 0, len(list)*AbortedTxnSize)
	for _, t := range list {
		b = t.AppendTo(b)
	}
	return b
}

// DecodeTxnIndex decodes a file's content. Error: ErrCorrupt for an unknown version, a marker below
// the segment's base offset, or markers out of order.
func DecodeTxnIndex(path string, b []byte, base int64) ([]AbortedTxn, error) {
	if len(b)%AbortedTxnSize != 0 {
		return nil, logio.Corruptf(path, "%d bytes are not a multiple of %d", len(b), AbortedTxnSize)
	}
	list := make([]AbortedTxn, 0, len(b)/AbortedTxnSize)
	for at := b; len(at) > 0; at = at[AbortedTxnSize:] {
		t, v := DecodeAbortedTxn(at)
		if v != 0 {
			return nil, logio.Corruptf(path, "entry %d has version %d", len(list), v)
		}
		if t.LastOffset < base || t.FirstOffset > t.LastOffset {
			return nil, logio.Corruptf(path, "entry %d (%+v) lies outside the segment from %d", len(list), t, base)
		}
		if n := len(list); n > 0 && t.LastOffset <= list[n-1].LastOffset {
			return nil, logio.Corruptf(path, "entry %d (%+v) does not follow %+v", n, t, list[n-1])
		}
		list = append(list, t)
	}
	return list, nil
}

// DecodeAbortedTxn decodes the entry at the start of b, without checking it.
func DecodeAbortedTxn(b []byte) (txn AbortedTxn, version int16) {
	field := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[2+8*i:])) }
	return AbortedTxn{field(0), field(1), field(2), field(3)}, int16(binary.BigEndian.Uint16(b))
}
