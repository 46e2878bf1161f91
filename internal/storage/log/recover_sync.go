package log

import (
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// writebackTime is longer than systems keep written data in memory. Linux: 30 seconds.
const writebackTime = 5 * time.Minute

// needsSync reports whether recovered data must be synced before the log is used.
//
// After a power failure, or if that cannot be excluded, this is everything after the recovery point: the next recovery must
// reach the same result. If only the process ended, its records are as safe as before, see FlushRecovered. But it may have
// ended during a truncation, which lowers the recovery point first and syncs the file last. Without a sync, old records could
// reappear after new ones. This version marks its truncations (truncate_interrupted.go), but older ones do not.
func (l *Log) needsSync() bool {
	s := l.active()
	if l.next > l.o.RecoveryPoint || s.tooLong {
		return !l.o.keptAllWrites()
	}
	return l.now().UnixMilli()-s.createdMs < writebackTime.Milliseconds()
}

// syncEmptied syncs a segment without records, unless it never had any: then its indexes are empty too. See needsSync.
func (r *recovery) syncEmptied(f vfs.File) error {
	for _, suffix := range [...]string{logfile.TimeIndexSuffix, logfile.IndexSuffix} {
		if info, err := r.l.fs.Stat(r.s.path(suffix)); err == nil && info.Size() > 0 {
			return logio.SyncOpen(f)
		}
	}
	return nil
}

// SyncRecovered syncs a log after its recovery.
func (l Maintenance) SyncRecovered() error {
	if !l.recovered {
		return nil
	}
	l.recovered = false
	s, sound := l.active(), l.o.keptAllWrites()
	if sound || l.next == s.base { // a flush skips a log without records, but its file may have been truncated
		if err := s.sync(false); err != nil {
			return l.syncFailed(err)
		}
	}
	if sound {
		return nil
	}
	return l.flushTo(l.next, false)
}
