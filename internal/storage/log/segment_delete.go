package log

import (
	"path/filepath"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// A deleted segment's file must not become the next segment, though its blocks are on the disk already. The old batches would lie
// behind the end of the new ones, with right checksums. After a crash Kafka's recovery, and ours, would take them for records. And readers may still have the file open.

// dropSegments deletes the files of segments: it renames them now, in the given order, and removes them after
// file.delete.delay.ms.
func (l *Log) dropSegments(list []*segment) error {
	if len(list) == 0 {
		return nil
	}
	removes := make([]func(), 0, len(list))
	for _, s := range list {
		remove, err := s.markDeleted()
		if err != nil {
			return err
		}
		removes = append(removes, remove)
	}
	l.flush.dirty.Store(true)
	l.afterDeleteDelay(func() {
		for _, remove := range removes {
			remove()
		}
	})
	return nil
}

// dropOldest is dropSegments for the first segments of a log. A power failure may undo any of the renames before a sync. If it brought
// back a segment without the next one, consumers would skip the records of that. So each rename is synced before the next.
func (l *Log) dropOldest(list []*segment) error {
	for i := range list {
		if err := l.dropSegments(list[i : i+1]); err != nil {
			return err
		}
		err := logio.RetryBriefly(func() error { return l.fs.SyncDir(l.dir) })
		if logio.Retriable(err) {
			return l.dropSegments(list[i+1:]) // if they stayed, the next deletion would leave a hole even without a power failure
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// markDeleted renames the files to .deleted, and returns a function that removes them later. If the disk has no space for
// another name, it removes them at once.
func (s *segment) markDeleted() (remove func(), err error) {
	s.retire()
	var paths []string
	for _, suffix := range [...]string{logfile.LogSuffix, logfile.IndexSuffix, logfile.TimeIndexSuffix, logfile.TxnIndexSuffix} {
		path := s.path(suffix)
		err := s.fs.Rename(path, path+logfile.DeletedSuffix)
		if logio.Retriable(err) {
			err = s.fs.Remove(path)
		}
		if logio.IsNotExist(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		paths = append(paths, path+logfile.DeletedSuffix)
	}
	return func() { s.removeInPieces(paths) }, nil
}

// markDeletedNow removes the files of a segment without readers.
func (s *segment) markDeletedNow() {
	s.retire()
	for _, suffix := range [...]string{logfile.LogSuffix, logfile.IndexSuffix, logfile.TimeIndexSuffix, logfile.TxnIndexSuffix} {
		logio.RemoveFile(s.fs, s.path(suffix))
	}
}

// removeLeftovers removes .deleted files of an earlier process. The renames must be synced first: otherwise a power failure
// could restore the old names among newer segments.
func (l *Log) removeLeftovers(names []string) error {
	if len(names) > 0 && !l.o.CleanShutdown {
		if err := l.fs.SyncDir(l.dir); err != nil {
			return err
		}
	}
	for _, name := range names {
		if err := logio.RemoveFile(l.fs, filepath.Join(l.dir, name)); err != nil {
			return err
		}
	}
	return nil
}
