package log

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"gregor/internal/base/health"
)

// Name names a log.
type Name struct {
	Topic     string
	Partition int32
}

func (n Name) key() partitionKey { return partitionKey{n.Topic, n.Partition} }

func (n Name) compare(o Name) int {
	return cmp.Or(cmp.Compare(n.Topic, o.Topic), cmp.Compare(n.Partition, o.Partition))
}

// Delete removes logs, and deletes their files after file.delete.delay.ms. It writes the checkpoints once for all of them. It
// ignores names without a log. An error about one log does not stop the others.
func (d *Dirs) Delete(logs ...Name) error {
	defer d.moving.lock(logs...)()
	return d.delete(logs)
}

// removedLog is a log that is being removed.
type removedLog struct {
	Name
	dir     *logDir
	log     *Log // nil if it is not open
	path    string
	offsets [checkpointKinds]int64
	retired string // the new name of its directory

	note    *asideNote // nil unless it is set aside
	topicID [16]byte   // only with note
}

// delete is Delete with moving held.
func (d *Dirs) delete(logs []Name) error {
	d.PrepareReplacing(logs...)
	var errs []error
	byDir := map[*logDir][]removedLog{}
	for _, name := range logs {
		errs = append(errs, d.deleteFuture(name.Topic, name.Partition), d.forgetMissing(name.key()))
		for _, l := range d.filesOf(name) {
			l.retired = newRetiredPath(l.dir.path, name, deleteDirSuffix)
			byDir[l.dir] = append(byDir[l.dir], l)
		}
		d.takeOut(name)
	}
	for _, dir := range d.dirs {
		if list := byDir[dir]; len(list) > 0 {
			errs = append(errs, d.retire(dir, list))
		}
	}
	return errors.Join(errs...)
}

// filesOf returns the directories of a partition, without that of its future log.
func (d *Dirs) filesOf(name Name) (list []removedLog) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if p, found := d.logs[name.key()]; found {
		list = append(list, removedLog{Name: name, dir: p.dir, path: p.l.Dir(), log: p.l})
	}
	closed := slices.Clone(d.notOpen.copies[name.key()])
	if b, found := d.broken[name.key()]; found {
		closed = append(closed, b)
	}
	for _, b := range closed {
		list = append(list, removedLog{Name: name, dir: b.dir, path: b.path, offsets: b.offsets})
	}
	return list
}

// takeOut removes from the maps what filesOf returns. moving is held.
func (d *Dirs) takeOut(name Name) {
	list := d.filesOf(name)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, l := range list {
		l.dir.logs--
	}
	delete(d.logs, name.key())
	delete(d.broken, name.key())
	delete(d.notOpen.copies, name.key())
}

// retireLater renames the directory of a log later, unless it is the partition's log again by then.
func (d *Dirs) retireLater(dir *logDir, l removedLog) {
	d.background.removeAfter(dir, time.Second, func() {
		defer d.moving.lock(l.Name)()
		inUse := slices.ContainsFunc(d.filesOf(l.Name), func(now removedLog) bool { return now.path == l.path })
		inUse = inUse || l.path == dir.pathOf(l.key()) && errors.Is(d.checkCase(dir, l.key()), errCaseCollision)
		if dir.offline() == nil && !inUse && exists(d.fs, l.path) {
			_ = d.retire(dir, []removedLog{l})
		}
	})
}

// retire renames the directories of logs that are no longer in the maps, all from one log directory.
func (d *Dirs) retire(dir *logDir, list []removedLog) error {
	// The checkpoints must not have the offsets of this log when a partition of the same name is created. A full disk is no
	// reason to stop: the deletion makes space.
	if err := d.checkpoint(dir, true); err != nil && retriable(err) == nil {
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
			err = l.log.moveAway(l.retired)
		}
		if err != nil {
			errs = append(errs, err)
			d.noteFailure(dir.path, err)
			if retriable(err) != nil {
				d.retireLater(dir, l)
			}
			continue
		}
		moved = append(moved, l)
	}
	if err := d.fs.SyncDir(dir.path); err != nil && retriable(err) == nil { // else the removal does it
		if isDiskFailure(err) {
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
	case l.note.Reason == reasonTrash:
		d.slog.Info("log moved to the trash", "topic", l.Topic, "partition", l.Partition, "dir", l.retired)
		d.rememberStray(strayKey{l.topicID, l.Partition}, strayOf(l.dir, l.retired, *l.note))
	case l.note.Reason == ReasonAwaitsCopies:
		d.slog.Info("log is kept until the remote store has shown its copies", "topic", l.Topic, "partition", l.Partition, "dir", l.retired)
	case l.note.ComesBack:
		d.slog.Info("log marked as stray", "topic", l.Topic, "partition", l.Partition, "dir", l.retired, "remove_with", RemoveSetAsideCommand)
		if l.topicID != [16]byte{} {
			d.rememberStray(strayKey{l.topicID, l.Partition}, strayOf(l.dir, l.retired, *l.note))
		}
	default:
		d.slog.Warn("log set aside; it is kept but not served", "topic", l.Topic, "partition", l.Partition, "dir", l.retired, "reason", l.note.Reason,
			"remove_with", RemoveSetAsideCommand)
	}
}

// clearLeftover makes way for a partition's log. A directory with its name that is not in the maps was left by a creation or a
// deletion that failed, or somebody has put it there. It stays only if it belongs to the topic with the id keep.
func (d *Dirs) clearLeftover(dir *logDir, key partitionKey, keep [16]byte) error {
	l := removedLog{Name: Name{key.topic, key.partition}, dir: dir, path: dir.pathOf(key), offsets: noOffsets}
	if !exists(d.fs, l.path) {
		return nil
	}
	if err := d.checkCase(dir, key); err != nil {
		return err
	}
	id, err := readTopicID(d.fs, l.path)
	if err != nil || keep != [16]byte{} && isOfTopic(id, keep) {
		return err
	}
	s, err := summarize(d.fs, l.path)
	if err != nil {
		return err
	}
	l.retired = newRetiredPath(dir.path, l.Name, deleteDirSuffix)
	if s.bytes > 0 {
		if err := d.writeNote(&l, reasonStray); err != nil {
			return err
		}
	}
	return d.retire(dir, []removedLog{l})
}

// discardUnfinished removes the directory of a log that could not be created. Without a free descriptor it cannot be emptied,
// but it can be renamed.
func (d *Dirs) discardUnfinished(dir *logDir, key partitionKey, path string) {
	if d.fs.RemoveAll(path) == nil {
		return
	}
	retired := newRetiredPath(dir.path, Name{key.topic, key.partition}, deleteDirSuffix)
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
	if retriable(err) == nil && !logged {
		d.slog.Warn("cannot remove the directory of a deleted partition", "dir", path, "error", err)
		logged = true
	}
	d.background.removeAfter(dir, time.Minute, func() { d.removeUntilGone(dir, path, logged) })
}
