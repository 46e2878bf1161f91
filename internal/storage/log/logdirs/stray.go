package logdirs

import (
	"errors"
	"fmt"
	"iter"
	"path/filepath"
	"slices"

	"gregor/internal/base/lists"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// strayLog is a partition directory that was renamed to take it out of use. Restore can bring it
// back.
type strayLog struct {
	dir  *logDir
	path string

	fromTrash    bool
	emptyInTrash bool // emptyInTrash is true for a log in the trash that never had records.
}

func strayOf(dir *logDir, path string, note logfile.AsideNote) strayLog {
	return strayLog{dir: dir, path: path, fromTrash: note.Reason == logfile.ReasonTrash, emptyInTrash: note.Empty}
}

// MarkStray closes a log that the metadata does not assign to this node, and renames its directory
// to -stray. The metadata itself may be wrong, so the files are kept, and Restore can bring them
// back. Restore finds the log by its topic id, because the topic's name may be shortened in the
// directory name, or be reused by a later topic.
//
// MarkStray returns ErrNotFound if there is no such log. After a temporary error, the log may still
// be open.
func (d *Dirs) MarkStray(topic string, partition int32) error {
	return d.SetAside(ident.TopicPartition{Topic: topic, Partition: partition}, logfile.ReasonStray)
}

// SetAside is like MarkStray, but records the given reason for the operator. Restore does not bring
// the log back, unless the reason is logfile.ReasonStray or logfile.ReasonTrash.
func (d *Dirs) SetAside(name ident.TopicPartition, reason string) error {
	defer d.moving.lock(name)()
	d.mu.Lock()
	_, missing := d.notOpen.missing[name]
	hasFuture := d.futures[name].l != nil
	d.mu.Unlock()
	if !missing && !hasFuture && len(d.filesOf(name)) == 0 {
		return fmt.Errorf("%w: %s", logfile.ErrNotFound, name.String())
	}
	return d.setAside(reason, name)
}

// MarkStrays is like MarkStray, but handles many logs with one write of the checkpoints. It ignores
// partitions without a log. If one log fails, it continues with the others.
func (d *Dirs) MarkStrays(names ...ident.TopicPartition) error {
	defer d.moving.lock(names...)()
	return d.setAside(logfile.ReasonStray, names...)
}

// Abandon renames the partitions' directories to -stray, for callers that must free the directory
// names. Unlike MarkStrays, it goes ahead even if it cannot save a log's offsets in a
// [logfile.AsideNote]. If that log's topic id is unreadable too, Restore finds it only after a
// restart.
func (d *Dirs) Abandon(names ...ident.TopicPartition) error {
	defer d.moving.lock(names...)()
	return d.removeWith(names, func(l *removedLog) error {
		_ = d.writeNote(l, logfile.ReasonStray)
		return l.dir.offline()
	})
}

// setAside takes the named logs out of use by renaming their directories, and records the reason.
// The partitions' locks in Dirs.moving are held.
func (d *Dirs) setAside(reason string, names ...ident.TopicPartition) error {
	return d.removeWith(names, func(l *removedLog) error { return d.writeNote(l, reason) })
}

// removeWith unregisters logs and renames their directories. The prepare callback chooses each new
// name. If it fails, that partition is skipped. The caller holds the partitions' locks in
// Dirs.moving.
func (d *Dirs) removeWith(names []ident.TopicPartition, prepare func(*removedLog) error) error {
	names = lists.Distinct(names)
	d.PrepareReplacing(names...)
	// The callback may sync the files of its log, so the calls run side by side.
	files, errs := make([][]removedLog, len(names)), make([]error, len(names))
	logio.Parallel(len(names), d.SideBySide(), func(i int) {
		files[i] = d.filesOf(names[i])
		if err := prepareAll(files[i], prepare); err != nil {
			errs[i] = fmt.Errorf("%s: %w", names[i].String(), err)
		}
	})
	var futures, logs []removedLog
	for i, name := range names {
		if errs[i] == nil {
			futures = append(futures, d.takeOutFuture(name)...)
		}
	}
	// Remove the future logs first. One that outlived its log would count as the last copy.
	futuresErr := d.retireAll(futures)
	for i, name := range names {
		if errs[i] == nil {
			errs[i] = d.forgetMissing(name)
			d.takeOut(name)
			logs = append(logs, files[i]...)
		}
	}
	return errors.Join(append(errs, futuresErr, d.retireAll(logs))...)
}

// retireAll calls retire once for each directory that has any of the logs.
func (d *Dirs) retireAll(logs []removedLog) error {
	var errs []error
	for _, dir := range d.dirs {
		if list := lists.Filter(logs, func(l removedLog) bool { return l.dir == dir }); len(list) > 0 {
			errs = append(errs, d.retire(dir, list))
		}
	}
	return errors.Join(errs...)
}

func prepareAll(list []removedLog, prepare func(*removedLog) error) error {
	for i := range list {
		if err := prepare(&list[i]); err != nil {
			return err
		}
	}
	return nil
}

// writeNote prepares a log whose directory is about to be renamed and taken out of use. It flushes
// the log for the last time. It saves the log's offsets in a separate file, because the checkpoint
// files will no longer list them. It sets l.note and l.retired even if it returns an error.
func (d *Dirs) writeNote(l *removedLog, reason string) error {
	l.retired = logfile.NewRetiredPath(l.dir.path, l.TopicPartition, logfile.StrayDirSuffix)
	l.note = &logfile.AsideNote{
		Topic:     l.Topic,
		Partition: l.Partition,
		Reason:    reason,
		ComesBack: reason == logfile.ReasonStray || reason == logfile.ReasonTrash,
	}
	if err := l.dir.offline(); err != nil {
		return err
	}
	if l.log != nil {
		if err := l.log.Flush(l.log.EndOffset()); logio.Retriable(err) {
			return err
		}
		// After a disk error, the log is kept as it is, like one that cannot be flushed.
		_ = l.log.SaveStart()
		l.offsets = l.log.Maintenance().Status().Offsets
	}
	l.note.Empty = reason == logfile.ReasonTrash && l.log != nil && l.log.EndOffset() == 0
	l.note.LogStartOffset = max(l.offsets[logfile.LogStartCheckpoint], 0)
	l.note.RecoveryPoint = max(l.offsets[logfile.RecoveryPointCheckpoint], 0)
	l.note.HighWatermark = max(l.offsets[logfile.HighWatermarkCheckpoint], 0)
	// Flush skips an empty log, so its topic id may not be durable yet.
	if l.note.Empty {
		if err := logio.SyncFileIfThere(d.fs, filepath.Join(l.path, logfile.PartitionMetadataFile)); err != nil {
			return d.handleError(l.dir, err)
		}
	}
	if l.log == nil {
		if err := d.noteLostID(l); err != nil {
			return d.handleError(l.dir, err)
		}
	}
	var err error
	if l.topicID, err = logfile.ReadTopicID(d.fs, l.path); err == nil {
		err = l.note.Write(d.fs, l.path)
	}
	return d.handleError(l.dir, err)
}

// foundSetAside handles a -stray directory found at startup. It logs the directory, and remembers
// it if Restore may bring it back.
func (d *Dirs) foundSetAside(dir *logDir, path string) error {
	var note logfile.AsideNote
	var id [16]byte
	err := logio.RetryBriefly(func() (err error) {
		if note, err = logfile.ReadAsideNote(d.fs, path); err == nil {
			id, err = logfile.ReadTopicID(d.fs, path)
		}
		return err
	})
	if logio.Retriable(err) || d.failsDir(dir, err) {
		// Do not skip this stray log, or the broker might serve an empty log in its place.
		return err
	}
	if err != nil {
		d.slog.Warn("cannot read a directory that was set aside", "dir", path, "error", err)
		return nil
	}
	if note.LostID != "" && id == [16]byte{} {
		d.warnOfLostID(path, note)
		return nil
	}
	bytes, _ := logfile.SizeOf(d.fs, path) // The size is only logged.
	if !note.ComesBack || id == [16]byte{} || logfile.PartitionDirName(note.Topic, note.Partition) == logfile.MetadataTopicDir {
		d.slog.Warn("set-aside data found; it is kept but not served",
			"dir", path, "bytes", bytes, "remove_with", logfile.RemoveSetAsideCommand)
		return nil
	}
	if note.Reason != logfile.ReasonTrash {
		d.slog.Warn("stray log directory found; its files are kept but not served",
			"dir", path, "bytes", bytes, "remove_with", logfile.RemoveSetAsideCommand)
	}
	d.rememberStray(ident.TopicIDPartition{TopicID: id, Partition: note.Partition}, strayOf(dir, path, note))
	return nil
}

func (d *Dirs) rememberStray(key ident.TopicIDPartition, s strayLog) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.notOpen.strays[key] = append(d.notOpen.strays[key], s)
}

// strayCandidate is a stray log together with a summary of its records.
type strayCandidate struct {
	strayLog
	logfile.Summary
}

// fullestStray returns the stray log of a partition that has the highest end offset. It ignores
// logs that never had records, unless they are in the trash.
func (d *Dirs) fullestStray(name ident.TopicPartition, topicID [16]byte) (best strayCandidate, found bool, err error) {
	d.mu.Lock()
	list := slices.Clone(d.notOpen.strays[ident.TopicIDPartition{TopicID: topicID, Partition: name.Partition}])
	d.mu.Unlock()
	for _, s := range list {
		sum, err := logfile.Summarize(d.fs, s.path)
		// If the directory is gone, the log has already been restored, or the operator has removed
		// it.
		if logio.IsNotExist(err) {
			continue
		}
		if err != nil {
			return best, false, d.handleError(s.dir, err)
		}
		if sum.End > best.End || !found && s.emptyInTrash || found && sum.End == best.End && s.path < best.path {
			best, found = strayCandidate{s, sum}, true
		}
	}
	return best, found, nil
}

// Restore puts the partition's stray log with the given topic id back into use. It does nothing if
// the partition already has a log that has ever had records. A -future directory without a current
// log counts as a stray log. Use [Dirs.Get] and [Dirs.Broken] to see the result.
func (d *Dirs) Restore(name ident.TopicPartition, topicID [16]byte) error {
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
	if err := d.delete([]ident.TopicPartition{name}); err != nil {
		return err
	}
	if err := d.bringBack(name, s.strayLog); err != nil {
		return d.handleError(s.dir, err)
	}
	d.forgetStray(ident.TopicIDPartition{TopicID: topicID, Partition: name.Partition}, s.path)
	if s.fromTrash {
		d.slog.Info("log restored from the trash", "topic", name.Topic, "partition", name.Partition, "was", s.path, "log_end", s.End)
	} else {
		d.slog.Warn("stray log is served again: the metadata places it on this broker",
			"topic", name.Topic, "partition", name.Partition, "was", s.path, "log_end", s.End)
	}
	l, err := d.reopen(name)
	d.recheckDamage(l)
	return err
}

func (d *Dirs) mayRestore(key ident.TopicPartition, topicID [16]byte) bool {
	d.mu.Lock()
	l := d.logs[key].l
	_, broken := d.broken[key]
	taken := broken || len(d.notOpen.copies[key]) > 0
	offered := len(d.notOpen.strays[ident.TopicIDPartition{TopicID: topicID, Partition: key.Partition}]) > 0 ||
		l == nil && d.futures[key].l != nil
	d.mu.Unlock()
	return offered && !taken && (l == nil || l.EndOffset() == 0)
}

// strayLoneFuture marks a future log as stray if its current log is gone. The future log contains a
// prefix of the records, and may be their last copy. The partition's lock in Dirs.moving is held.
func (d *Dirs) strayLoneFuture(name ident.TopicPartition) error {
	d.mu.Lock()
	f, current := d.futures[name], d.logs[name]
	d.mu.Unlock()
	if f.l == nil || current.l != nil {
		return nil
	}
	l := removedLog{TopicPartition: name, dir: f.dir, log: f.l, path: f.l.Dir()}
	if err := d.writeNote(&l, logfile.ReasonStray); err != nil {
		return err
	}
	d.mu.Lock()
	delete(d.futures, name)
	f.dir.logs--
	d.mu.Unlock()
	return d.retire(f.dir, []removedLog{l})
}

// bringBack renames a stray log to its normal name. It adds the log to d.broken, which lists the
// logs that are not open, so that the caller can reopen it. The caller holds the partition's lock
// in Dirs.moving.
//
// The log's offsets are checkpointed before the rename. Otherwise a crash could lose the log start
// offset, and the log would serve deleted records.
func (d *Dirs) bringBack(key ident.TopicPartition, s strayLog) error {
	note, err := logfile.ReadAsideNote(d.fs, s.path)
	if err != nil {
		return err
	}
	// Set writtenByThisProcess, so that recovery reports an invalid batch as damage. Otherwise
	// recovery would blame a power failure, and truncate the log.
	b := brokenLog{path: s.dir.pathOf(key), dir: s.dir, err: errNotOpened, offsets: noOffsets, writtenByThisProcess: true}
	b.offsets[logfile.LogStartCheckpoint] = note.LogStartOffset
	b.offsets[logfile.RecoveryPointCheckpoint] = note.RecoveryPoint
	b.offsets[logfile.HighWatermarkCheckpoint] = note.HighWatermark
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
		d.takeOut(key)
		return err
	}
	return d.syncNamesOf(s.dir)
}

// StraysIn yields the topic id and partition of each stray log in the directory at path. The loop
// body runs under a lock, and must not call methods of d.
func (d *Dirs) StraysIn(path string) iter.Seq2[[16]byte, int32] {
	return func(yield func([16]byte, int32) bool) {
		d.mu.Lock()
		defer d.mu.Unlock()
		for key, logs := range d.notOpen.strays {
			isHere := slices.ContainsFunc(logs, func(s strayLog) bool { return s.dir.path == path })
			if isHere && !yield(key.TopicID, key.Partition) {
				return
			}
		}
	}
}
