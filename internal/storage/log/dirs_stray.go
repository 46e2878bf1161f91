package log

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
)

// A stray log is one that the metadata does not place on this node. The metadata may be the one that is wrong, so the log is
// kept, and comes back when the metadata names its topic id again.

// strayKey identifies a stray log. Its name does not: it may be shortened, or be that of a later topic.
type strayKey struct {
	topicID   [16]byte
	partition int32
}

// strayLog is a directory that may come back.
type strayLog struct {
	dir  *logDir
	path string

	fromTrash    bool
	emptyInTrash bool // see asideNote.Empty
}

func strayOf(dir *logDir, path string, note asideNote) strayLog {
	return strayLog{dir: dir, path: path, fromTrash: note.Reason == reasonTrash, emptyInTrash: note.Empty}
}

// MarkStray removes a log that the cluster does not place on this node. Its files are kept in a directory named -stray, until
// Restore brings them back. Error: ErrNotFound. After a temporary error the log may still be there.
func (d *Dirs) MarkStray(topic string, partition int32) error {
	return d.SetAside(Name{topic, partition}, reasonStray)
}

// SetAside removes a log and keeps its files, for a reason that the operator can read. It does not come back. The errors are
// those of MarkStray.
func (d *Dirs) SetAside(name Name, reason string) error {
	defer d.moving.lock(name)()
	d.mu.Lock()
	_, missing := d.notOpen.missing[name.key()]
	hasFuture := d.futures[name.key()].l != nil
	d.mu.Unlock()
	if !missing && !hasFuture && len(d.filesOf(name)) == 0 {
		return fmt.Errorf("%w: %s", ErrNotFound, PartitionDirName(name.Topic, name.Partition))
	}
	return d.setAside(reason, name)
}

// MarkStrays is MarkStray for many logs, with one checkpoint. It ignores names without a log. An error about one log does not
// stop the others.
func (d *Dirs) MarkStrays(names ...Name) error {
	defer d.moving.lock(names...)()
	return d.setAside(reasonStray, names...)
}

// Abandon is MarkStrays for logs whose names must become free. Like Delete, it only needs to rename their directories, because a stray log
// can do without its note. If even the topic id cannot be read now, the log can come back only after the next start.
func (d *Dirs) Abandon(names ...Name) error {
	defer d.moving.lock(names...)()
	return d.setAsideWith(names, func(l *removedLog) error {
		_ = d.writeNote(l, reasonStray)
		return l.dir.offline()
	})
}

// setAside sets logs aside. moving is held.
func (d *Dirs) setAside(reason string, names ...Name) error {
	return d.setAsideWith(names, func(l *removedLog) error { return d.writeNote(l, reason) })
}

func (d *Dirs) setAsideWith(names []Name, writeNote func(*removedLog) error) error {
	d.PrepareReplacing(names...)
	var errs []error
	byDir := map[*logDir][]removedLog{}
	for _, name := range names {
		list := d.filesOf(name)
		if err := writeNotes(list, writeNote); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", PartitionDirName(name.Topic, name.Partition), err))
			continue
		}
		errs = append(errs, d.deleteFuture(name.Topic, name.Partition), d.forgetMissing(name.key()))
		d.takeOut(name)
		for _, l := range list {
			byDir[l.dir] = append(byDir[l.dir], l)
		}
	}
	for _, dir := range d.dirs {
		if list := byDir[dir]; len(list) > 0 {
			errs = append(errs, d.retire(dir, list))
		}
	}
	return errors.Join(errs...)
}

func writeNotes(list []removedLog, writeNote func(*removedLog) error) error {
	for i := range list {
		if err := writeNote(&list[i]); err != nil {
			return err
		}
	}
	return nil
}

// writeNote prepares a log for being set aside. It stores the offsets that the checkpoints are about to forget, and syncs the
// log, which nobody will do later. l has its note and its new name even after an error.
func (d *Dirs) writeNote(l *removedLog, reason string) error {
	l.retired = newRetiredPath(l.dir.path, l.Name, strayDirSuffix)
	l.note = &asideNote{Topic: l.Topic, Partition: l.Partition, Reason: reason, ComesBack: reason == reasonStray || reason == reasonTrash}
	if err := l.dir.offline(); err != nil {
		return err
	}
	if l.log != nil {
		if err := l.log.Flush(l.log.EndOffset()); retriable(err) != nil {
			return err
		}
		l.offsets = l.log.offsets()
	}
	l.note.Empty = reason == reasonTrash && l.log != nil && l.log.EndOffset() == 0
	l.note.LogStartOffset = max(l.offsets[logStartCheckpoint], 0)
	l.note.RecoveryPoint = max(l.offsets[recoveryPointCheckpoint], 0)
	l.note.HighWatermark = max(l.offsets[highWatermarkCheckpoint], 0)
	if l.note.Empty { // no flush has synced its id
		if err := syncFileIfThere(d.fs, filepath.Join(l.path, partitionMetadataFile)); err != nil {
			return d.explain(l.dir, err)
		}
	}
	if l.log == nil {
		if err := d.noteLostID(l); err != nil {
			return d.explain(l.dir, err)
		}
	}
	var err error
	if l.topicID, err = readTopicID(d.fs, l.path); err == nil {
		err = l.note.write(d.fs, l.path)
	}
	return d.explain(l.dir, err)
}

// foundSetAside reports a directory that the start has found, and remembers it if it may come back.
func (d *Dirs) foundSetAside(dir *logDir, path string) error {
	var note asideNote
	var id [16]byte
	err := retryBriefly(func() (err error) {
		if note, err = readAsideNote(d.fs, path); err == nil {
			id, err = readTopicID(d.fs, path)
		}
		return err
	})
	if retriable(err) != nil || d.failsDir(dir, err) {
		return err // without it an empty log might be served in its place
	}
	if err != nil {
		d.slog.Warn("cannot read a directory that was set aside", "dir", path, "error", err)
		return nil
	}
	if note.LostID != "" && id == [16]byte{} {
		d.warnOfLostID(path, note)
		return nil
	}
	bytes, _ := sizeOf(d.fs, path) // only for the message
	if !note.ComesBack || id == [16]byte{} || PartitionDirName(note.Topic, note.Partition) == metadataTopicDir {
		d.slog.Warn("set-aside data found; it is kept but not served", "dir", path, "bytes", bytes, "remove_with", RemoveSetAsideCommand)
		return nil
	}
	if note.Reason != reasonTrash {
		d.slog.Warn("stray log directory found; its files are kept but not served", "dir", path, "bytes", bytes, "remove_with", RemoveSetAsideCommand)
	}
	d.rememberStray(strayKey{id, note.Partition}, strayOf(dir, path, note))
	return nil
}

func (d *Dirs) rememberStray(key strayKey, s strayLog) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.notOpen.strays[key] = append(d.notOpen.strays[key], s)
}

// strayCandidate is a stray log with what it holds.
type strayCandidate struct {
	strayLog
	summary
}

// fullestStray returns the longest stray log of a partition, unless it never had records and is not one of the trash.
func (d *Dirs) fullestStray(name Name, topicID [16]byte) (best strayCandidate, found bool, err error) {
	d.mu.Lock()
	list := slices.Clone(d.notOpen.strays[strayKey{topicID, name.Partition}])
	d.mu.Unlock()
	for _, s := range list {
		sum, err := summarize(d.fs, s.path)
		if isNotExist(err) { // it has come back before, or the operator has removed it
			continue
		}
		if err != nil {
			return best, false, d.explain(s.dir, err)
		}
		if sum.end > best.end || !found && s.emptyInTrash || found && sum.end == best.end && s.path < best.path {
			best, found = strayCandidate{s, sum}, true
		}
	}
	return best, found, nil
}

// Restore brings back the stray log of a topic id, if the partition has no log or one that never had records. A future log
// whose log is gone counts as a stray log. Get and Broken then tell the result.
func (d *Dirs) Restore(name Name, topicID [16]byte) error {
	if !d.mayRestore(name, topicID) {
		return nil
	}
	defer d.moving.lock(name)()
	if !d.mayRestore(name, topicID) {
		return nil
	}
	if err := d.strayLoneFuture(name); err != nil {
		return err
	}
	s, found, err := d.fullestStray(name, topicID)
	if !found {
		return err
	}
	if err := d.delete([]Name{name}); err != nil {
		return err
	}
	if err := d.bringBack(name.key(), s.strayLog); err != nil {
		return d.explain(s.dir, err)
	}
	d.forgetStray(strayKey{topicID, name.Partition}, s.path)
	if s.fromTrash {
		d.slog.Info("log restored from the trash", "topic", name.Topic, "partition", name.Partition, "was", s.path, "log_end", s.end)
	} else {
		d.slog.Warn("stray log is served again: the metadata places it on this broker", "topic", name.Topic, "partition", name.Partition, "was", s.path, "log_end", s.end)
	}
	l, err := d.reopen(name.key())
	d.recheckDamage(l)
	return err
}

func (d *Dirs) mayRestore(name Name, topicID [16]byte) bool {
	d.mu.Lock()
	key := name.key()
	l := d.logs[key].l
	_, broken := d.broken[key]
	taken := broken || len(d.notOpen.copies[key]) > 0
	offered := len(d.notOpen.strays[strayKey{topicID, name.Partition}]) > 0 || l == nil && d.futures[key].l != nil
	d.mu.Unlock()
	return offered && !taken && (l == nil || l.EndOffset() == 0)
}

// strayLoneFuture makes a stray log of a future log whose log is gone. It has the first records of that log, and may be all that
// is left of them. moving is held.
func (d *Dirs) strayLoneFuture(name Name) error {
	d.mu.Lock()
	f, current := d.futures[name.key()], d.logs[name.key()]
	d.mu.Unlock()
	if f.l == nil || current.l != nil {
		return nil
	}
	l := removedLog{Name: name, dir: f.dir, log: f.l, path: f.l.Dir()}
	if err := d.writeNote(&l, reasonStray); err != nil {
		return err
	}
	d.mu.Lock()
	delete(d.futures, name.key())
	f.dir.logs--
	d.mu.Unlock()
	return d.retire(f.dir, []removedLog{l})
}

// bringBack gives a stray log its old name, and leaves it to reopen. The checkpoints get its offsets first: otherwise a start
// after a crash would serve the records below its log start offset. moving is held.
func (d *Dirs) bringBack(key partitionKey, s strayLog) error {
	note, err := readAsideNote(d.fs, s.path)
	if err != nil {
		return err
	}
	// With writtenByThisProcess, damage is not taken for a torn write, and is not cut.
	b := brokenLog{path: s.dir.pathOf(key), dir: s.dir, err: errNotOpened, offsets: noOffsets, writtenByThisProcess: true}
	b.offsets[logStartCheckpoint] = note.LogStartOffset
	b.offsets[recoveryPointCheckpoint] = note.RecoveryPoint
	b.offsets[highWatermarkCheckpoint] = note.HighWatermark
	if err := d.clearLeftover(s.dir, key, [16]byte{}); err != nil {
		return err
	}
	d.mu.Lock()
	d.broken[key] = b
	s.dir.logs++
	d.mu.Unlock()
	err = d.rewriteCheckpoints(s.dir)
	if err == nil {
		err = d.fs.Rename(s.path, b.path)
	}
	if err != nil {
		d.takeOut(Name{key.topic, key.partition})
		return err
	}
	return d.syncNamesOf(s.dir)
}
