package log

import (
	"errors"
	"hash/crc32"
	"io/fs"
	"slices"
	"sort"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// txnIndex is a segment's transaction index. It is read at first use, because few segments have
// one, and then kept in memory.
type txnIndex struct {
	list      []logfile.AbortedTxn
	loaded    bool
	unwritten int  // number of entries at the end that are not yet in the file
	dirty     bool // changed since the last sync
	// verified is true if the index is known to agree with the segment's batches. When the index is
	// read from disk again, it stays verified only if the file's checksum still equals the sum
	// field.
	verified bool
	sum      uint32
	// saved is this index's checksum as read from the file gregor-txn-checksums when the log was
	// opened. It is cleared after its first use, in useSavedChecksum.
	saved txnChecksum
}

// checksum returns the CRC-32C of the encoded index.
func (x *txnIndex) checksum() uint32 {
	if !x.loaded {
		return x.sum
	}
	return crc32.Checksum(logfile.EncodeTxnIndex(x.list), logfile.Castagnoli)
}

// unload frees the in-memory entries of the index, unless they have unsaved changes.
func (x *txnIndex) unload() {
	if x.loaded && !x.dirty {
		*x = txnIndex{verified: x.verified, sum: x.checksum()}
	}
}

func (x *txnIndex) load(fsys vfs.FS, path string, base int64) error {
	if x.loaded {
		return nil
	}
	b, err := logio.ReadFile(fsys, path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	x.list, err = logfile.DecodeTxnIndex(path, b, base)
	x.verified = x.verified && err == nil && crc32.Checksum(b, logfile.Castagnoli) == x.sum
	if err != nil {
		return err
	}
	x.loaded = true
	return nil
}

// ready loads the index into memory. Call it before writing an abort marker, because adding the
// index entry must not fail once the marker is in the log.
//
// A damaged index file is emptied. The index then stays unverified, so it is rebuilt before any
// reader uses it.
func (x *txnIndex) ready(fsys vfs.FS, path string, base int64) error {
	err := x.load(fsys, path, base)
	if errors.Is(err, ErrCorrupt) {
		if err = logio.CutFile(fsys, path, 0); err == nil {
			x.list, x.unwritten, x.loaded = nil, 0, true
		}
	}
	return err
}

// add appends an entry to the index, in memory and on disk.
//
// It ignores a temporary write error, because the next add or sync writes the entry. A crash before
// then is harmless: recovery rebuilds the index of a segment that was not yet sealed and synced.
func (x *txnIndex) add(fsys vfs.FS, path string, base int64, t logfile.AbortedTxn) error {
	if err := x.ready(fsys, path, base); err != nil {
		return err
	}
	x.list = append(x.list, t)
	x.unwritten++
	x.dirty = true
	if err := x.write(fsys, path); err != nil && !logio.Retriable(err) {
		return err
	}
	return nil
}

// write appends the missing entries to the file.
func (x *txnIndex) write(fsys vfs.FS, path string) error {
	if x.unwritten == 0 {
		return nil
	}
	has := len(x.list) - x.unwritten
	b := logfile.EncodeTxnIndex(x.list[has:])
	err := logio.UpdateFile(fsys, path, func(f vfs.File) error {
		// When writing from the start, truncate the file. If the index was rebuilt, the file may
		// still have the old entries.
		if has == 0 {
			if err := f.Truncate(0); err != nil {
				return err
			}
		}
		_, err := f.WriteAt(b, int64(has)*logfile.AbortedTxnSize)
		return err
	})
	if err == nil {
		x.unwritten = 0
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
	has := min(i, len(x.list)-x.unwritten)
	x.list, x.unwritten, x.loaded, x.dirty = x.list[:i], i-has, true, true
	if _, err := fsys.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return logio.CutFile(fsys, path, int64(has)*logfile.AbortedTxnSize)
}

func (x *txnIndex) sync(fsys vfs.FS, path string) error {
	if !x.dirty {
		return nil
	}
	if err := x.write(fsys, path); err != nil {
		return err
	}
	if err := logio.SyncFile(fsys, path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	x.dirty = false
	return nil
}

// overlapping appends to dst the aborted transactions that overlap the offsets [from, to). done is
// true if no later segment can contain another such transaction.
func (x *txnIndex) overlapping(dst []logfile.AbortedTxn, from, to int64) (_ []logfile.AbortedTxn, done bool) {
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

// loadTxns reads the transaction index unless it is in memory. It returns errGone if the segment
// was deleted, and ErrCorrupt if the index is invalid. mu is held.
func (s *segment) loadTxns() error {
	switch {
	case s.gone:
		return errGone
	case s.txn.loaded:
		return nil
	}
	s.useSavedChecksum()
	return s.txn.load(s.fs, s.path(logfile.TxnIndexSuffix), s.base)
}

// aborted appends to dst the transactions in the segment's index that overlap the offsets [from,
// to). done is true if no later segment can contain another. It returns errGone if the segment has
// been deleted.
func (s *segment) aborted(dst []logfile.AbortedTxn, from, to int64) (_ []logfile.AbortedTxn, done bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.loadTxns(); err != nil {
		return nil, false, err
	}
	dst, done = s.txn.overlapping(dst, from, to)
	return dst, done, nil
}
