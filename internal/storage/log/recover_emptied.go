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

// wasOnDisk examines the records that are missing between the given offset and the start of the
// given segment. It reports whether they had reached the disk, in which case a power failure cannot
// explain their loss.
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
			// Sync each removal, so that the .log file is durably gone before its time index. Only
			// the time index shows that an operator has emptied the file. If a power failure
			// brought back the file alone, it would pass for a segment that compaction has emptied.
			if err := l.fs.SyncDir(l.dir); err != nil {
				return err
			}
		}
	}
	return nil
}
