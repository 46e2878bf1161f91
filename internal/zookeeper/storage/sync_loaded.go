package storage

import (
	"errors"

	"gregor/internal/base/vfs"
)

// The data that Load reads at startup may be in the page cache but not on disk. The previous
// process may have been killed before its sync, or the sync may have failed. The server must sync
// this data before it shows the data to clients, or logs new transactions after it.

// logEnd describes where the valid transactions of a log file end.
type logEnd struct {
	path     string
	at, size int64 // end of the last transaction, and size of the file
	last     int64 // size of the last transaction
}

// syncDirs makes the directory entries of the snapshots and logs durable.
func (s *Store) syncDirs() error {
	if err := s.o.FS.SyncDir(s.snapDir); err != nil || s.snapDir == s.logDir {
		return err
	}
	return s.o.FS.SyncDir(s.logDir)
}

// syncSnapshot syncs a snapshot that was loaded, because Apache ZooKeeper does not sync its
// snapshots.
func syncSnapshot(fsys vfs.FS, path string) error {
	f, err := fsys.Reopen(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// syncLogs truncates each loaded log after its last valid transaction, and makes the rest durable.
// The removed bytes were never acknowledged.
func (s *Store) syncLogs() error {
	for _, e := range s.found {
		f, err := s.o.FS.Reopen(e.path)
		if err != nil {
			return err
		}
		if e.at < e.size {
			err = f.Truncate(e.at)
		}
		if err == nil {
			// Rewrite the last batch instead of only syncing it. After a failed fsync, Linux may
			// mark the pages as clean, and another fsync would succeed without writing them.
			// Earlier batches are safe, because the writer syncs each batch before it writes the
			// next.
			err = vfs.Rewrite(f, max(0, e.at-batchBytes-entryHeaderBytes-e.last-1), e.at)
		}
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	s.found = nil
	return nil
}
