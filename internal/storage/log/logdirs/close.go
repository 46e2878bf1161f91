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

// Close stops the background work, closes all logs, writes checkpoints and markers, and unlocks the directories. A directory
// where something failed gets no marker, so the next start recovers it.
//
// A directory whose disk hangs is an error. It stays locked, and is closed if the disk answers while this process still runs.
func (d *Dirs) Close() error {
	defer d.stopWatchdogs()
	d.background.interrupt()
	// Work that all directories share may be stuck on one disk. It finds the other logs closed when it goes on.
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
		return fmt.Errorf("the log directory %s was not closed, because its disk does not answer; the next start recovers its logs", dir.path)
	}
	return err
}

// KeepMetadataDirLocked lets the directory of the metadata log stay locked after Close, until a channel is closed.
func (d *Dirs) KeepMetadataDirLocked(until <-chan struct{}) { d.metadataClosed = until }

func (d *Dirs) unlockClosed(dir *logDir) {
	switch {
	case dir.lock == nil:
	case d.metadataClosed != nil && d.hasMetadataLog(dir):
		go func() {
			<-d.metadataClosed
			dir.lock.Close()
		}()
	default:
		dir.lock.Close()
	}
}

func (d *Dirs) closeDir(dir *logDir) error {
	defer d.unlockClosed(dir)
	list := d.list(dir)
	sortPlaced(list) // the logs of a topic are neighbours on the disk, so their writes merge and share blocks of inodes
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
	lateErr := dir.late.Close()
	if lateErr != nil {
		d.notePagesLost(dir)
	}
	if err := dir.offline(); err != nil {
		return nil // known, and reported when it failed
	}
	// Closed logs still know their offsets, which the checkpoints need.
	err := errors.Join(append(slices.DeleteFunc(errs, func(err error) bool { return err == nil }), lateErr)...)
	if err == nil {
		err = d.checkpoint(dir)
	}
	if err != nil {
		return err
	}
	if d.hasBroken(dir) {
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

// dirThreads is how many directories are opened and closed at the same time: all, because they are on different disks.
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

// closedLogs returns the logs of a directory that are broken, missing, or one of several copies.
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

// noteUnconfirmed tells the next start if a high watermark is not to be trusted although the stop is clean. The sync of the
// marker of that stop covers the file.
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
