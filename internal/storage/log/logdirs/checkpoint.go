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
		d.background.saveStarts(dir)
		errs = append(errs, d.checkpoint(dir))
	}
	return errors.Join(errs...)
}

// checkpoint writes all checkpoint files of a directory.
func (d *Dirs) checkpoint(dir *logDir) error {
	return dir.allWrites.do(func() error { return d.writeCheckpoints(dir) })
}

func (d *Dirs) writeCheckpoints(dir *logDir) error {
	err := dir.offline()
	for kind := logfile.CheckpointKind(0); kind < logfile.CheckpointKinds && err == nil; kind++ {
		err = d.writeCheckpoint(dir, kind)
	}
	return err
}

// writeCheckpoint rewrites a checkpoint file if any of its offsets has changed. It first compares
// with the offsets written last, which is cheap when thousands of logs are idle.
func (d *Dirs) writeCheckpoint(dir *logDir, kind logfile.CheckpointKind) error {
	// Read the offsets under this lock. Otherwise a periodic checkpoint that had read a recovery
	// point before a truncation could overwrite the lower value that the truncation has just
	// written.
	dir.checkpoints.Lock()
	defer dir.checkpoints.Unlock()
	return d.writeCheckpointLocked(dir, kind)
}

// writeCheckpointLocked is writeCheckpoint for a caller that holds dir.checkpoints.
func (d *Dirs) writeCheckpointLocked(dir *logDir, kind logfile.CheckpointKind) error {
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
	offsets := make([]int64, len(list))
	c := dir.bounds.beginWrite(kind, func() logfile.OffsetCheckpoint {
		c := make(logfile.OffsetCheckpoint, n)
		maps.Copy(c, broken)
		for i, p := range list {
			offsets[i] = p.l.Maintenance().CheckpointOffset(kind)
			if offsets[i] >= 0 {
				c[p.l.Name()] = offsets[i]
			}
		}
		return c
	})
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
		dir.bounds.setDurable(kind, c)
		return nil
	}
	dir.written[kind] = -1 // The file has either its old or its new content.
	if again := logio.AsRetriable(err); again != nil {
		return again
	}
	d.fail(dir, err)
	return dir.offline()
}

// brokenOffsets returns the checkpoint entries of the logs that are not open. These entries must be
// preserved: without its recovery point, a log's damage would be mistaken for a torn write, and
// without its start offset the log would serve deleted records.
func (d *Dirs) brokenOffsets(dir *logDir, kind logfile.CheckpointKind) logfile.OffsetCheckpoint {
	c := logfile.OffsetCheckpoint{}
	for key, b := range d.closedLogs(dir) {
		if b.offsets[kind] >= 0 {
			c[key] = b.offsets[kind]
		}
	}
	return c
}

// syncNewNames makes the directories of new partitions durable, by syncing their parent. This must
// happen before the high watermark checkpoint shows that a new partition has records. Otherwise a
// power failure could keep the checkpoint but lose the directory, and the next start would conclude
// that an operator had removed it. The caller holds dir.checkpoints.
func (d *Dirs) syncNewNames(dir *logDir, list []placed, offsets []int64) error {
	for i, p := range list {
		if offsets[i] > 0 && p.checkpointed[logfile.HighWatermarkCheckpoint] <= 0 && p.l.Maintenance().Status().NeverFlushed {
			return d.fs.SyncDir(dir.path)
		}
	}
	return nil
}

// noneWritten is the value of logDir.written while the content of the checkpoint files is unknown.
var noneWritten = [logfile.CheckpointKinds]int{-1, -1, -1, -1}

// rewriteCheckpoints writes all checkpoint files, even if they seem unchanged. Call it after
// replacing a log that is not open: writeCheckpoint does not notice when the offsets of such a log
// change.
func (d *Dirs) rewriteCheckpoints(dir *logDir) error {
	return dir.rewrites.do(func() error {
		dir.checkpoints.Lock()
		dir.written = noneWritten
		dir.checkpoints.Unlock()
		return d.writeCheckpoints(dir)
	})
}

// checkpoints are the checkpoint files of a directory.
type checkpoints [logfile.CheckpointKinds]logfile.OffsetCheckpoint

// readCheckpoints reads the offset checkpoint files of a log directory. A damaged file is logged
// and ignored. Log recovery then takes longer, as in Apache Kafka.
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

// adoptCheckpoints remembers what the checkpoint files contain, so that startup need not rewrite
// files that are up to date. Two kinds of files are rewritten anyway:
//   - all files after an unclean stop, because they may not be durable
//   - a checkpoint without entries, because its file may be missing or damaged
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
			dir.bounds.setDurable(logfile.CheckpointKind(kind), entries)
		}
	}
}

// of returns the checkpoint entries of one partition.
func (c checkpoints) of(key ident.TopicPartition) logfile.Offsets {
	offsets := noOffsets
	for kind := range c {
		if offset, ok := c[kind][key]; ok {
			offsets[kind] = offset
		}
	}
	return offsets
}
