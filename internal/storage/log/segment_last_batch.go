package log

import (
	"encoding/binary"
	"io"

	"gregor/internal/protocol/record"
)

// lastHeader returns the header of the batch that ends at a position above 0. It does not load the indexes, and leaves no file open.
// mu is held, or the log is being opened.
func (s *segment) lastHeader(end int64) (record.Batch, error) {
	if s.file == nil {
		defer s.closeIdle()
	}
	f, err := s.acquireUnused()
	if err != nil {
		return nil, err
	}
	defer f.release()
	var last record.Batch
	_, err = eachHeader(f, lookChunk, s.indexedBefore(end), end, func(b record.Batch) bool {
		last = append(last[:0], b...)
		return true
	})
	if err == nil && last == nil {
		err = io.EOF
	}
	return last, err
}

// indexedBefore returns the position of a batch before a position near the end of the segment; 0 if the index has none.
func (s *segment) indexedBefore(end int64) int64 {
	if s.loaded {
		return s.idx.floor(end - 1)
	}
	var entry [offsetEntrySize]byte
	if s.readLastEntry(indexSuffix, entry[:]) {
		if position := int64(binary.BigEndian.Uint32(entry[4:])); position < end {
			return position
		}
	}
	return 0
}

// readLastEntry fills entry with the end of an index file, and reports whether that worked.
func (s *segment) readLastEntry(suffix string, entry []byte) bool {
	f, err := s.fs.Open(s.path(suffix))
	if err != nil {
		return false
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil || size < int64(len(entry)) {
		return false
	}
	n, _ := f.ReadAt(entry, size-int64(len(entry)))
	return n == len(entry)
}
