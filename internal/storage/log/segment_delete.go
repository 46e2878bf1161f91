package log

import (
	"path/filepath"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// The file of a deleted segment is never reused for a new segment, although that would save
// allocating blocks. The old batches would follow the new ones with valid checksums, and recovery,
// ours or Kafka's, could take them for records. Also, readers may still have the file open.

// dropSegments deletes the files of segments: it renames them now, in the given order, and removes
// them after file.delete.delay.ms.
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

// dropOldest is like dropSegments, but syncs the directory after each segment. Use it for the first
// segments of a log. Without the syncs, a power failure could bring back one deleted segment but
// not the next. The log would then have a gap, which consumers would silently skip.
func (l *Log) dropOldest(list []*segment) error {
	for i := range list {
		if err := l.dropSegments(list[i : i+1]); err != nil {
			return err
		}
		err := logio.RetryBriefly(func() error { return l.fs.SyncDir(l.dir) })
		if logio.Retriable(err) {
			// Syncing the directory keeps failing, so delete the remaining segments without
			// syncing. They are no longer part of the log, so this is the last chance. If their
			// files stayed, deleting newer segments later would leave a gap in the offsets on disk.
			return l.dropSegments(list[i+1:])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// markDeleted renames the files to .deleted, and returns a function that removes them later. If the
// disk has no space for another name, it removes them at once.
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

// markDeletedNow is like markDeleted, but removes the files immediately. The segment must have no
// readers.
func (s *segment) markDeletedNow() {
	s.retire()
	for _, suffix := range [...]string{logfile.LogSuffix, logfile.IndexSuffix, logfile.TimeIndexSuffix, logfile.TxnIndexSuffix} {
		_ = logio.RemoveFile(s.fs, s.path(suffix))
	}
}

// removeLeftovers removes the segment files that an earlier process has renamed to *.deleted. After
// an unclean stop it first syncs the directory. Otherwise a power failure could undo a rename, and
// bring a deleted segment back into the log.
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
