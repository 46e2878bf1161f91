package log

import (
	"errors"

	"gregor/internal/protocol/record"
)

// beginAppends loads and prepares the indexes of a segment before its first append. The log's mutex is held.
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

// prepareIndexes brings the index files of an active segment up to date. A time index without entries gets the zeros of one, which
// take no space: they tell a recovery that the segment may have had records, see syncEmptied.
func (s *segment) prepareIndexes() error {
	err := s.writeIndexes(false)
	if err == nil && len(s.tidx.entries) == 0 {
		s.tidx.exact = false
		err = cutFile(s.fs, s.path(timeIndexSuffix), timeEntrySize)
	}
	s.appending = err == nil
	return err
}

// writeIndexes makes the index files hold the entries and nothing else. Without sync it does not touch a file that already does.
func (s *segment) writeIndexes(sync bool) error {
	if x := &s.idx; sync || !x.holds(len(x.entries)) {
		if err := x.extend(s.fs, s.path(indexSuffix), x.encode(nil, x.written), offsetEntrySize, sync); err != nil {
			return err
		}
	}
	if x := &s.tidx; sync || !x.holds(len(x.entries)) {
		return x.extend(s.fs, s.path(timeIndexSuffix), x.encode(nil, x.written), timeEntrySize, sync)
	}
	return nil
}

// saveIndexes writes new entries of an active segment without a sync: after a crash the indexes are rebuilt.
func (s *segment) saveIndexes() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.loaded || s.idx.written == len(s.idx.entries) && s.tidx.written == len(s.tidx.entries) {
		return nil
	}
	return s.writeIndexes(false)
}

// largestTimestamp is the largest timestamp in the segment; -1 if there is none.
func (s *segment) largestTimestamp() (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.swept && !s.gone {
		return s.maxTs.timestampMs, nil
	}
	if err := s.load(); err != nil {
		return 0, err
	}
	if s.trust.holes && len(s.trust.damaged) > 0 {
		return 0, s.trust.damaged[0] // it may be there
	}
	return s.maxTs.timestampMs, nil
}

// load reads the index files of a sealed segment, and rebuilds them if they do not match the segment.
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
	if errors.Is(err, ErrCorrupt) || isNotExist(err) {
		err = s.rebuild()
	}
	if err != nil {
		return err
	}
	s.loaded = true
	return nil
}

func (s *segment) loadIndexes() error {
	path := s.path(indexSuffix)
	b, err := readFile(s.fs, path)
	if err != nil {
		return err
	}
	if s.idx, err = decodeOffsetIndex(path, b, s.size.Load()); err != nil {
		return err
	}
	path = s.path(timeIndexSuffix)
	if b, err = readFile(s.fs, path); err != nil {
		return err
	}
	if s.tidx, err = decodeTimeIndex(path, b); err != nil {
		return err
	}
	if len(s.tidx.entries) == 0 && s.size.Load() > 0 {
		// Only a segment without any timestamp has none.
		return corrupt(s.path(timeIndexSuffix), "the time index is empty")
	}
	s.maxTs = s.tidx.last()
	return s.compareIndexes()
}

// compareIndexes compares the last index entries with the segment. The others are compared when they are used.
func (s *segment) compareIndexes() error {
	if len(s.tidx.entries) == 0 {
		return nil
	}
	f, err := s.acquireLocked()
	if err != nil {
		return err
	}
	defer f.release()
	w := record.NewScanner(f, lookChunk)
	defer w.Close()
	size := s.size.Load()
	if n := len(s.idx.entries); n > 0 {
		e := s.idx.entries[n-1]
		if b, _, err := w.Header(int64(e.position), size); err != nil || b.LastOffset() != s.base+int64(e.offset) {
			return corrupt(s.path(indexSuffix), "entry %v: no batch there ends at that offset", e)
		}
	}
	// Retention uses the largest timestamp.
	last := s.tidx.last()
	if !s.hasTimestamp(w, s.idx.lookup(int64(last.offset)-1), size, last) {
		return corrupt(s.path(timeIndexSuffix), "entry %v: no batch that ends at that offset has that timestamp", last)
	}
	// If the time index lost its last entries, a batch after the last entry of the offset index has a larger timestamp.
	pos := int64(0)
	if n := len(s.idx.entries); n > 0 {
		pos = int64(s.idx.entries[n-1].position)
	}
	for pos < size {
		b, bytes, err := w.Header(pos, size)
		if err != nil {
			return nil // for others to find
		}
		if b.MaxTimestamp() > last.timestampMs {
			return corrupt(s.path(timeIndexSuffix), "it ends with %v, and the batch at offset %d has timestamp %d", last, b.BaseOffset(), b.MaxTimestamp())
		}
		pos += bytes
	}
	return nil
}

// rebuild rebuilds the indexes of a sealed segment from its batches. Error: ErrCorrupt if the segment itself is damaged.
func (s *segment) rebuild() error {
	f, err := s.acquireLocked()
	if err != nil {
		return err
	}
	defer f.release()
	s.idx, s.tidx, s.maxTs, s.sinceIndex = offsetIndex{}, timeIndex{}, timeEntry{timestampMs: -1}, 0
	s.trust.holes, s.swept = false, false
	w := record.NewScanner(f, scanChunk)
	defer w.Close()
	limit := s.size.Load()
	for pos := int64(0); pos < limit; {
		if d := s.trust.at(pos); d != nil {
			pos, s.trust.holes = d.End, true
			continue
		}
		b, bytes, err := w.Check(pos, limit)
		if Retriable(err) || isDiskFailure(err) { // that says nothing about the records
			return err
		}
		if err != nil {
			return corrupt(s.path(logSuffix), "while the index was built again: position %d: %v", pos, err)
		}
		s.noteLocked(b, int(bytes), pos, s.interval)
		pos += bytes
	}
	s.tidx.add(s.maxTs.timestampMs, s.maxTs.offset)
	return s.writeIndexes(true)
}

// findMaxTimestamp searches for a larger timestamp after the last entry of the time index.
func (s *segment) findMaxTimestamp(f *segmentFile, limit int64) error {
	s.maxTs = s.tidx.last()
	w := record.NewScanner(f, scanChunk)
	defer w.Close()
	for pos := s.idx.lookup(int64(max(s.maxTs.offset, 0))); pos < limit; {
		b, size, err := w.Header(pos, limit)
		if err != nil {
			return err
		}
		if b.MaxTimestamp() > s.maxTs.timestampMs {
			s.maxTs = timeEntry{b.MaxTimestamp(), int32(b.LastOffset() - s.base)}
		}
		pos += size
	}
	return nil
}
