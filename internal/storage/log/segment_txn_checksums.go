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

// gregor-txn-checksums, in the directory of a partition with transactions, has the checksums of transaction indexes that
// were known to be right. A segment gets an entry when it is rolled, compacted or verified, and when the log is closed. Its last
// entry counts. Entries are 20 bytes:
//
//	int64 base offset, int64 size of the segment, uint32 crc32c of the index (0 without one) xor that of the last batch's header
//
// The size alone does not identify a segment, which may have been truncated and filled again. The header of the last batch does: it has
// the offset, the leader epoch and the checksum. Older versions leave that part out, so their entries and these do not match each other.
//
// The file only saves work. An entry is believed only if both the segment and the index match it. If it is lost or damaged, or
// stale because Apache Kafka or an older version has run, the batches decide. So the file is never synced, and its errors are ignored.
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

// loadTxnChecksums tells the segments of a log that is being opened which indexes are right. names are the files in its directory.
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
		s.txn = txnIndex{verified: s.written == 0, saved: s.savedTxns} // an empty segment needs no entry
	}
}

// useSavedChecksum takes the checksum of the index from the entry that the start has found. It comes before the first use of the
// index, so that a start need not read all segments. mu is held.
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

// lastBatchSum returns the headerSum at a position; false if the batch cannot be read. mu is held.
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

// saveTxnChecksums adds the entries of some segments that the file lacks. When most entries are stale, it writes the file anew. mu
// is held.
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

// txnChecksum returns the entry of a segment that has transactions and a verified index. The log's mutex is held.
func (s *segment) txnChecksum() (_ txnChecksum, ok bool) {
	if !s.trust.transactional.Load() && s.savedTxns.segmentBytes == 0 {
		return txnChecksum{}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.txn.saved.segmentBytes == s.written && !s.txn.loaded { // nothing has changed since the start
		return s.savedTxns, true
	}
	s.useSavedChecksum()
	if !s.txn.verified {
		return txnChecksum{}, false
	}
	last, ok := s.lastBatchSum(s.written)
	return txnChecksum{s.base, s.written, s.txn.checksum() ^ last}, ok
}
