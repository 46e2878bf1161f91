package logdirs

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// Close stops the background work, closes all logs, writes the checkpoints and the clean shutdown
// markers, and unlocks the directories. A directory in which anything failed gets no marker, so the
// next start recovers it.
//
// Close returns an error for a directory whose disk hangs. That directory stays locked, and is
// closed later if the disk responds while this process still runs.
func (d *Dirs) Close() error {
	defer d.stopWatchdogs()
	d.background.interrupt()
	// Wait for compaction and the background check of segments to stop, unless a disk hangs. They
	// work on all directories, so any hung disk can block them. Giving up is safe, because they
	// find the logs closed when they resume.
	vfs.AwaitAll(d.watchdogs(), d.background.wg.Wait)
	errs := make([]error, len(d.dirs))
	logio.Parallel(len(d.dirs), d.dirThreads(), func(i int) { errs[i] = d.closeUnlessHung(d.dirs[i]) })
	return errors.Join(errs...)
}

func (d *Dirs) closeUnlessHung(dir *logDir) error {
	var err error
	ended := dir.watchdog.Await(func() {
		dir.work.wg.Wait()
		err = d.closeDir(dir)
	})
	if !ended {
		return fmt.Errorf("the log directory %s was not closed, because its disk does not answer; the next start recovers its logs",
			dir.path)
	}
	return err
}

// KeepMetadataDirLocked makes Close leave the directory of the metadata log locked until the given
// channel is closed.
func (d *Dirs) KeepMetadataDirLocked(until <-chan struct{}) { d.metadataClosed = until }

func (d *Dirs) unlockClosed(dir *logDir) {
	switch {
	case dir.lock == nil:
	case d.metadataClosed != nil && d.hasMetadataLog(dir):
		go func() {
			<-d.metadataClosed
			_ = dir.lock.Close()
		}()
	default:
		_ = dir.lock.Close()
	}
}

// closeDir closes the logs of one directory. It syncs, in this order: the logs, the checkpoints,
// the clean shutdown marker, and the lists of segments. The order matters, because the next start
// takes each of these as proof that the ones before it are complete. A crash before the marker is
// written only causes a normal recovery.
func (d *Dirs) closeDir(dir *logDir) error {
	// Unlock last, so that no other process can load the directory while this process still writes.
	defer d.unlockClosed(dir)
	list := d.list(dir)
	// The logs of a topic are neighbours on disk, so closing them in order lets the kernel merge
	// writes.
	sortPlaced(list)
	if dir.offline() == nil {
		dir.late.Begin()
	}
	stopWriting := func() {}
	if !d.o.Stepped {
		stopWriting = dir.late.WriteMeanwhile()
	}
	errs := make([]error, len(list))
	logio.Parallel(len(list), d.closeThreads(), func(i int) {
		errs[i] = list[i].l.Close()
		if errs[i] != nil {
			list[i].l.Maintenance().Abandon()
		}
	})
	stopWriting()
	// The logs were closed without fsync, and this call syncs the whole disk instead. A checkpoint
	// declares records durable, so none may be written before this call has succeeded.
	lateErr := dir.late.Close()
	if lateErr != nil {
		d.notePagesLost(dir)
	}
	if err := dir.offline(); err != nil {
		return nil // The failure was reported when the directory went offline.
	}
	// Write the checkpoints only if all logs were closed and synced without an error. The offsets
	// of a log can still be read after it is closed.
	err := errors.Join(append(slices.DeleteFunc(errs, func(err error) bool { return err == nil }), lateErr)...)
	if err == nil {
		err = d.checkpoint(dir)
	}
	if err != nil {
		return err
	}
	if d.hasBroken(dir) {
		// Write no clean shutdown marker, because it would cover the whole directory. A log that
		// was never opened may still end in a torn write from an earlier crash, and the next start
		// would skip its recovery.
		d.slog.Warn("a log could not be opened: the next start recovers all logs of the directory", "dir", dir.path)
		return nil
	}
	if err := d.noteUnconfirmed(dir, list); err != nil {
		return err
	}
	d.forgetNewIDs(dir)
	marker := logfile.CleanShutdown{Version: 0, BrokerEpoch: d.brokerEpoch.Load()}
	if err := vfs.WriteFile(d.fs, filepath.Join(dir.path, logfile.CleanShutdownFile), marker.Encode(), vfs.Synced); err != nil {
		return err
	}
	if err := d.fs.SyncDir(dir.path); err != nil {
		return err
	}
	d.writeSegmentLists(dir, list, marker.BrokerEpoch)
	return nil
}

// dirThreads returns how many directories are opened or closed concurrently. That is normally all
// of them, because each has its own disk.
func (d *Dirs) dirThreads() int {
	if d.o.Stepped {
		return 1
	}
	return len(d.dirs)
}

func (d *Dirs) closeThreads() int {
	if d.o.Stepped {
		return 1
	}
	return max(d.o.RecoveryThreads, 4)
}

// hasBroken reports whether a directory has logs that are not open, and so may need a recovery.
func (d *Dirs) hasBroken(dir *logDir) bool { return len(d.closedLogs(dir)) > 0 }

// closedLogs returns the logs of a directory that are not open: they are broken, have disappeared,
// or exist in several log directories.
func (d *Dirs) closedLogs(dir *logDir) map[ident.TopicPartition]brokenLog {
	d.mu.Lock()
	defer d.mu.Unlock()
	closed := map[ident.TopicPartition]brokenLog{}
	add := func(key ident.TopicPartition, b brokenLog) {
		if b.dir == dir {
			closed[key] = b
		}
	}
	for key, b := range d.notOpen.missing {
		add(key, b)
	}
	for key, b := range d.broken {
		add(key, b)
	}
	for key, copies := range d.notOpen.copies {
		for _, b := range copies {
			add(key, b)
		}
	}
	return closed
}

// noteUnconfirmed creates a marker file if any log's saved high watermark may be too low, and
// otherwise removes the file. The file tells the next start that records above the saved high
// watermarks may be committed. No sync is needed here, because the directory is synced later for
// the clean shutdown marker.
func (d *Dirs) noteUnconfirmed(dir *logDir, list []placed) error {
	path := filepath.Join(dir.path, logfile.UnconfirmedFile)
	if slices.ContainsFunc(list, func(p placed) bool { return p.l.Unconfirmed() }) {
		return vfs.WriteFile(d.fs, path, nil, vfs.Unsynced)
	}
	if dir.unconfirmed {
		return logio.RemoveFile(d.fs, path)
	}
	return nil
}
