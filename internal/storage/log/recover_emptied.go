package log

import (
	"slices"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// An operator may free space by truncating a segment file to zero bytes. The segment's time index
// then still has entries. If compaction has emptied a segment, the time index is empty, so the two
// cases can be told apart. A file that is cut to a nonzero size normally ends inside a batch, and
// is reported as damage.

// withoutEmptied filters out the segments whose files an operator has truncated to zero bytes. It
// returns the remaining segments, and the base offsets of the truncated ones.
func (l *Log) withoutEmptied(list []*segment) (kept []*segment, emptied []int64) {
	for i, s := range list {
		if l.o.MustExist && s.written == 0 && i+1 < len(list) && s.hasTimeEntry() && l.wasOnDisk(s.base, list[i+1]) {
			emptied = append(emptied, s.base)
		}
	}
	return slices.DeleteFunc(list, func(s *segment) bool { return slices.Contains(emptied, s.base) }), emptied
}

func (s *segment) hasTimeEntry() bool {
	var entry [logfile.TimeEntrySize]byte
	return s.readLastEntry(logfile.TimeIndexSuffix, entry[:]) && logfile.DecodeTimeEntry(entry[:]).TimestampMs > 0
}

// wasOnDisk is called for a gap in the log, which reaches from the given offset to the given
// segment. It reports whether the missing records had once reached the disk. If they had, a power
// failure cannot be the cause of the gap.
func (l *Log) wasOnDisk(from int64, next *segment) bool {
	lost, err := l.lostBefore(next, from)
	return err == nil && !lost
}

// removeEmptied removes the files of segments that an operator has truncated to zero bytes. The
// caller must have recorded the lost offset ranges on disk, unless they lie below the log start
// offset.
func (l *Log) removeEmptied(bases []int64) error {
	for _, base := range bases {
		for _, suffix := range [...]string{logfile.LogSuffix, logfile.IndexSuffix, logfile.TimeIndexSuffix, logfile.TxnIndexSuffix} {
			if err := logio.RemoveFile(l.fs, logfile.SegmentPath(l.dir, base, suffix)); err != nil {
				return err
			}
			// Sync each removal, so that a power failure cannot bring back the empty .log file
			// without its time index. The index entries are the only sign that an operator has
			// emptied the file. Without them, the next start would assume that compaction had
			// removed the records.
			if err := l.fs.SyncDir(l.dir); err != nil {
				return err
			}
		}
	}
	return nil
}
