package log

import (
	"errors"
	"io"
	"math"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// beginAppends loads and prepares the indexes of a segment before its first append. The log's mutex
// is held.
func (s *segment) beginAppends() error {
	if s.appending {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.load(); err != nil {
		return err
	}
	return s.prepareIndexes()
}

// prepareIndexes updates the index files of a segment that is about to be appended to.
//
// If the time index is empty, its file is extended by one entry of zeros. After a crash, the
// non-empty file tells recovery that the segment may have had records, even if the segment itself
// is empty (see syncEmptied).
func (s *segment) prepareIndexes() error {
	err := s.writeIndexes(false)
	if err == nil && len(s.tidx.Entries) == 0 {
		s.tidx.Exact = false
		err = logio.CutFile(s.fs, s.path(logfile.TimeIndexSuffix), logfile.TimeEntrySize)
	}
	s.appending = err == nil
	return err
}

// writeIndexes makes the index files match the entries in memory. Unless sync is true, it skips a
// file that is already up to date.
func (s *segment) writeIndexes(sync bool) error {
	if x := &s.idx; sync || !x.Holds(len(x.Entries)) {
		if err := x.Extend(s.fs, s.path(logfile.IndexSuffix), x.Encode(nil, x.Written), logfile.OffsetEntrySize, sync); err != nil {
			return err
		}
	}
	if x := &s.tidx; sync || !x.Holds(len(x.Entries)) {
		return x.Extend(s.fs, s.path(logfile.TimeIndexSuffix), x.Encode(nil, x.Written), logfile.TimeEntrySize, sync)
	}
	return nil
}

// saveIndexes writes the active segment's new index entries to the index files. It does not sync
// them, because the indexes are rebuilt after a crash.
func (s *segment) saveIndexes() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.loaded || s.idx.Written == len(s.idx.Entries) && s.tidx.Written == len(s.tidx.Entries) {
		return nil
	}
	return s.writeIndexes(false)
}

// largestTimestamp returns the largest timestamp in the segment; -1 if there is none.
func (s *segment) largestTimestamp() (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.swept && !s.gone {
		return s.MaxTs.TimestampMs, nil
	}
	if err := s.load(); err != nil {
		return 0, err
	}
	if s.trust.holes && len(s.trust.damaged) > 0 {
		return 0, s.trust.damaged[0] // The largest timestamp may be in the damaged range.
	}
	return s.MaxTs.TimestampMs, nil
}

// load reads the index files of a sealed segment, and rebuilds them if they do not match the
// segment.
func (s *segment) load() error {
	if s.gone {
		return errGone
	}
	s.used = true
	if s.loaded {
		return nil
	}
	s.swept = false
	err := s.loadIndexes()
	if errors.Is(err, ErrCorrupt) || logio.IsNotExist(err) {
		err = s.rebuild()
	}
	if err != nil {
		return err
	}
	s.loaded = true
	return nil
}

func (s *segment) loadIndexes() error {
	path := s.path(logfile.IndexSuffix)
	b, err := logio.ReadFile(s.fs, path)
	if err != nil {
		return err
	}
	if s.idx, err = logfile.DecodeOffsetIndex(path, b, s.size.Load()); err != nil {
		return err
	}
	path = s.path(logfile.TimeIndexSuffix)
	if b, err = logio.ReadFile(s.fs, path); err != nil {
		return err
	}
	if s.tidx, err = logfile.DecodeTimeIndex(path, b); err != nil {
		return err
	}
	if len(s.tidx.Entries) == 0 && s.size.Load() > 0 {
		// The segment has records, but its time index is empty. That is correct only if no batch
		// has a timestamp. To be safe, report the index as corrupt, so that it is rebuilt.
		return logio.Corruptf(s.path(logfile.TimeIndexSuffix), "the time index is empty")
	}
	s.MaxTs = s.tidx.Last()
	return s.compareIndexes()
}

// compareIndexes checks the last entry of the offset index and of the time index against the
// segment's batches. Earlier entries are checked when they are used.
func (s *segment) compareIndexes() error {
	if len(s.tidx.Entries) == 0 {
		return nil
	}
	f, err := s.acquireLocked()
	if err != nil {
		return err
	}
	defer f.release()
	w := record.NewScanner(f, logfile.LookupChunk)
	defer w.Close()
	size := s.size.Load()
	if n := len(s.idx.Entries); n > 0 {
		e := s.idx.Entries[n-1]
		if b, _, err := w.Header(int64(e.Position), size); err != nil || b.LastOffset() != s.base+int64(e.Offset) {
			return logio.Corruptf(s.path(logfile.IndexSuffix), "entry %v: no batch there ends at that offset", e)
		}
	}
	// Verify the last time entry now, because retention deletes the segment based on it.
	last := s.tidx.Last()
	if !s.hasTimestamp(w, s.idx.Lookup(int64(last.Offset)-1), size, last) {
		return logio.Corruptf(s.path(logfile.TimeIndexSuffix), "entry %v: no batch that ends at that offset has that timestamp", last)
	}
	// Check that the time index has not lost its last entries. Scan the end of the segment,
	// starting at the last entry of the offset index. No batch there may be newer than the last
	// entry of the time index.
	for pos := s.idx.Floor(math.MaxInt64); pos < size; {
		b, bytes, err := w.Header(pos, size)
		if err != nil {
			// The batch is unreadable, which is not the index's fault. A fetch or the background
			// scrub will report it.
			return nil
		}
		if b.MaxTimestamp() > last.TimestampMs {
			return logio.Corruptf(s.path(logfile.TimeIndexSuffix), "it ends with %v, and the batch at offset %d has timestamp %d",
				last, b.BaseOffset(), b.MaxTimestamp())
		}
		pos += bytes
	}
	return nil
}

// rebuild rebuilds the indexes of a segment from its batches. It returns ErrCorrupt if the
// segment itself is damaged.
func (s *segment) rebuild() error {
	f, err := s.acquireLocked()
	if err != nil {
		return err
	}
	defer f.release()
	s.idx, s.tidx, s.MaxTs, s.SinceIndex = logfile.OffsetIndex{}, logfile.TimeIndex{}, logfile.TimeEntry{TimestampMs: -1}, 0
	s.trust.holes, s.swept = false, false
	w := record.NewScanner(f, logfile.ScanChunk)
	defer w.Close()
	// Include the appended batches that readers cannot see yet, for example because they wait for
	// their flush. Nothing would index them later.
	limit := max(s.size.Load(), s.indexedTo)
	for pos := int64(0); pos < limit; {
		if d := s.trust.at(pos); d != nil {
			pos, s.trust.holes = d.End, true
			continue
		}
		b, bytes, err := w.Check(pos, limit)
		// An I/O error does not mean that the records are damaged.
		if logio.Retriable(err) || logio.IsDiskFailure(err) {
			return err
		}
		if err != nil {
			return logio.Corruptf(s.path(logfile.LogSuffix), "while the index was built again: position %d: %v", pos, err)
		}
		s.indexBatchLocked(b, int(bytes), pos, s.interval)
		pos += bytes
	}
	s.tidx.Add(s.MaxTs.TimestampMs, s.MaxTs.Offset)
	return s.writeIndexes(true)
}

// findMaxTimestamp recomputes the largest timestamp after a truncation. The time index covers all
// batches up to the last entry of the offset index, so only the later batches are read.
func (s *segment) findMaxTimestamp(f *segmentFile, limit int64) error {
	s.MaxTs = s.tidx.Last()
	_, err := logfile.EachHeader(f, logfile.ScanChunk, s.idx.Floor(limit), limit, func(b record.Batch) bool {
		if b.MaxTimestamp() > s.MaxTs.TimestampMs {
			s.MaxTs = logfile.TimeEntry{TimestampMs: b.MaxTimestamp(), Offset: int32(b.LastOffset() - s.base)}
		}
		return true
	})
	return err
}

// lastHeader returns the header of the batch that ends at the given byte position, which must be
// positive. It neither loads the indexes nor leaves the file open. The caller must hold mu, unless
// the log is still being opened.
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
	_, err = logfile.EachHeader(f, logfile.LookupChunk, s.indexedBefore(end), end, func(b record.Batch) bool {
		last = append(last[:0], b...)
		return true
	})
	if err == nil && last == nil {
		err = io.EOF
	}
	return last, err
}

// indexedBefore uses the offset index to find a batch that begins before the given byte position.
// It returns that batch's position, or 0 if it finds none. If the index is not loaded, only the
// last entry of its file is considered.
func (s *segment) indexedBefore(end int64) int64 {
	if s.loaded {
		return s.idx.Floor(end - 1)
	}
	var entry [logfile.OffsetEntrySize]byte
	if s.readLastEntry(logfile.IndexSuffix, entry[:]) {
		if position := int64(logfile.DecodeOffsetEntry(entry[:]).Position); position >= 0 && position < end {
			return position
		}
	}
	return 0
}

// readLastEntry reads the last len(entry) bytes of an index file, and reports whether it succeeded.
func (s *segment) readLastEntry(suffix string, entry []byte) bool {
	f, err := s.fs.Open(s.path(suffix))
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil || size < int64(len(entry)) {
		return false
	}
	n, _ := f.ReadAt(entry, size-int64(len(entry)))
	return n == len(entry)
}
