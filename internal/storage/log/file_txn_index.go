package log

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"slices"
	"sort"

	"gregor/internal/base/vfs"
)

// AbortedTxn tells a consumer of committed records which records to skip: those of the producer from FirstOffset to the abort
// marker at LastOffset.
type AbortedTxn struct {
	ProducerID       int64
	FirstOffset      int64
	LastOffset       int64
	LastStableOffset int64 // of the log when the marker was written
}

// A transaction index lists the transactions whose abort marker lies in the segment, in the markers' order. The file is
// made with its first entry; entries are 34 bytes:
//
//	int16 version 0, int64 producer id, int64 first offset, int64 last offset, int64 last stable offset
const abortedTxnSize = 34

// AppendTo encodes the entry.
func (t AbortedTxn) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint16(dst, 0)
	for _, v := range [...]int64{t.ProducerID, t.FirstOffset, t.LastOffset, t.LastStableOffset} {
		dst = binary.BigEndian.AppendUint64(dst, uint64(v))
	}
	return dst
}

func encodeTxnIndex(list []AbortedTxn) []byte {
	b := make([]byte, 0, len(list)*abortedTxnSize)
	for _, t := range list {
		b = t.AppendTo(b)
	}
	return b
}

// decodeTxnIndex decodes a file's content. Error: ErrCorrupt for an unknown version, a marker below the segment's base offset,
// or markers out of order.
func decodeTxnIndex(path string, b []byte, base int64) ([]AbortedTxn, error) {
	if len(b)%abortedTxnSize != 0 {
		return nil, corrupt(path, "%d bytes are not a multiple of %d", len(b), abortedTxnSize)
	}
	list := make([]AbortedTxn, 0, len(b)/abortedTxnSize)
	for at := b; len(at) > 0; at = at[abortedTxnSize:] {
		if v := int16(binary.BigEndian.Uint16(at)); v != 0 {
			return nil, corrupt(path, "entry %d has version %d", len(list), v)
		}
		u := func(i int) int64 { return int64(binary.BigEndian.Uint64(at[2+8*i:])) }
		t := AbortedTxn{ProducerID: u(0), FirstOffset: u(1), LastOffset: u(2), LastStableOffset: u(3)}
		if t.LastOffset < base || t.FirstOffset > t.LastOffset {
			return nil, corrupt(path, "entry %d (%+v) lies outside the segment from %d", len(list), t, base)
		}
		if n := len(list); n > 0 && t.LastOffset <= list[n-1].LastOffset {
			return nil, corrupt(path, "entry %d (%+v) does not follow %+v", n, t, list[n-1])
		}
		list = append(list, t)
	}
	return list, nil
}

// txnIndex is a segment's transaction index. It is read at first use, because few segments have one, and then kept in memory.
type txnIndex struct {
	list     []AbortedTxn
	loaded   bool
	behind   int  // number of entries at the end that are not yet in the file
	dirty    bool // changed since the last sync
	verified bool // the list matches the batches; while it is not loaded: a file with the checksum sum does
	sum      uint32
	saved    txnChecksum // until useSavedChecksum
}

// checksum returns the crc32c of the file that has the list.
func (x *txnIndex) checksum() uint32 {
	if !x.loaded {
		return x.sum
	}
	return crc32.Checksum(encodeTxnIndex(x.list), castagnoli)
}

// unload releases the memory of a list that is on disk.
func (x *txnIndex) unload() {
	if x.loaded && !x.dirty {
		*x = txnIndex{verified: x.verified, sum: x.checksum()}
	}
}

func (x *txnIndex) load(fsys vfs.FS, path string, base int64) error {
	if x.loaded {
		return nil
	}
	b, err := readFile(fsys, path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	x.list, err = decodeTxnIndex(path, b, base)
	x.verified = x.verified && err == nil && crc32.Checksum(b, castagnoli) == x.sum
	if err != nil {
		return err
	}
	x.loaded = true
	return nil
}

// ready loads the list before an abort marker is written, because add must not fail after that. A damaged file is emptied; its
// entries are rebuilt before somebody uses them.
func (x *txnIndex) ready(fsys vfs.FS, path string, base int64) error {
	err := x.load(fsys, path, base)
	if errors.Is(err, ErrCorrupt) {
		if err = cutFile(fsys, path, 0); err == nil {
			x.list, x.behind, x.loaded = nil, 0, true
		}
	}
	return err
}

// add appends an entry to the list and the file. After a temporary error, the file gets the entry with the next one or with the
// next sync, and so before the recovery point passes it. A crash before that rebuilds the index.
func (x *txnIndex) add(fsys vfs.FS, path string, base int64, t AbortedTxn) error {
	if err := x.ready(fsys, path, base); err != nil {
		return err
	}
	x.list = append(x.list, t)
	x.behind++
	x.dirty = true
	if err := x.write(fsys, path); err != nil && retriable(err) == nil {
		return err
	}
	return nil
}

// write appends the missing entries to the file.
func (x *txnIndex) write(fsys vfs.FS, path string) error {
	if x.behind == 0 {
		return nil
	}
	has := len(x.list) - x.behind
	b := encodeTxnIndex(x.list[has:])
	err := updateFile(fsys, path, func(f vfs.File) error {
		if has == 0 { // it may have old entries
			if err := f.Truncate(0); err != nil {
				return err
			}
		}
		_, err := f.WriteAt(b, int64(has)*abortedTxnSize)
		return err
	})
	if err == nil {
		x.behind = 0
	}
	return err
}

// truncateTo removes the transactions whose marker is at or above an offset.
func (x *txnIndex) truncateTo(fsys vfs.FS, path string, base, offset int64) error {
	if err := x.load(fsys, path, base); err != nil && !errors.Is(err, ErrCorrupt) {
		return err
	}
	i := sort.Search(len(x.list), func(i int) bool { return x.list[i].LastOffset >= offset })
	if i == len(x.list) && x.loaded {
		return nil
	}
	has := min(i, len(x.list)-x.behind)
	x.list, x.behind, x.loaded, x.dirty = x.list[:i], i-has, true, true
	if _, err := fsys.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return cutFile(fsys, path, int64(has)*abortedTxnSize)
}

func (x *txnIndex) sync(fsys vfs.FS, path string) error {
	if !x.dirty {
		return nil
	}
	if err := x.write(fsys, path); err != nil {
		return err
	}
	if err := syncFile(fsys, path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	x.dirty = false
	return nil
}

// overlapping adds the entries that a reader of [from, to) needs. done says that no later segment can have another.
func (x *txnIndex) overlapping(dst []AbortedTxn, from, to int64) (_ []AbortedTxn, done bool) {
	first, _ := slices.BinarySearchFunc(x.list, from, compareMarker)
	for _, t := range x.list[first:] {
		if t.FirstOffset < to {
			dst = append(dst, t)
		}
		if t.LastStableOffset >= to {
			return dst, true
		}
	}
	return dst, false
}

// loadTxns reads the transaction index unless it is in memory. mu is held. Errors: errGone, ErrCorrupt.
func (s *segment) loadTxns() error {
	switch {
	case s.gone:
		return errGone
	case s.txn.loaded:
		return nil
	}
	s.useSavedChecksum()
	return s.txn.load(s.fs, s.path(txnIndexSuffix), s.base)
}

// aborted adds a segment's entries that a reader of [from, to) needs. done says that no later segment can have another. Error:
// errGone if the segment was deleted.
func (s *segment) aborted(dst []AbortedTxn, from, to int64) (_ []AbortedTxn, done bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.loadTxns(); err != nil {
		return nil, false, err
	}
	dst, done = s.txn.overlapping(dst, from, to)
	return dst, done, nil
}
