package log

import (
	"encoding/binary"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/log/vfs"
)

// gregor-txn-checksums, in the directory of a partition with transactions, has the checksums of transaction indexes that
// were known to be right. A segment gets an entry when it is rolled, compacted or verified, and when the log is closed. Its last
// entry counts. Entries are 20 bytes:
//
//	int64 base offset, int64 size of the segment, uint32 crc32c of the index (0 without one)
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
	if slices.ContainsFunc(names, func(e fs.DirEntry) bool { return e.Name() == txnChecksumFile }) {
		b, _ = readFile(l.fs, filepath.Join(l.dir, txnChecksumFile))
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
		// An empty segment needs no entry.
		s.txn = txnIndex{verified: s.savedTxns.segmentBytes == s.written, sum: s.savedTxns.sum}
	}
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
	err := updateFile(l.fs, filepath.Join(l.dir, txnChecksumFile), func(f vfs.File) error {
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
	return txnChecksum{s.base, s.written, s.txn.checksum()}, s.txn.verified
}
