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
	plan, own := s.planSearch(ts, from, end), s.trust.from.Load()
	f, err := s.acquireLocked()
	s.mu.Unlock()
	if err != nil {
		return notFound, err
	}
	defer f.release()
	w := record.NewScanner(f, logfile.LookupChunk)
	defer w.Close()
	position, ok := plan.start(s, w, size)
	if !ok {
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

// searchPlan holds the index entries that say where a search for a timestamp can start.
type searchPlan struct {
	// older is the last time entry below the timestamp, and newer is the first one at or above it.
	// The timestamp of an entry is -1 if there is none, or if readers cannot see its batch yet.
	older, newer logfile.TimeEntry
	// beforeOlder is the position of a batch at or before that of older. No record up to older is
	// newer than that entry.
	beforeOlder int64
	// first is the last entry of the offset index below the first offset to search.
	first logfile.OffsetEntry
	// shortcut is the last entry of the offset index before the batch of newer. All records up to
	// there are below the timestamp too; see [logfile.TimeIndex].
	shortcut logfile.OffsetEntry
}

// planSearch looks up a timestamp in the indexes, for the offsets [from, end). s.mu is held.
func (s *segment) planSearch(ts, from, end int64) searchPlan {
	newer, ok := s.tidx.Ceiling(ts)
	if !ok {
		newer = s.MaxTs // The time index of the active segment may not have this entry yet.
	}
	p := searchPlan{older: s.tidx.Entry(ts - 1), newer: newer}
	p.beforeOlder = s.idx.Lookup(int64(p.older.Offset) - 1)
	p.first, _ = s.idx.Entry(from - s.base - 1)
	p.shortcut, _ = s.idx.Entry(min(int64(newer.Offset), end-s.base) - 1)
	// With flush.messages, the indexes also cover batches that still wait for their flush.
	for _, e := range [...]*logfile.TimeEntry{&p.older, &p.newer} {
		if s.base+int64(e.Offset) >= end {
			e.TimestampMs = -1
		}
	}
	return p
}

// start returns the position at which the search begins. The indexes have no checksums, so it first
// compares the entries with their batches. It returns false if older is wrong. If another entry is
// doubtful, the search goes the long way.
func (p *searchPlan) start(s *segment, w *record.Scanner, size int64) (position int64, ok bool) {
	if p.older.TimestampMs >= 0 && !s.hasTimestamp(w, p.beforeOlder, size, p.older) {
		return 0, false
	}
	position = p.beforeOlder
	if int64(p.first.Position) > position && s.headerOf(w, p.first, size) != nil {
		position = int64(p.first.Position)
	}
	shortcut := int64(p.shortcut.Position)
	if shortcut <= position {
		return position, true
	}
	b := s.headerOf(w, p.shortcut, size)
	if b != nil && b.MaxTimestamp() <= p.older.TimestampMs && (p.newer.TimestampMs < 0 || s.hasTimestamp(w, shortcut, size, p.newer)) {
		return shortcut, true
	}
	return position, true
}

// headerOf returns the header of the batch that an entry of the offset index points to. It returns
// nil if there is no such batch, or if the batch has later offsets than the entry.
func (s *segment) headerOf(w *record.Scanner, e logfile.OffsetEntry, size int64) record.Batch {
	b, _, err := w.Header(int64(e.Position), size)
	if err != nil || b.LastOffset() > s.base+int64(e.Offset) {
		return nil
	}
	return b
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
