package logdirs

import (
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logio"
)

// After a start, the recovered records may be in the page cache only. This file syncs them before others rely on them, and
// notes when that is done.
//
// The lock file of a directory contains the boot id with which all its logs were recovered and synced. If that is the current
// boot id, the machine has not lost power since, and damage cannot come from a crash. If a start is killed before it is done,
// the old id stays, and the next start repeats the whole recovery.

// bootSyncFailed is the prefix of the boot id after a disk failure: see Options.PagesLost.
const bootSyncFailed = "sync-failed "

// readBoot reads the boot id of the last process. The directory is locked.
func (dir *logDir) readBoot(owner vfs.Owner, now string) {
	boot, failed := strings.CutPrefix(owner.BootID+" ", bootSyncFailed)
	dir.pagesLost = failed
	dir.sameBoot = now != "" && strings.TrimSpace(boot) == now
	dir.bootRecorded.Store(dir.sameBoot)
	dir.noBoot = owner.BootID == ""
}

// adoptNewDir notes the current boot id in a directory that no broker has used. If it has logs, somebody has copied them there.
// They have no recovery points, so a recovery as after a power failure would remove everything behind the first damage.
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

// notePagesLost makes the next start write the records again that may not be on disk. The file need not be synced: after a
// reboot the page cache is empty anyway.
func (d *Dirs) notePagesLost(dir *logDir) {
	boot := bootSyncFailed
	if dir.bootRecorded.Load() {
		boot += d.fs.BootID()
	}
	if dir.lock != nil {
		_ = dir.lock.NoteBoot(boot) // on a disk that has failed
	}
}

// syncRecoveredLogs syncs the recovered logs of a directory.
func (d *Dirs) syncRecoveredLogs(dir *logDir) error {
	list := slices.DeleteFunc(d.list(dir), func(p placed) bool { return !p.l.Maintenance().Status().NeedsSync })
	if len(list) >= manyLogs && dir.sameBoot && !dir.pagesLost {
		dir.late.Begin() // only the process has ended, so nothing is written, and the order of the syncs does not matter
	}
	threads := syncThreads
	if d.o.Stepped {
		threads = 1
	}
	logio.Parallel(len(list), threads, func(i int) {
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

// syncThreads is how many logs are synced at the same time. They wait for the disk, which handles many syncs at once.
const syncThreads = 16

// writeBoot stores the current boot id after the recovery of a directory, unless a log could not be opened or synced.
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
		return nil // the next start recovers once more
	} else if err != nil {
		return err
	}
	dir.bootRecorded.Store(true)
	if dir.offline() != nil { // meanwhile
		d.notePagesLost(dir)
	}
	return nil
}

// noteRecovered is called when the log at a path has been opened and synced, or is gone from the disk. After the last closed log, a kill
// must no longer look like a power failure, whose recovery truncates intact records behind damage.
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
