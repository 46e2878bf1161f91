package logdirs

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// Delete removes the logs of the given partitions, and deletes their files after
// file.delete.delay.ms. It rewrites the checkpoint files once, instead of once per log. It ignores
// partitions without a log. If one deletion fails, it continues with the others.
func (d *Dirs) Delete(logs ...ident.TopicPartition) error {
	defer d.moving.lock(logs...)()
	return d.delete(logs)
}

// removedLog is a log that is being removed.
type removedLog struct {
	ident.TopicPartition
	dir     *logDir
	log     *log.Log // log is nil if the log is not open.
	path    string
	offsets logfile.Offsets
	retired string // retired is the path that the log's directory is renamed to.

	// note says why the log's files are kept under another name. It is nil if they are deleted.
	note    *logfile.AsideNote
	topicID [16]byte // topicID is set only if note is.
}

// delete is like Delete, but the caller holds the partitions' locks in Dirs.moving.
func (d *Dirs) delete(logs []ident.TopicPartition) error {
	return d.removeWith(logs, func(l *removedLog) error {
		l.retired = logfile.NewRetiredPath(l.dir.path, l.TopicPartition, logfile.DeleteDirSuffix)
		return nil
	})
}

// filesOf returns all logs of a partition: the open log, a log that could not be opened, or
// duplicates in several log directories. It does not include the future log.
func (d *Dirs) filesOf(name ident.TopicPartition) (list []removedLog) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if p, found := d.logs[name]; found {
		list = append(list, removedLog{TopicPartition: name, dir: p.dir, path: p.l.Dir(), log: p.l})
	}
	closed := slices.Clone(d.notOpen.copies[name])
	if b, found := d.broken[name]; found {
		closed = append(closed, b)
	}
	for _, b := range closed {
		list = append(list, removedLog{TopicPartition: name, dir: b.dir, path: b.path, offsets: b.offsets})
	}
	return list
}

// takeOut removes all logs of a partition from the maps of d, except a future log. It leaves the
// files alone. The partition's lock in Dirs.moving is held.
func (d *Dirs) takeOut(name ident.TopicPartition) {
	list := d.filesOf(name)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, l := range list {
		l.dir.logs--
	}
	delete(d.logs, name)
	delete(d.broken, name)
	delete(d.notOpen.copies, name)
}

// retireLater is called if the directory of a removed log could not be renamed. It tries again
// after a second, unless a new log uses the directory's path by then.
func (d *Dirs) retireLater(dir *logDir, l removedLog) {
	d.background.removeAfter(dir, time.Second, func() {
		defer d.moving.lock(l.TopicPartition)()
		inUse := slices.ContainsFunc(d.filesOf(l.TopicPartition), func(now removedLog) bool { return now.path == l.path })
		inUse = inUse || l.path == dir.pathOf(l.TopicPartition) && errors.Is(d.checkCase(dir, l.TopicPartition), errCaseCollision)
		if dir.offline() == nil && !inUse && vfs.Exists(d.fs, l.path) {
			_ = d.retire(dir, []removedLog{l})
		}
	})
}

// retire renames the directory of each log in list, so that it ends in -delete or -stray. All these
// logs must be in dir, and must no longer be in the maps of d.
func (d *Dirs) retire(dir *logDir, list []removedLog) error {
	// Drop the logs' checkpoint entries before the renames. Otherwise a crash would make the logs
	// look missing, or a new partition of the same name would inherit their offsets. Continue on a
	// full disk, because the deletion frees space.
	if err := d.checkpoint(dir); err != nil && !logio.Retriable(err) {
		return err
	}
	var errs []error
	moved := list[:0]
	for _, l := range list {
		dir.run.remove(l.path)
		var err error
		if l.log == nil {
			err = d.fs.Rename(l.path, l.retired)
		} else {
			err = l.log.Maintenance().MoveAway(l.retired)
		}
		if err != nil {
			errs = append(errs, err)
			d.noteFailure(dir.path, err)
			if logio.Retriable(err) {
				d.retireLater(dir, l)
			}
			continue
		}
		moved = append(moved, l)
	}
	// Sync the renames, so that a power failure does not bring a deleted log back. A retriable
	// error is ignored, because the next sync of the directory makes the renames durable.
	if err := d.fs.SyncDir(dir.path); err != nil && !logio.Retriable(err) {
		if logio.IsDiskFailure(err) {
			d.fail(dir, err)
		}
		return errors.Join(append(errs, err)...)
	}
	for _, l := range moved {
		d.retired(l)
		d.noteRecovered(dir, l.path)
	}
	return errors.Join(errs...)
}

// retired logs that a partition's directory has been renamed to end in -delete or -stray. If the
// partition was deleted, it schedules the deletion of the files. If the partition may be restored
// later, it remembers the new path.
func (d *Dirs) retired(l removedLog) {
	switch {
	case l.note == nil:
		d.slog.Info("log deleted", "topic", l.Topic, "partition", l.Partition, "dir", l.retired)
		delay := time.Minute
		if l.log != nil {
			delay = time.Duration(l.log.Config().FileDeleteDelayMs) * time.Millisecond
		}
		d.removeDirAfter(l.dir, delay, l.retired)
	case l.note.LostID != "":
		d.warnOfLostID(l.retired, *l.note)
	case l.note.Reason == logfile.ReasonTrash:
		d.slog.Info("log moved to the trash", "topic", l.Topic, "partition", l.Partition, "dir", l.retired)
		d.rememberStray(ident.TopicIDPartition{TopicID: l.topicID, Partition: l.Partition}, strayOf(l.dir, l.retired, *l.note))
	case l.note.Reason == ReasonAwaitsCopies:
		d.slog.Info("log is kept until the remote store has shown its copies", "topic", l.Topic, "partition", l.Partition, "dir", l.retired)
	case l.note.ComesBack:
		d.slog.Info("log marked as stray", "topic", l.Topic, "partition", l.Partition,
			"dir", l.retired, "remove_with", logfile.RemoveSetAsideCommand)
		if l.topicID != [16]byte{} {
			d.rememberStray(ident.TopicIDPartition{TopicID: l.topicID, Partition: l.Partition}, strayOf(l.dir, l.retired, *l.note))
		}
	default:
		d.slog.Warn("log set aside; it is kept but not served",
			"topic", l.Topic, "partition", l.Partition, "dir", l.retired, "reason", l.note.Reason,
			"remove_with", logfile.RemoveSetAsideCommand)
	}
}

// clearLeftover deals with a directory that already exists where a partition's new log is to be
// created. A failed creation or deletion, or an operator, may have left it there.
//   - If it belongs to the topic whose id is the keep argument, it stays.
//   - Otherwise, if it has records, it is renamed and kept as a stray log.
//   - Otherwise it is deleted.
func (d *Dirs) clearLeftover(dir *logDir, key ident.TopicPartition, keep [16]byte) error {
	l := removedLog{TopicPartition: key, dir: dir, path: dir.pathOf(key), offsets: noOffsets}
	if !vfs.Exists(d.fs, l.path) {
		return nil
	}
	if err := d.checkCase(dir, key); err != nil {
		return err
	}
	id, err := logfile.ReadTopicID(d.fs, l.path)
	if err != nil || keep != [16]byte{} && isOfTopic(id, keep) {
		return err
	}
	s, err := logfile.Summarize(d.fs, l.path)
	if err != nil {
		return err
	}
	l.retired = logfile.NewRetiredPath(dir.path, l.TopicPartition, logfile.DeleteDirSuffix)
	if s.Bytes > 0 {
		if err := d.writeNote(&l, logfile.ReasonStray); err != nil {
			return err
		}
	}
	return d.retire(dir, []removedLog{l})
}

// discardUnfinished removes the directory of a log that could not be created. The removal fails if
// the process is out of file descriptors. The directory is then renamed, which needs no descriptor,
// and is removed later.
func (d *Dirs) discardUnfinished(dir *logDir, key ident.TopicPartition, path string) {
	if d.fs.RemoveAll(path) == nil {
		return
	}
	retired := logfile.NewRetiredPath(dir.path, key, logfile.DeleteDirSuffix)
	// If the rename fails too, clearLeftover deals with the directory when this partition's log is
	// next created.
	if d.fs.Rename(path, retired) == nil {
		d.removeDirAfter(dir, time.Second, retired)
	}
}

// removeDirAfter deletes a directory that is not used any more. If a power failure restores it, the
// next start deletes it again.
func (d *Dirs) removeDirAfter(dir *logDir, delay time.Duration, path string) {
	d.background.removeAfter(dir, delay, func() { d.removeUntilGone(dir, path, false) })
}

// removeUntilGone removes a directory, and schedules a retry every minute until that succeeds.
// logged is true if a failure has already been logged.
func (d *Dirs) removeUntilGone(dir *logDir, path string, logged bool) {
	removeLargeSegments(d.fs, path)
	err := d.fs.RemoveAll(path)
	if err == nil {
		d.failures.Clear(health.FileOperationFailed, path)
		return
	}
	d.failures.Note(health.FileOperationFailed, path, "cannot remove the directory of a deleted partition: "+err.Error())
	if !logio.Retriable(err) && !logged {
		d.slog.Warn("cannot remove the directory of a deleted partition", "dir", path, "error", err)
		logged = true
	}
	d.background.removeAfter(dir, time.Minute, func() { d.removeUntilGone(dir, path, logged) })
}

// removeLargeSegments gradually removes the large segments of a deleted partition, so that freeing
// them does not stall the disk. It ignores errors, because the caller's RemoveAll reports them.
func removeLargeSegments(fsys vfs.FS, dir string) {
	names, _ := fsys.ReadDir(dir)
	if !slices.ContainsFunc(names, isLargeSegment) {
		return
	}
	// If dir is a symbolic link, the files in its target must not be deleted. So call fsys.Remove
	// first. It deletes just the link, but fails with ErrExist for a real directory that contains
	// files.
	if err := fsys.Remove(dir); !errors.Is(err, fs.ErrExist) {
		return
	}
	for _, e := range names {
		if isLargeSegment(e) {
			_ = vfs.InPieces(fsys).RemoveInPieces(filepath.Join(dir, e.Name()))
		}
	}
}

func isLargeSegment(e fs.DirEntry) bool {
	if filepath.Ext(e.Name()) != logfile.LogSuffix {
		return false
	}
	info, err := e.Info()
	return err == nil && info.Size() > vfs.RemovalBytes
}
