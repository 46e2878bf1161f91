package storage

import (
	"errors"

	"gregor/internal/base/vfs"
)

// Data that Load reads may only be in the page cache: the previous process may have been killed before it synced the
// data, or its sync may have failed. From now on clients see this data, and the next log continues after it, so it
// must be on disk first.

// end is the position where the transactions of a log end.
type end struct {
	path     string
	at, size int64 // end of the last transaction, and size of the file
	last     int64 // size of the last transaction
}

// settleDirs makes the file names durable that Load uses.
func (s *Store) settleDirs() error {
	if err := s.o.FS.SyncDir(s.snapDir); err != nil || s.snapDir == s.logDir {
		return err
	}
	return s.o.FS.SyncDir(s.logDir)
}

// settleSnapshot syncs a snapshot after reading it, because Apache ZooKeeper does not sync its snapshots.
func settleSnapshot(fsys vfs.FS, path string) error {
	f, err := fsys.Reopen(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// settleLogs truncates the logs after their last transaction, so that a later start does not find an incomplete one.
// The removed data was never acknowledged. The last batch of each log may not have been synced, so it is written
// again.
func (s *Store) settleLogs() error {
	for _, e := range s.found {
		f, err := s.o.FS.Reopen(e.path)
		if err != nil {
			return err
		}
		if e.at < e.size {
			err = f.Truncate(e.at)
		}
		if err == nil {
			err = vfs.Rewrite(f, max(0, e.at-batchBytes-entryHeaderBytes-e.last-1), e.at)
		}
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	s.found = nil
	return nil
}
