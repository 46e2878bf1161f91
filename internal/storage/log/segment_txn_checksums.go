package log

import (
	"encoding/binary"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// The file gregor-txn-checksums stores the checksums of a partition's verified transaction indexes,
// so that they need not be compared with the batches after each restart. A segment gets an entry
// when it is rolled, compacted or verified, and when the log is closed. The last entry for a
// segment wins. An entry has 20 bytes:
//
//	int64  base offset
//	int64  size of the segment
//	uint32 crc32c of the index (0 if there is none) XOR crc32c of the last batch's header
//
// The size alone does not identify a segment, which may have been truncated and refilled. The last
// header does, because it contains an offset, a leader epoch and a checksum. The entries that older
// releases have stored lack the header's checksum, so they never match.
//
// An entry is used only if both the segment and the index match it. Otherwise the index is compared
// with the batches. So a lost, damaged or stale file only costs time; it is never synced, and its
// errors are ignored.

const txnChecksumSize = 20

type txnChecksum struct {
	base, segmentBytes int64
	sum                uint32
}

func (c txnChecksum) appendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(c.base))
	dst = binary.BigEndian.AppendUint64(dst, uint64(c.segmentBytes))
	return binary.BigEndian.AppendUint32(dst, c.sum)
}

func decodeTxnChecksum(b [txnChecksumSize]byte) txnChecksum {
	return txnChecksum{int64(binary.BigEndian.Uint64(b[:])), int64(binary.BigEndian.Uint64(b[8:])), binary.BigEndian.Uint32(b[16:])}
}

// loadTxnChecksums reads the saved checksums of the transaction indexes, and assigns each to its
// segment. It runs while the log is being opened. The names argument holds the entries of the log's
// directory.
func (l *Log) loadTxnChecksums(list []*segment, names []fs.DirEntry) {
	var b []byte
	if hasFile(names, logfile.TxnChecksumFile) {
		b, _ = logio.ReadFile(l.fs, filepath.Join(l.dir, logfile.TxnChecksumFile))
	}
	l.txnChecksums = len(b) / txnChecksumSize
	for ; len(b) >= txnChecksumSize; b = b[txnChecksumSize:] {
		c := decodeTxnChecksum([txnChecksumSize]byte(b))
		if i := floor(list, c.base); i >= 0 && list[i].base == c.base {
			list[i].savedTxns = c
		}
	}
	for _, s := range list {
		if s.savedTxns.segmentBytes != s.written {
			s.savedTxns = txnChecksum{}
		}
		s.txn = txnIndex{verified: s.written == 0, saved: s.savedTxns} // An empty segment needs no saved checksum.
	}
}

// useSavedChecksum computes the expected checksum of the transaction index from the segment's entry
// in gregor-txn-checksums. It has to read the segment's last batch, so it runs just before the
// index is first used, and not when the log is opened. The caller holds mu.
func (s *segment) useSavedChecksum() {
	saved := s.txn.saved
	s.txn.saved = txnChecksum{}
	if saved.segmentBytes > 0 && !s.txn.loaded {
		last, ok := s.lastBatchSum(saved.segmentBytes)
		s.txn.verified = ok
		s.txn.sum = saved.sum ^ last
	}
}

// headerSum is the crc32c of the header of the batch that ends at a position.
type headerSum struct {
	end int64
	sum uint32
}

// lastBatchSum finds the batch that ends at the given file position, and returns the checksum of
// its header. It returns false if the header cannot be read. The caller holds mu.
func (s *segment) lastBatchSum(end int64) (uint32, bool) {
	if end == 0 {
		return 0, true
	}
	if s.lastBatch.end != end {
		header, err := s.lastHeader(end)
		if err != nil {
			return 0, false
		}
		s.lastBatch = headerSum{end, crc32.Checksum(header, logfile.Castagnoli)}
	}
	return s.lastBatch.sum, true
}

// saveTxnChecksums appends the new or changed checksums of the segments' transaction indexes to
// gregor-txn-checksums. It rewrites the file when most of its entries are stale. mu is held.
func (l *Log) saveTxnChecksums(segments ...*segment) {
	var b []byte
	for _, s := range segments {
		if c, ok := s.txnChecksum(); ok && c != s.savedTxns {
			s.savedTxns = c
			b = c.appendTo(b)
		}
	}
	if len(b) == 0 {
		return
	}
	if list := *l.segments.Load(); l.txnChecksums < 0 || l.txnChecksums > 2*len(list) {
		l.txnChecksums = 0
		b = encodeTxnChecksums(list)
	}
	at := int64(l.txnChecksums) * txnChecksumSize
	l.txnChecksums += len(b) / txnChecksumSize
	err := logio.UpdateFile(l.fs, filepath.Join(l.dir, logfile.TxnChecksumFile), func(f vfs.File) error {
		if _, err := f.WriteAt(b, at); err != nil {
			return err
		}
		return f.Truncate(at + int64(len(b)))
	})
	if err != nil {
		l.slog.Debug("cannot write the checksums of transaction indexes", "dir", l.dir, "error", err)
		l.txnChecksums = -1
	}
}

func encodeTxnChecksums(list []*segment) (b []byte) {
	for _, s := range list {
		if s.savedTxns.segmentBytes > 0 {
			b = s.savedTxns.appendTo(b)
		}
	}
	return b
}

// txnChecksum returns the segment's entry for the checksum file. ok is false unless the segment has
// transactions and a verified index. Log.mu is held.
func (s *segment) txnChecksum() (_ txnChecksum, ok bool) {
	if !s.trust.transactional.Load() && s.savedTxns.segmentBytes == 0 {
		return txnChecksum{}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// Neither the segment nor its index has been touched since Open.
	if s.txn.saved.segmentBytes == s.written && !s.txn.loaded {
		return s.savedTxns, true
	}
	s.useSavedChecksum()
	if !s.txn.verified {
		return txnChecksum{}, false
	}
	last, ok := s.lastBatchSum(s.written)
	return txnChecksum{s.base, s.written, s.txn.checksum() ^ last}, ok
}
