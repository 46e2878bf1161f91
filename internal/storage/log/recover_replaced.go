package log

import (
	"fmt"
	"slices"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// Compaction merges several segments into one with the name of the first. If a log is copied before and after that to the same place,
// the copy has the merged segment and also those that it has replaced. They must not be served: one of them may have been active at
// the first copy, and then only the merged segment has the records after it.
//
// The sign is a segment whose offsets reach beyond the base of the next one. No checksum covers offsets, so a flipped bit looks the
// same at first sight. Whatever is not proven here stays as it is, and is reported as damage when it is read.

// setAsideReplaced returns the segments of a log that is being opened, without those that a compaction has replaced.
func (l *Log) setAsideReplaced(list []*segment) ([]*segment, error) {
	var kept, replaced []*segment
	for i := 0; i < len(list); i++ {
		kept = append(kept, list[i])
		if i+2 < len(list) && l.mayReplace(list[i], list[i+1]) { // the last segment was never compacted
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
	l.slog.Info("segments of an older copy set aside; the log has their records", "dir", aside.path, "reason", reason, "remove_with", logfile.RemoveSetAsideCommand)
	// An older version may have run with them, and listed them at its stop. They are not missing.
	l.o.AtStop.Bases = slices.DeleteFunc(slices.Clone(l.o.AtStop.Bases), func(base int64) bool {
		return slices.ContainsFunc(replaced, func(s *segment) bool { return s.base == base })
	})
	if err := aside.take(replaced); err != nil {
		return nil, err
	}
	return kept, l.fs.SyncDir(l.dir)
}

// mayReplace reports whether a segment is worth a look, because a start cannot read all of them. A merged segment is at least as new
// as those that it replaces, whereas the files of a log usually become newer from one to the next.
func (l *Log) mayReplace(s, next *segment) bool {
	if suspects := l.damage.suspects.Load(); suspects != nil && slices.Contains(*suspects, s.base) {
		return true
	}
	if len(l.o.AtStop.Bases) > 0 {
		return !l.o.AtStop.Contains(next.base)
	}
	return s.createdMs >= next.createdMs
}

// countReplaced returns how many of the later segments a segment replaces.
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
	// One wrong offset cannot put two batches there in the right order. A single batch needs another witness.
	if !intact || beyond < 2 && !s.timeIndexEndsAt(last.LastOffset()) {
		return 0
	}
	// Only a compaction explains that the merged segment lacks the last records of those that it replaces.
	if tail, err := later[n-1].lastHeader(later[n-1].written); !compacted && err == nil && tail.LastOffset() > last.LastOffset() {
		return 0
	}
	return n
}

// surveyOverlap checks all batches, whose offsets must be below top. It counts those from an offset on, and reports whether records
// are missing between their offsets.
func (s *segment) surveyOverlap(offset, top int64) (beyond int, compacted, intact bool) {
	f, err := s.fs.Open(s.path(logfile.LogSuffix))
	if err != nil {
		return 0, false, false
	}
	defer f.Close()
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
