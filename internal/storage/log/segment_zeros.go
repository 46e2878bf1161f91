package log

import (
	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logio"
)

// With flush.messages=1, a segment file is extended with zeros in advance, and small appends
// overwrite them. An fsync then writes only the records. If the append grew the file, the fsync
// would also write the file's size and block map. That takes 1.5 times as long, or three times on a
// journaling file system.
//
// The zeros are like those of Kafka's preallocate=true. They are removed when the segment is rolled
// and when the log is closed. After a crash, both gregor and Apache Kafka remove them during
// recovery, because no batch begins with zeros.
const (
	maxZeroBytes    = 256 << 10 // maxZeroBytes limits the zeros that are written ahead at once.
	zeroBlock       = 4 << 10
	maxZeroedAppend = 32 << 10 // Zeros are not written ahead of larger appends, which gain too little.
)

var zeros [maxZeroBytes + zeroBlock]byte

// zeroAhead extends the segment file with zeros before an append of the given size, so that later
// appends need not grow the file. It does nothing if the append fits into the existing zeros.
//
// The file at most doubles, rounded up to a block, so a segment with few records stays small.
// Log.mu is held.
func (s *segment) zeroAhead(f vfs.File, bytes int, cfg *Config) error {
	end := s.written + int64(bytes)
	if cfg.FlushMessages != 1 || end <= s.zeroedTo || bytes > maxZeroedAppend {
		return nil
	}
	to := end + min(end, maxZeroBytes)
	to = min((to+zeroBlock-1)/zeroBlock*zeroBlock, int64(cfg.SegmentBytes))
	if to <= end {
		return nil
	}
	if _, err := f.WriteAt(zeros[:to-end], end); err != nil {
		s.zeroedTo = 0
		if terr := f.Truncate(s.written); terr == nil && logio.IsNoSpace(err) {
			return nil // The records may still fit without the zeros.
		}
		return err
	}
	s.zeroedTo = to
	return nil
}

// needsTrim reports whether the file may be longer than its records. The log's mutex is held.
func (s *segment) needsTrim() bool { return s.zeroedTo > s.written || s.tooLong }

// trim removes the zeros after the records. The log's mutex is held.
func (s *segment) trim() (trimmed bool, err error) {
	if !s.needsTrim() {
		return false, nil
	}
	f, err := s.acquire()
	if err != nil {
		return false, err
	}
	defer f.release()
	err = f.Truncate(s.written)
	s.zeroedTo, s.tooLong = 0, err != nil
	return true, err
}
