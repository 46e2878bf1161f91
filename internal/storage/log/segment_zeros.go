package log

import (
	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logio"
)

// With flush.messages=1 small appends overwrite zeros that are already in the file, so an fsync
// writes only the records. When a file grows, the fsync also writes its size and block map: that
// takes 1.5 times as long, and three times as long on a file system with a journal.
//
// The zeros are like those of Kafka's preallocate=true. They are removed when the segment is rolled
// and when the log is closed. After a crash recovery removes them, ours and Kafka's, because no
// batch begins with zeros.
const (
	maxZeroBytes    = 256 << 10 // maxZeroBytes limits the zeros that are written ahead at once.
	zeroBlock       = 4 << 10
	maxZeroedAppend = 32 << 10 // Zeros are not written ahead of larger appends, which gain too little.
)

var zeros [maxZeroBytes + zeroBlock]byte

// zeroAhead writes zeros beyond the next append of the given size, unless that append fits into the
// existing zeros. It at most doubles the file, rounded up to a block, so that a segment with few
// records stays small. Log.mu is held.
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

// trim removes the zeros after the records. The log's mutex is held.
func (s *segment) trim() (trimmed bool, err error) {
	if s.zeroedTo <= s.written && !s.tooLong {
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
