package logdirs

import (
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logio"
)

// The records that log recovery finds may exist only in the page cache. The code in this file syncs
// them before anything relies on them.
//
// Once all logs of a directory are recovered and synced, the machine's boot id is stored in the
// directory's lock file. If the next start has the same boot id, the machine has not lost power, so
// a crash can only have torn the last write. If the process is killed before it stores the id, the
// next start repeats the whole recovery.

// bootSyncFailed is a prefix of the boot id in the lock file, added after a disk failure. It tells
// the next start that data in the page cache may never have reached the disk; see
// log.Options.PagesLost.
const bootSyncFailed = "sync-failed "

// readBoot determines whether the machine has rebooted, by comparing the boot id in the lock file
// with the current one. It also notes whether the file records a disk failure. The directory must
// be locked.
func (dir *logDir) readBoot(owner vfs.Owner, now string) {
	boot, failed := strings.CutPrefix(owner.BootID+" ", bootSyncFailed)
	dir.pagesLost = failed
	dir.sameBoot = now != "" && strings.TrimSpace(boot) == now
	dir.bootRecorded.Store(dir.sameBoot)
	dir.noBoot = owner.BootID == ""
}

// adoptNewDir records the machine's current boot id in a log directory that no broker has used.
// Such a directory may contain logs that were copied there, and that have no recovery points.
// Without the boot id, log recovery would assume a power failure, and truncate each of these logs
// at its first damaged batch.
func (d *Dirs) adoptNewDir(dir *logDir) error {
	if !dir.isNew || !dir.noBoot {
		return nil
	}
	if err := dir.lock.NoteBoot(d.fs.BootID()); err != nil && !logio.Retriable(err) {
		return err
	}
	dir.sameBoot = true
	dir.bootRecorded.Store(true)
	return nil
}

// notePagesLost records a disk failure in the lock file. Data in the page cache may never reach the
// disk, so the next start rewrites all records above the recovery points. The lock file needs no
// sync: only a reboot can lose the write, and a reboot empties the page cache.
func (d *Dirs) notePagesLost(dir *logDir) {
	boot := bootSyncFailed
	if dir.bootRecorded.Load() {
		boot += d.fs.BootID()
	}
	if dir.lock != nil {
		_ = dir.lock.NoteBoot(boot) // Best effort, since the disk has failed.
	}
}

// syncRecoveredLogs syncs the recovered logs of a directory.
func (d *Dirs) syncRecoveredLogs(dir *logDir) error {
	list := slices.DeleteFunc(d.list(dir), func(p placed) bool { return !p.l.Maintenance().Status().NeedsSync })
	if len(list) >= manyLogs && dir.sameBoot && !dir.pagesLost {
		// Sync the whole disk once, instead of each log. That is safe here because only the process
		// died, and the page cache is intact. SyncRecovered then writes nothing, so the order of
		// the syncs does not matter.
		dir.late.Begin()
	}
	logio.Parallel(len(list), d.SideBySide(), func(i int) {
		if err := list[i].l.Maintenance().SyncRecovered(); err != nil {
			d.slog.Warn("cannot sync a recovered log; a power failure may lose its last records", "dir", list[i].l.Dir(), "error", err)
			d.noteFailure(dir.path, err)
			dir.notSynced.Store(true)
		}
	})
	if err := dir.late.End(); err != nil {
		return logio.SyncFailure(err)
	}
	return dir.offline()
}

// writeBoot stores the current boot id after the recovery of a directory, unless a log could not be
// opened or synced.
func (d *Dirs) writeBoot(dir *logDir) error {
	if dir.sameBoot && !dir.pagesLost || dir.notSynced.Load() {
		return nil
	}
	if closed := d.closedLogs(dir); len(closed) > 0 {
		d.mu.Lock()
		defer d.mu.Unlock()
		dir.unrecovered = map[string]bool{}
		for _, b := range closed {
			dir.unrecovered[b.path] = true
		}
		return nil
	}
	if err := dir.lock.NoteBoot(d.fs.BootID()); logio.Retriable(err) {
		return nil // Without the boot id, the next start merely repeats the recovery.
	} else if err != nil {
		return err
	}
	dir.bootRecorded.Store(true)
	// If the directory has failed concurrently, NoteBoot may have overwritten the record of that
	// failure in the lock file. Write it again.
	if dir.offline() != nil {
		d.notePagesLost(dir)
	}
	return nil
}

// noteRecovered records that the log at path has been opened and synced, or has been removed. Once
// all logs of the directory are done, it writes the machine's boot id to the directory's lock file.
//
// The next start uses the boot id to tell a killed process from a power failure. Without the id it
// must assume a power failure, and truncates each log at its first damaged batch, even if intact
// records follow.
func (d *Dirs) noteRecovered(dir *logDir, path string) {
	d.mu.Lock()
	isLast := dir.unrecovered[path] && len(dir.unrecovered) == 1
	delete(dir.unrecovered, path)
	d.mu.Unlock()
	if !isLast || dir.offline() != nil {
		return
	}
	if err := d.writeBoot(dir); err != nil {
		d.noteFailure(dir.path, err)
	}
}
