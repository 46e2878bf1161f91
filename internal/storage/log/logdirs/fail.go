package logdirs

import (
	"fmt"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// failsDir reports whether an error with one log means that its whole directory has failed.
func (d *Dirs) failsDir(dir *logDir, err error) bool {
	return logio.IsDiskFailure(err) && (!logio.MayConcernOneLog(err) || !d.isWritable(dir))
}

// isWritable reports whether a log directory still exists and accepts new files.
func (d *Dirs) isWritable(dir *logDir) bool {
	_, err := d.fs.Stat(logfile.MetaPropertiesPath(dir.path))
	if err == nil {
		probe := filepath.Join(dir.path, logfile.ProbeFile)
		err = vfs.WriteFile(d.fs, probe, nil, vfs.Unsynced)
		_ = logio.RemoveFile(d.fs, probe) // A leftover probe file is harmless.
	}
	return !logio.IsDiskFailure(err)
}

// handleError classifies the error of an operation on one log, and returns the error for the
// caller. It reports a full disk, and takes the directory offline if the disk has failed.
func (d *Dirs) handleError(dir *logDir, err error) error {
	if logio.IsNoSpace(err) {
		d.logDiskFull(dir, err)
	}
	if again := logio.AsRetriable(err); again != nil {
		return again
	}
	if d.failsDir(dir, err) {
		d.fail(dir, err)
		return dir.offline()
	}
	if vfs.IsBadName(err) {
		return fmt.Errorf(
			"%w: the file system cannot hold this name; delete the topic and choose another name, or move its replicas to other brokers",
			err)
	}
	return err
}

// fail takes a directory and its logs offline.
func (d *Dirs) fail(dir *logDir, cause error) {
	err := fmt.Errorf("%w: %s: %w", log.ErrDirOffline, dir.path, cause)
	if !dir.err.CompareAndSwap(nil, &err) {
		return
	}
	d.notePagesLost(dir)
	d.slog.Error("log directory goes offline", "dir", dir.path, "error", cause)
	d.background.run(func() {
		for _, p := range d.list(dir) {
			p.l.Fail(cause)
		}
		if d.o.Offline != nil && d.background.awaitBegin() {
			d.o.Offline(d.describe(dir), cause)
		}
	})
}

// logFailed reports the failure of a single log. The log directory stays online.
func (d *Dirs) logFailed(l *log.Log, cause error) {
	d.slog.Error("log failed; the partition is offline", "dir", l.Dir(), "error", cause)
	if d.o.LogFailed != nil {
		d.background.run(func() { d.o.LogFailed(l.Topic(), l.Partition(), cause) })
	}
}

// probe takes a directory offline if its meta.properties has disappeared. After a directory is
// removed or its disk is unmounted, writes to open files still succeed, but are lost.
func (d *Dirs) probe(dir *logDir) {
	if dir.offline() != nil {
		return
	}
	if _, err := d.fs.Stat(filepath.Join(dir.path, logfile.MetaPropertiesFile)); err != nil && logio.IsDiskFailure(err) {
		d.fail(dir, err)
	}
}
