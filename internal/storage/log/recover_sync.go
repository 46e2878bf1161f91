package log

import (
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// writebackTime is an upper bound on how long an operating system delays writing dirty pages.
// Linux's default is 30 seconds.
const writebackTime = 5 * time.Minute

// needsSync reports whether a recovered log must be synced before it is used. There are two cases.
//
// If the log has records above its recovery point, it needs a sync only if the machine may have
// lost power. The sync ensures that the next recovery reaches the same result. If only the process
// was killed, the records are as safe as they were before; see FlushRecovered.
//
// If the log ends at its recovery point, it needs a sync if it was modified recently. The process
// may have been killed after it truncated the file, but before it synced it. A power failure could
// then bring back the removed records behind newly appended ones. (A marker file, truncatingFile,
// normally reveals an interrupted truncation, but older releases do not write it.)
func (l *Log) needsSync() bool {
	s := l.active()
	if l.next > l.o.RecoveryPoint || s.tooLong {
		return !l.o.keptAllWrites()
	}
	return l.now().UnixMilli()-s.createdMs < writebackTime.Milliseconds()
}

// syncEmptied syncs an empty segment file. The previous broker process may have truncated the file,
// and been killed before it could sync it; see needsSync. If the index files are empty too, the
// segment never had records, and is not synced.
func (r *recovery) syncEmptied(f vfs.File) error {
	for _, suffix := range [...]string{logfile.TimeIndexSuffix, logfile.IndexSuffix} {
		if info, err := r.l.fs.Stat(r.s.path(suffix)); err == nil && info.Size() > 0 {
			return logio.SyncOpen(f)
		}
	}
	return nil
}

// SyncRecovered syncs the log's files to disk, if log recovery found a sync necessary (see
// needsSync). It must be called before the log is used.
func (l Maintenance) SyncRecovered() error {
	if !l.recovered.Swap(false) {
		return nil
	}
	s, sound := l.active(), l.o.keptAllWrites()
	// If the active segment is empty, the flush below may skip it. Sync it here, because it may be
	// empty as the result of a truncation that is not durable yet.
	if sound || l.next == s.base {
		if err := s.sync(false); err != nil {
			return l.syncFailed(err)
		}
	}
	if sound {
		return nil
	}
	return l.flushTo(l.next, false)
}
