package logdirs

import (
	"errors"
	"maps"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// A log is called missing if it had records and has disappeared, although this node did not remove
// it. Its entries stay in the checkpoint files, for two reasons:
//   - After a restart, the broker still knows that the log is missing.
//   - If the operator puts the log back, the log gets its old start offset.

// missingIdentity is the entry in the file .gregor_run for a log that has disappeared. The entry
// for any other log is a vfs.Identity, which tells the broker at its next start whether the log was
// replaced.
const missingIdentity = "missing"

// Missing reports whether a partition's log had records and has disappeared, although this node did
// not remove it. Create, Restore, Delete and MarkStray end this state. A log does not count as
// missing if Restore can bring back all of its records from a stray log.
func (d *Dirs) Missing(name ident.TopicPartition, topicID [16]byte) bool {
	d.mu.Lock()
	m, missing := d.notOpen.missing[name]
	d.mu.Unlock()
	if !missing {
		return false
	}
	s, found, err := d.fullestStray(name, topicID)
	return err != nil || !found || s.End < max(m.offsets[logfile.RecoveryPointCheckpoint], m.offsets[logfile.HighWatermarkCheckpoint])
}

// findMissing detects logs that were removed or replaced while the broker was down. Its last two
// arguments are:
//
//   - here: the partitions that have a current or future log in dir
//   - places: the number of logs of each partition in all directories
func (d *Dirs) findMissing(dir *logDir, c checkpoints, here map[ident.TopicPartition]bool, places map[ident.TopicPartition]int) {
	// This map has an entry for each log that should exist. The value is true if the log may have
	// had records.
	//
	// If a log with records is gone, a power failure cannot be the cause: the creation of a log's
	// directory is synced before any checkpoint shows records for the log (see syncNewNames).
	listed := map[ident.TopicPartition]bool{}
	for _, kind := range [...]logfile.CheckpointKind{logfile.RecoveryPointCheckpoint, logfile.HighWatermarkCheckpoint} {
		for key, offset := range c[kind] {
			listed[key] = listed[key] || offset > 0
		}
	}
	if dir.lastRun != nil {
		for name, identity := range dir.lastRun.logs {
			topic, partition, ok := logfile.ParsePartitionDirName(name)
			if !ok {
				continue
			}
			// After an unclean shutdown, assume that the log had records, even if no checkpoint
			// shows any.
			key := ident.TopicPartition{Topic: topic, Partition: partition}
			listed[key] = listed[key] || !dir.clean || identity == missingIdentity
			if d.identityAtStart(dir, key) != identity {
				dir.noteChanged()
			}
		}
	}
	for key, hadRecords := range listed {
		if here[key] || key.String() == logfile.MetadataTopicDir {
			continue
		}
		dir.noteChanged()
		if hadRecords && places[key] == 0 {
			d.noteMissing(key, brokenLog{path: dir.pathOf(key), dir: dir, offsets: c.of(key)})
		}
	}
}

func (d *Dirs) noteMissing(key ident.TopicPartition, m brokenLog) {
	m.dir.noteChanged()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.notOpen.missing[key] = m
}

// forgetMissing removes a missing log from the checkpoints, so that the next log of the partition
// does not inherit its offsets.
func (d *Dirs) forgetMissing(key ident.TopicPartition) error {
	d.mu.Lock()
	m, missing := d.notOpen.missing[key]
	delete(d.notOpen.missing, key)
	d.mu.Unlock()
	if !missing || m.dir.offline() != nil {
		return nil
	}
	if m.offsets != noOffsets {
		if err := d.checkpoint(m.dir); err != nil {
			d.noteMissing(key, m)
			return err
		}
	}
	m.dir.run.remove(m.path)
	d.noteRecovered(m.dir, m.path)
	return nil
}

// PrepareReplacing is an optimization to call before recreating many logs that have disappeared
// from disk. It removes their checkpoint entries with one write per directory, instead of one per
// log. It ignores partitions whose log is not missing.
//
// The logs must not be created during the call. [Dirs.Missing] still reports them afterwards.
func (d *Dirs) PrepareReplacing(names ...ident.TopicPartition) {
	byDir := map[*logDir]map[ident.TopicPartition]brokenLog{}
	d.mu.Lock()
	for _, name := range names {
		m, missing := d.notOpen.missing[name]
		if !missing || m.offsets == noOffsets {
			continue
		}
		if byDir[m.dir] == nil {
			byDir[m.dir] = map[ident.TopicPartition]brokenLog{}
		}
		byDir[m.dir][name] = m
		m.offsets = noOffsets
		d.notOpen.missing[name] = m
	}
	d.mu.Unlock()
	for _, dir := range d.dirs {
		if len(byDir[dir]) == 0 || d.checkpoint(dir) == nil {
			continue
		}
		d.mu.Lock()
		// The checkpoints could not be written, so restore the entries. Dirs.forgetMissing will
		// retry the write for each log, and return any error.
		maps.Copy(d.notOpen.missing, byDir[dir])
		d.mu.Unlock()
	}
}

// NotOpen lists the partitions that have files or checkpoint entries on this node, but no open log.
// That is the case if:
//
//   - the log is broken or missing,
//   - it exists in several directories, or
//   - only a future log exists.
func (d *Dirs) NotOpen() []ident.TopicPartition {
	d.mu.Lock()
	defer d.mu.Unlock()
	keys := slices.Collect(maps.Keys(d.broken))
	keys = slices.AppendSeq(keys, maps.Keys(d.notOpen.missing))
	keys = slices.AppendSeq(keys, maps.Keys(d.notOpen.copies))
	keys = slices.AppendSeq(keys, maps.Keys(d.futures))
	var names []ident.TopicPartition
	for _, key := range keys {
		if d.logs[key].l == nil {
			names = append(names, key)
		}
	}
	slices.SortFunc(names, ident.TopicPartition.Compare)
	return slices.Compact(names)
}

// DirMayBeMissing reports whether logs may have disappeared without a trace, because a log
// directory is new, was emptied, or is known to be gone. It stays true across restarts, until
// ForgetMissingDir is called.
func (d *Dirs) DirMayBeMissing() bool { return d.notOpen.dirMissing.Load() }

// RememberMissingDir records that the cluster metadata names a log directory that this node lacks.
// [Dirs.DirMayBeMissing] then returns true, even after a restart.
func (d *Dirs) RememberMissingDir() {
	if d.notOpen.dirMissing.Swap(true) {
		return
	}
	for _, dir := range d.dirs {
		path := filepath.Join(dir.path, logfile.DirMissingFile)
		if dir.offline() != nil {
			continue
		}
		if err := vfs.ReplaceFile(d.fs, path, nil, vfs.Synced); err != nil {
			d.slog.Warn("cannot write a file; the next start may not know that a log directory is missing", "file", path, "error", err)
		}
	}
}

// ForgetMissingDir makes DirMayBeMissing false. Call it when every replica of this node has a log
// again.
func (d *Dirs) ForgetMissingDir() {
	if !d.notOpen.dirMissing.Swap(false) {
		return
	}
	for _, dir := range d.dirs {
		path := filepath.Join(dir.path, logfile.DirMissingFile)
		if dir.offline() != nil || !vfs.Exists(d.fs, path) {
			continue
		}
		if err := errors.Join(logio.RemoveFile(d.fs, path), d.fs.SyncDir(dir.path)); err != nil {
			d.slog.Warn("cannot remove a file; the next start does it", "file", path, "error", err)
		}
	}
}

// findMissingDir records that a whole log directory may have been lost (see DirMayBeMissing) if:
//   - dir is new,
//   - dir contains the marker file logfile.DirMissingFile, or
//   - the caller knows that a directory is gone.
//
// It creates the marker file without a sync. If a power failure loses the marker of a new
// directory, the next start creates it again. That works because a directory counts as new until
// its first checkpoint, which also makes the marker durable.
func (d *Dirs) findMissingDir(dir *logDir, known bool) error {
	path := filepath.Join(dir.path, logfile.DirMissingFile)
	if dir.isNew {
		// The directory may have been emptied with "rm *", which leaves dot files such as the clean
		// shutdown marker. So do not trust the marker.
		dir.noteChanged()
	}
	if vfs.Exists(d.fs, path) {
		d.notOpen.dirMissing.Store(true)
		return nil
	}
	if !dir.isNew && !known {
		return nil
	}
	d.notOpen.dirMissing.Store(true)
	return vfs.WriteFile(d.fs, path, nil, vfs.Unsynced)
}

// HasDir reports whether this node has a log directory with the given id, online or not.
func (d *Dirs) HasDir(id [16]byte) bool {
	return slices.ContainsFunc(d.dirs, func(dir *logDir) bool { return dir.id == id })
}
