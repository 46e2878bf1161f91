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

// wasOnDisk reports whether the records that are missing between the given offset and the given
// segment had once reached the disk. If so, a power failure cannot explain the gap.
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
			// Sync after each removal, so that a power failure cannot leave the empty .log file
			// without its time index. Only that index shows that the file was truncated. Without
			// it, the next start would assume that compaction had removed the records.
			if err := l.fs.SyncDir(l.dir); err != nil {
				return err
			}
		}
	}
	return nil
}
