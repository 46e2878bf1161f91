package log

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// timestampOffset is the result of an offset lookup by timestamp. All fields are -1 if no record
// was found.
type timestampOffset struct {
	offset, timestampMs int64
	epoch               int32
}

var notFound = timestampOffset{-1, -1, -1}

// OffsetForTimestamp finds the first record whose timestamp is at least ts, in milliseconds. It
// ignores records below the log start offset. The offset is -1 if there is no such record.
func (l *Log) OffsetForTimestamp(ts int64) (offset, timestamp int64, leaderEpoch int32, err error) {
	found, err := l.search(func(totals *sealedTotals) (timestampOffset, error) {
		list, start := *totals.of, l.start.Load()
		older, _ := totals.olderThan(ts)
		for _, s := range list[max(older, floor(list, start)):] {
			largest, err := s.largestTimestamp()
			if err != nil {
				return notFound, err
			}
			if largest < ts {
				continue
			}
			found, err := l.firstAtOrAfter(s, ts, start, l.end.Load())
			if err != nil || found.offset >= 0 {
				return found, err
			}
		}
		return notFound, nil
	})
	return found.offset, found.timestampMs, found.epoch, err
}

// MaxTimestampOffset returns the first record with the largest timestamp (KIP-734); offset -1 if
// the log is empty.
func (l *Log) MaxTimestampOffset() (offset, timestamp int64, leaderEpoch int32, err error) {
	found, err := l.search(func(totals *sealedTotals) (timestampOffset, error) {
		// Search only one of the sealed segments: the first that contains their largest timestamp.
		// The others are needed only if the record with that timestamp has been deleted.
		list := *totals.of
		known, largestMs := totals.olderThan(math.MaxInt64)
		if largestMs >= 0 {
			best, _ := totals.olderThan(largestMs)
			found, err := l.latestIn(slices.Concat(list[best:best+1], list[known:]))
			if err != nil || found.timestampMs > largestMs || found.offset >= 0 && found.offset < list[best+1].base {
				return found, err
			}
		}
		return l.latestIn(list[max(floor(list, l.start.Load()), 0):])
	})
	return found.offset, found.timestampMs, found.epoch, err
}

// latestIn returns the first record with the largest timestamp in the given segments.
func (l *Log) latestIn(list []*segment) (timestampOffset, error) {
	type candidate struct {
		s  *segment
		ts int64
	}
	var all []candidate
	for _, s := range list {
		ts, err := s.largestTimestamp()
		if err != nil {
			return notFound, err
		}
		if ts >= 0 {
			all = append(all, candidate{s, ts})
		}
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(b.ts, a.ts) })
	for _, c := range all {
		// Compaction may have removed the record with the segment's largest timestamp. In that
		// case, try the next segment.
		found, err := l.firstAtOrAfter(c.s, c.ts, l.start.Load(), l.end.Load())
		if err != nil || found.offset >= 0 {
			return found, err
		}
	}
	return notFound, nil
}

// search runs a search over the segments, and repeats it if one of them is deleted, truncated or
// repaired meanwhile.
func (l *Log) search(do func(totals *sealedTotals) (timestampOffset, error)) (timestampOffset, error) {
	for looks := 0; ; looks++ {
		seen := l.revision()
		found, err := do(l.totalsOf(l.segments.Load()))
		switch {
		case errors.Is(err, errReadAgain) && looks < maxReadAgain:
		case err == nil:
			return found, nil
		case errors.Is(err, errGone):
			if err := l.checkUsable(); err != nil {
				return notFound, err
			}
		case l.rewrittenSince(seen):
		default:
			return notFound, l.writeFailed(err)
		}
	}
}

// firstAtOrAfter returns the first record of a segment with an offset in [from, end) and a
// timestamp at or after ts.
func (l *Log) firstAtOrAfter(s *segment, ts, from, end int64) (timestampOffset, error) {
	seen := l.revision()
	s.mu.Lock()
	if err := s.load(); err != nil {
		s.mu.Unlock()
		return notFound, err
	}
	size := s.size.Load()
	// No record up to a time index entry's offset is newer than the entry. So the search can start
	// at the last entry that is older than ts.
	entry := s.tidx.Entry(ts - 1)
	near := max(int64(entry.Offset), from-s.base)
	position, own := s.idx.Lookup(near), s.trust.from.Load()
	from0 := s.idx.Lookup(int64(entry.Offset) - 1)
	f, err := s.acquireLocked()
	s.mu.Unlock()
	if err != nil {
		return notFound, err
	}
	defer f.release()
	w := record.NewScanner(f, logfile.LookupChunk)
	defer w.Close()
	if entry.TimestampMs >= 0 && !s.hasTimestamp(w, from0, size, entry) {
		return notFound, l.findDamage(s, f, seen, size, 0, s.base)
	}
	for position < size {
		s.mu.Lock()
		d := s.trust.at(position)
		s.mu.Unlock()
		if d != nil {
			return notFound, d // The wanted record may be in the damaged range.
		}
		b, bytes, err := w.Header(position, size)
		if err == nil && position < own {
			b, _, err = w.Check(position, size)
		}
		if record.IsBadBatch(err) {
			return notFound, l.findDamage(s, f, seen, size, 0, s.base)
		}
		if err != nil {
			return notFound, corruptBatch(s, err)
		}
		if b.BaseOffset() >= end {
			break
		}
		if b.MaxTimestamp() >= ts && b.LastOffset() >= from {
			if b, err = w.Batch(position, size); err != nil {
				return notFound, corruptBatch(s, err)
			}
			if found, err := firstInBatch(b, ts, from); err != nil || found.offset >= 0 {
				return found, err
			}
		}
		position += bytes
	}
	return notFound, nil
}

// hasTimestamp verifies the time index entry e. It scans the segment from pos, and reports whether
// a batch ends at e's offset and has e's timestamp as its maximum.
func (s *segment) hasTimestamp(w *record.Scanner, pos, size int64, e logfile.TimeEntry) bool {
	for pos < size {
		b, bytes, err := w.Header(pos, size)
		if err != nil || b.LastOffset() > s.base+int64(e.Offset) {
			return false
		}
		if b.LastOffset() == s.base+int64(e.Offset) {
			return b.MaxTimestamp() == e.TimestampMs
		}
		pos += bytes
	}
	return false
}

func corruptBatch(s *segment, err error) error {
	if record.IsBadBatch(err) {
		return logio.Corruptf(s.path(logfile.LogSuffix), "%v", err)
	}
	return err
}

func firstInBatch(b record.Batch, ts, from int64) (timestampOffset, error) {
	if b.HasLogAppendTime() {
		return timestampOffset{max(b.BaseOffset(), from), b.MaxTimestamp(), b.LeaderEpoch()}, nil
	}
	for r, err := range b.Records() {
		if err != nil {
			return notFound, err
		}
		if r.Timestamp >= ts && r.Offset >= from {
			return timestampOffset{r.Offset, r.Timestamp, b.LeaderEpoch()}, nil
		}
	}
	return notFound, nil
}
