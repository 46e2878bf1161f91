package logdirs

import (
	"errors"
	"maps"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// Checkpoint writes the checkpoint files now.
func (d *Dirs) Checkpoint() error {
	var errs []error
	for _, dir := range d.dirs {
		d.background.saveFollowedStarts(dir)
		errs = append(errs, d.checkpoint(dir))
	}
	return errors.Join(errs...)
}

// checkpoint writes all checkpoint files of a directory.
func (d *Dirs) checkpoint(dir *logDir) error {
	err := dir.offline()
	for kind := logfile.CheckpointKind(0); kind < logfile.CheckpointKinds && err == nil; kind++ {
		err = d.writeCheckpoint(dir, kind)
	}
	return err
}

// checkpointLowered writes the two checkpoints whose offsets a truncation must lower.
func (d *Dirs) checkpointLowered(dir *logDir) error {
	if err := d.writeCheckpoint(dir, logfile.RecoveryPointCheckpoint); err != nil {
		return err
	}
	return d.writeCheckpoint(dir, logfile.CleanerCheckpoint)
}

// writeCheckpoint writes a checkpoint file if an offset has changed. value returns the offset of a log, or -1 for none. Each
// log remembers its last checkpointed offset: most of ten thousand logs are idle.
func (d *Dirs) writeCheckpoint(dir *logDir, kind logfile.CheckpointKind) error {
	dir.checkpoints.Lock()
	defer dir.checkpoints.Unlock()
	list, broken := d.list(dir), d.brokenOffsets(dir, kind)
	n, changed := len(broken), false
	for _, p := range list {
		offset := p.l.Maintenance().CheckpointOffset(kind)
		changed = changed || offset != p.checkpointed[kind]
		if offset >= 0 {
			n++
		}
	}
	if !changed && n == dir.written[kind] {
		return nil
	}
	c := make(logfile.OffsetCheckpoint, n)
	maps.Copy(c, broken)
	offsets := make([]int64, len(list))
	for i, p := range list {
		offsets[i] = p.l.Maintenance().CheckpointOffset(kind)
		if offsets[i] >= 0 {
			c[p.l.Name()] = offsets[i]
		}
	}
	var err error
	if kind == logfile.HighWatermarkCheckpoint {
		err = d.syncNewNames(dir, list, offsets)
	}
	if err == nil {
		err = vfs.ReplaceFile(d.fs, filepath.Join(dir.path, kind.File()), c.Encode(), vfs.Synced)
	}
	if err == nil {
		for i, p := range list {
			p.checkpointed[kind] = offsets[i]
		}
		dir.written[kind] = len(c)
		return nil
	}
	if again := logio.AsRetriable(err); again != nil {
		return again
	}
	d.fail(dir, err)
	return dir.offline()
}

// brokenOffsets returns the checkpointed offsets of logs that could not be opened. They stay in the checkpoint: without the
// recovery point the next start would take damage for a torn write, and without the log start it would serve deleted records.
func (d *Dirs) brokenOffsets(dir *logDir, kind logfile.CheckpointKind) logfile.OffsetCheckpoint {
	c := logfile.OffsetCheckpoint{}
	for key, b := range d.closedLogs(dir) {
		if b.offsets[kind] >= 0 {
			c[key] = b.offsets[kind]
		}
	}
	return c
}

// syncNewNames syncs the names of new logs before a checkpoint first says that they have records. Otherwise a log that a power
// failure has taken would look like one that was removed. dir.checkpoints is held.
func (d *Dirs) syncNewNames(dir *logDir, list []placed, offsets []int64) error {
	for i, p := range list {
		if offsets[i] > 0 && p.checkpointed[logfile.HighWatermarkCheckpoint] <= 0 && p.l.Maintenance().Status().NeverFlushed {
			return d.fs.SyncDir(dir.path)
		}
	}
	return nil
}

// noneWritten is logDir.written while nothing is known about the files.
var noneWritten = [logfile.CheckpointKinds]int{-1, -1, -1, -1}

// rewriteCheckpoints writes all checkpoints. writeCheckpoint counts the logs that are not open, but does not notice when one has
// replaced another.
func (d *Dirs) rewriteCheckpoints(dir *logDir) error {
	dir.checkpoints.Lock()
	dir.written = noneWritten
	dir.checkpoints.Unlock()
	return d.checkpoint(dir)
}

// checkpoints are the checkpoint files of a directory.
type checkpoints [logfile.CheckpointKinds]logfile.OffsetCheckpoint

// readCheckpoints reads the files of offsets. A damaged file is logged and ignored: then the recovery takes longer, as with
// Apache Kafka.
func (d *Dirs) readCheckpoints(dir *logDir) (c checkpoints, err error) {
	for kind := range logfile.CheckpointKind(logfile.CheckpointKinds) {
		c[kind], err = logfile.ReadOffsetCheckpoint(d.fs, filepath.Join(dir.path, kind.File()))
		if errors.Is(err, log.ErrCorrupt) {
			d.slog.Error("ignoring a damaged checkpoint; recovery takes longer", "dir", dir.path, "error", err)
		} else if err != nil {
			return c, err
		}
	}
	return c, nil
}

// adoptCheckpoints notes what the files say, so that a start writes only those that differ from the loaded logs. That needs a clean
// stop: otherwise a file may not be on disk yet. One without entries may be missing or damaged.
func (d *Dirs) adoptCheckpoints(dir *logDir, c checkpoints) {
	dir.checkpoints.Lock()
	defer dir.checkpoints.Unlock()
	if !dir.clean || dir.changed.Load() || dir.written != noneWritten {
		return
	}
	for _, p := range d.list(dir) {
		p.checkpointed = c.of(p.l.Name())
	}
	for kind, entries := range c {
		if len(entries) > 0 {
			dir.written[kind] = len(entries)
		}
	}
}

// of returns the offsets of one log.
func (c checkpoints) of(key ident.TopicPartition) logfile.Offsets {
	offsets := noOffsets
	for kind := range c {
		if offset, ok := c[kind][key]; ok {
			offsets[kind] = offset
		}
	}
	return offsets
}
