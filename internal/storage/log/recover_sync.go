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

// needsSync reports whether a recovered log must be synced before it is used.
//
// If the power may have failed, everything above the recovery point must be synced, so that the
// next recovery reaches the same result. After a mere kill, the records are as safe as they were
// before; see FlushRecovered.
//
// But the kill may have interrupted a truncation, which lowers the recovery point first and syncs
// the file last. Without a sync, a power failure could bring back the removed records after new
// ones. This release marks running truncations (see truncatingFile), but older releases do not. So
// a recently modified log that ends at its recovery point is synced too.
func (l *Log) needsSync() bool {
	s := l.active()
	if l.next > l.o.RecoveryPoint || s.tooLong {
		return !l.o.keptAllWrites()
	}
	return l.now().UnixMilli()-s.createdMs < writebackTime.Milliseconds()
}

// syncEmptied syncs an empty segment that an interrupted truncation may have emptied; see
// needsSync. It skips a segment with empty index files, which never had records.
func (r *recovery) syncEmptied(f vfs.File) error {
	for _, suffix := range [...]string{logfile.TimeIndexSuffix, logfile.IndexSuffix} {
		if info, err := r.l.fs.Stat(r.s.path(suffix)); err == nil && info.Size() > 0 {
			return logio.SyncOpen(f)
		}
	}
	return nil
}

// SyncRecovered makes the result of the recovery durable, as far as needsSync requires. It must be
// called before the log is used.
func (l Maintenance) SyncRecovered() error {
	if !l.recovered.Swap(false) {
		return nil
	}
	s, sound := l.active(), l.o.keptAllWrites()
	// Sync an empty active segment explicitly. A flush may skip it, but its file may have been
	// truncated.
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
