package storage

import "path/filepath"

// Purge removes old files, like ZooKeeper's PurgeTxnLog. It retains the newest max(keep, 3) intact
// snapshots, and the logs needed to recover from the oldest of these. It returns the names of the
// removed files.
func (s *Store) Purge(keep int) (removed []string, err error) {
	snapshots, err := list(s.o.FS, s.snapDir, snapshotPrefix)
	if err != nil {
		return nil, err
	}
	least, found := int64(0), 0
	for i := len(snapshots) - 1; i >= 0 && found < max(keep, 3); i-- {
		if looksWhole(s.o.FS, snapshots[i].path) {
			least = snapshots[i].zxid
			found++
		}
	}
	if found == 0 {
		return nil, nil
	}
	// Remove snapshots before logs. If the purge is interrupted, a leftover log is harmless, but a
	// snapshot without its logs cannot be brought up to date.
	for _, f := range snapshots {
		if f.zxid < least {
			if removed, err = s.remove(removed, f.path); err != nil {
				return removed, err
			}
		}
	}
	logs, err := list(s.o.FS, s.logDir, logPrefix)
	if err != nil {
		return nil, err
	}
	// A transaction log can be removed if the next log starts at or before the oldest snapshot that
	// is kept.
	for i := 0; i+1 < len(logs) && logs[i+1].zxid <= least; i++ {
		if removed, err = s.remove(removed, logs[i].path); err != nil {
			return removed, err
		}
	}
	return removed, nil
}

func (s *Store) remove(removed []string, path string) ([]string, error) {
	if err := s.o.FS.Remove(path); err != nil {
		return removed, err
	}
	return append(removed, filepath.Base(path)), nil
}
