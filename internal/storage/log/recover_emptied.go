package log

import (
	"slices"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// An operator may also free space by emptying the file of a segment. A compaction leaves empty segments too, but then the time index is
// empty as well. A file that is cut anywhere else ends inside a batch, which is damage.

// withoutEmptied takes the emptied segments out of a log that is being opened, and returns their base offsets.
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

// wasOnDisk reports whether no power failure explains that the records from an offset up to a segment are missing.
func (l *Log) wasOnDisk(from int64, next *segment) bool {
	lost, err := l.lostBefore(next, from)
	return err == nil && !lost
}

// removeEmptied removes the files of emptied segments, when the loss is noted elsewhere or lies below the log start.
func (l *Log) removeEmptied(bases []int64) error {
	for _, base := range bases {
		for _, suffix := range [...]string{logfile.LogSuffix, logfile.IndexSuffix, logfile.TimeIndexSuffix, logfile.TxnIndexSuffix} {
			if err := logio.RemoveFile(l.fs, logfile.SegmentPath(l.dir, base, suffix)); err != nil {
				return err
			}
			if err := l.fs.SyncDir(l.dir); err != nil { // an empty file that came back without its index would count as compacted
				return err
			}
		}
	}
	return nil
}
