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

// Delete removes logs, and deletes their files after file.delete.delay.ms. It writes the checkpoints once for all of them. It
// ignores names without a log. An error about one log does not stop the others.
func (d *Dirs) Delete(logs ...ident.TopicPartition) error {
	defer d.moving.lock(logs...)()
	return d.delete(logs)
}

// removedLog is a log that is being removed.
type removedLog struct {
	ident.TopicPartition
	dir     *logDir
	log     *log.Log // nil if it is not open
	path    string
	offsets logfile.Offsets
	retired string // the new name of its directory

	note    *logfile.AsideNote // nil unless it is set aside
	topicID [16]byte           // only with note
}

// delete is Delete with moving held.
func (d *Dirs) delete(logs []ident.TopicPartition) error {
	return d.removeWith(logs, func(l *removedLog) error {
		l.retired = logfile.NewRetiredPath(l.dir.path, l.TopicPartition, logfile.DeleteDirSuffix)
		return nil
	})
}

// filesOf returns the directories of a partition, without that of its future log.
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

// takeOut removes from the maps what filesOf returns. moving is held.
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

// retireLater renames the directory of a log later, unless it is the partition's log again by then.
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

// retire renames the directories of logs that are no longer in the maps, all from one log directory.
func (d *Dirs) retire(dir *logDir, list []removedLog) error {
	// The checkpoints must not have the offsets of this log when a partition of the same name is created. A full disk is no
	// reason to stop: the deletion makes space.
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
	if err := d.fs.SyncDir(dir.path); err != nil && !logio.Retriable(err) { // else the removal does it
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

// retired is called when the directory of a log has its new name.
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
		d.slog.Info("log marked as stray", "topic", l.Topic, "partition", l.Partition, "dir", l.retired, "remove_with", logfile.RemoveSetAsideCommand)
		if l.topicID != [16]byte{} {
			d.rememberStray(ident.TopicIDPartition{TopicID: l.topicID, Partition: l.Partition}, strayOf(l.dir, l.retired, *l.note))
		}
	default:
		d.slog.Warn("log set aside; it is kept but not served", "topic", l.Topic, "partition", l.Partition, "dir", l.retired, "reason", l.note.Reason,
			"remove_with", logfile.RemoveSetAsideCommand)
	}
}

// clearLeftover makes way for a partition's log. A directory with its name that is not in the maps was left by a creation or a
// deletion that failed, or somebody has put it there. It stays only if it belongs to the topic with the id keep.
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

// discardUnfinished removes the directory of a log that could not be created. Without a free descriptor it cannot be emptied,
// but it can be renamed.
func (d *Dirs) discardUnfinished(dir *logDir, key ident.TopicPartition, path string) {
	if d.fs.RemoveAll(path) == nil {
		return
	}
	retired := logfile.NewRetiredPath(dir.path, key, logfile.DeleteDirSuffix)
	if d.fs.Rename(path, retired) == nil { // else clearLeftover finds it
		d.removeDirAfter(dir, time.Second, retired)
	}
}

// removeDirAfter deletes a directory that is not used any more. If a power failure restores it, the next start deletes it again.
func (d *Dirs) removeDirAfter(dir *logDir, delay time.Duration, path string) {
	d.background.removeAfter(dir, delay, func() { d.removeUntilGone(dir, path, false) })
}

// removeUntilGone tries once a minute. logged says that a failure has been logged.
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

// removeLargeSegments begins the removal of a deleted partition's directory. RemoveAll does the rest, and reports errors.
func removeLargeSegments(fsys vfs.FS, dir string) {
	names, _ := fsys.ReadDir(dir)
	if !slices.ContainsFunc(names, isLargeSegment) {
		return
	}
	// Like RemoveAll, this removes a symbolic link and leaves its target alone. Only a real directory is refused as not empty.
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
