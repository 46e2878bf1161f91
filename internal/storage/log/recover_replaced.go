package log

import (
	"fmt"
	"slices"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// Compaction merges several segments into one file, which gets the name of the first segment.
// Suppose that an operator copies a log to the same destination twice, before and after a
// compaction. The destination then has both the merged segment and the old segments that it
// replaced. The old segments must not be served. One of them may have been copied while incomplete,
// and would hide later records of the merged segment.
//
// The symptom is a segment whose offsets reach beyond the base offset of the next segment. A
// flipped bit in an offset has the same symptom, so further proof is needed to move segments out of
// the log. Without such proof the segments stay, and a read reports the overlap as damage.

// setAsideReplaced finds the segments that compaction has already merged into another segment, and
// moves them to a -stray directory. It returns the remaining segments.
func (l *Log) setAsideReplaced(list []*segment) ([]*segment, error) {
	var kept, replaced []*segment
	for i := 0; i < len(list); i++ {
		kept = append(kept, list[i])
		// The last segment is the active one, which compaction never replaces.
		if i+2 < len(list) && l.mayReplace(list[i], list[i+1]) {
			n := l.countReplaced(list[i], list[i+1:])
			replaced = append(replaced, list[i+1:i+1+n]...)
			i += n
		}
	}
	if len(replaced) == 0 {
		return list, nil
	}
	reason := fmt.Sprintf("a compaction has replaced these %d segments; the log was probably copied over an older copy", len(replaced))
	aside := l.newAsideDir()
	if err := aside.create(logfile.AsideNote{Reason: reason}, replaced); err != nil {
		aside.discard()
		return nil, err
	}
	l.slog.Info("segments of an older copy set aside; the log has their records",
		"dir", aside.path, "reason", reason, "remove_with", logfile.RemoveSetAsideCommand)
	// AtStop.Bases lists the segments that existed at the last clean shutdown. If an older release
	// wrote the list, it may include the obsolete segments that are now being moved out of the log.
	// Remove them from the list, so that they are not reported as missing.
	l.o.AtStop.Bases = slices.DeleteFunc(slices.Clone(l.o.AtStop.Bases), func(base int64) bool {
		return slices.ContainsFunc(replaced, func(s *segment) bool { return s.base == base })
	})
	if err := aside.take(replaced); err != nil {
		return nil, err
	}
	return kept, l.fs.SyncDir(l.dir)
}

// mayReplace reports whether a compaction might have merged the next segment into s. It is only a
// cheap first check, because reading every segment would make Open too slow.
//
// If the list of segments from the last clean shutdown is not available, it compares file times. A
// segment is normally older than the next one, but a compacted file is at least as new as the files
// that it replaces.
func (l *Log) mayReplace(s, next *segment) bool {
	if suspects := l.damage.suspects.Load(); suspects != nil && slices.Contains(*suspects, s.base) {
		return true
	}
	if len(l.o.AtStop.Bases) > 0 {
		return !l.o.AtStop.Contains(next.base)
	}
	return s.createdMs >= next.createdMs
}

// countReplaced returns how many of the segments that follow s have provably been merged into s by
// a compaction.
func (l *Log) countReplaced(s *segment, later []*segment) int {
	last, err := s.lastHeader(s.written)
	if err != nil {
		return 0
	}
	n := floor(later, last.LastOffset()) + 1
	if n == 0 || n == len(later) {
		return 0
	}
	beyond, compacted, intact := s.surveyOverlap(later[0].base, later[n].base)
	// The overlap with the next segment could come from a corrupt offset instead of a compaction. A
	// corrupt offset affects only one batch, so two overlapping batches rule that out. If just one
	// batch overlaps, the time index must confirm its offset.
	if !intact || beyond < 2 && !s.timeIndexEndsAt(last.LastOffset()) {
		return 0
	}
	// A compaction seems to have merged the next n segments into s. But if s ends before the last
	// of them does, s lacks some of their records. In that case require further proof of a
	// compaction: gaps in the offsets of s.
	if tail, err := later[n-1].lastHeader(later[n-1].written); !compacted && err == nil && tail.LastOffset() > last.LastOffset() {
		return 0
	}
	return n
}

// surveyOverlap reads and verifies the whole segment, whose offsets must be below top. It returns:
//   - beyond: the number of batches that start at or above the given offset
//   - compacted: whether there are gaps in the offsets
//   - intact: whether all batches are valid
func (s *segment) surveyOverlap(offset, top int64) (beyond int, compacted, intact bool) {
	f, err := s.fs.Open(s.path(logfile.LogSuffix))
	if err != nil {
		return 0, false, false
	}
	defer func() { _ = f.Close() }()
	n := &inspection{w: record.NewScanner(f, logfile.ScanChunk), base: s.base, size: s.written, top: top, next: s.base}
	defer n.w.Close()
	_, _, bad, err := n.run(0, n.size, func(int) error {
		b, _, err := n.w.Header(n.before, n.size)
		if err != nil {
			return err
		}
		if b.BaseOffset() >= offset {
			beyond++
		}
		compacted = compacted || n.gap || int64(b.NumRecords()) < b.NextOffset()-b.BaseOffset()
		return nil
	})
	return beyond, compacted, bad == nil && err == nil
}

func (s *segment) timeIndexEndsAt(offset int64) bool {
	var entry [logfile.TimeEntrySize]byte
	return s.readLastEntry(logfile.TimeIndexSuffix, entry[:]) && s.base+int64(logfile.DecodeTimeEntry(entry[:]).Offset) == offset
}
