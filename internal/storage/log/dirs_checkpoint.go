package log

import (
	"errors"
	"maps"
	"path/filepath"

	"gregor/internal/base/vfs"
)

// Checkpoint writes the checkpoint files now.
func (d *Dirs) Checkpoint() error {
	var errs []error
	for _, dir := range d.dirs {
		d.background.saveFollowedStarts(dir)
		errs = append(errs, d.checkpoint(dir, true))
	}
	return errors.Join(errs...)
}

// checkpoint writes the checkpoints of a directory: all, or only the high watermarks.
func (d *Dirs) checkpoint(dir *logDir, all bool) error {
	if err := dir.offline(); err != nil {
		return err
	}
	err := d.checkpointHighWatermarks(dir)
	if all && err == nil {
		if err = d.checkpointRecovery(dir); err == nil {
			if err = d.checkpointStarts(dir); err == nil {
				err = d.checkpointCleaner(dir)
			}
		}
	}
	return err
}

// checkpointKind is one of the files with an offset for each log of a directory.
type checkpointKind int

const (
	highWatermarkCheckpoint checkpointKind = iota
	recoveryPointCheckpoint
	logStartCheckpoint
	cleanerCheckpoint
	checkpointKinds = 4
)

func (k checkpointKind) file() string {
	return [...]string{highWatermarkCheckpointFile, recoveryPointCheckpointFile, logStartCheckpointFile, cleanerCheckpointFile}[k]
}

func (d *Dirs) checkpointHighWatermarks(dir *logDir) error {
	return d.writeCheckpoint(dir, highWatermarkCheckpoint, (*Log).HighWatermark)
}

func (d *Dirs) checkpointRecovery(dir *logDir) error {
	return d.writeCheckpoint(dir, recoveryPointCheckpoint, (*Log).checkpointedPoint)
}

// gap is a range of offsets without records.
type gap struct{ from, to int64 }

// checkpointedPoint is the recovery point for the checkpoint. After a truncation inside a gap of a compacted log, the log may
// end before the recovery point. A start would then take records that are appended later for flushed ones, so the checkpoint
// gets the end of the last record.
func (l *Log) checkpointedPoint() int64 {
	point := l.RecoveryPoint()
	if g := l.gap.Load(); g != nil && point <= g.to {
		return min(point, g.from)
	}
	return point
}

// noteGap stores the gap at the end of a truncated log. It is called before the truncation lowers the recovery point. mu is
// held.
func (l *Log) noteGap(from, to int64) {
	if g := l.gap.Load(); g != nil && l.RecoveryPoint() <= g.to {
		from = min(from, g.from)
	}
	l.gap.Store(&gap{from, to})
}

func (d *Dirs) checkpointStarts(dir *logDir) error {
	return d.writeCheckpoint(dir, logStartCheckpoint, (*Log).checkpointedStart)
}

// checkpointedStart is the log start for the checkpoint; -1 if the first segment tells it. With tiered storage it never does: Apache
// Kafka then takes a missing line for 0.
func (l *Log) checkpointedStart() int64 {
	start := l.StartOffset()
	// An empty log has no leader epochs, so without its line the next start would suspect a remote part.
	emptied := l.o.Tiered && start > 0 && start == l.EndOffset()
	if start > (*l.segments.Load())[0].base || l.remote.possible.Load() || emptied {
		return start
	}
	return -1
}

// writeCheckpoint writes a checkpoint file if an offset has changed. value returns the offset of a log, or -1 for none. Each
// log remembers its last checkpointed offset: most of ten thousand logs are idle.
func (d *Dirs) writeCheckpoint(dir *logDir, kind checkpointKind, value func(*Log) int64) error {
	dir.checkpoints.Lock()
	defer dir.checkpoints.Unlock()
	list, broken := d.list(dir), d.brokenOffsets(dir, kind)
	n, changed := len(broken), false
	for _, p := range list {
		offset := value(p.l)
		changed = changed || offset != p.l.checkpointed[kind]
		if offset >= 0 {
			n++
		}
	}
	if !changed && n == dir.written[kind] {
		return nil
	}
	c := make(offsetCheckpoint, n)
	maps.Copy(c, broken)
	offsets := make([]int64, len(list))
	for i, p := range list {
		offsets[i] = value(p.l)
		if offsets[i] >= 0 {
			c[partitionKey{p.l.Topic(), p.l.Partition()}] = offsets[i]
		}
	}
	var err error
	if kind == highWatermarkCheckpoint {
		err = d.syncNewNames(dir, list, offsets)
	}
	if err == nil {
		err = vfs.ReplaceFile(d.fs, filepath.Join(dir.path, kind.file()), c.encode(), vfs.Synced)
	}
	if err == nil {
		for i, p := range list {
			p.l.checkpointed[kind] = offsets[i]
		}
		dir.written[kind] = len(c)
		return nil
	}
	if again := retriable(err); again != nil {
		return again
	}
	d.fail(dir, err)
	return dir.offline()
}

// brokenOffsets returns the checkpointed offsets of logs that could not be opened. They stay in the checkpoint: without the
// recovery point the next start would take damage for a torn write, and without the log start it would serve deleted records.
func (d *Dirs) brokenOffsets(dir *logDir, kind checkpointKind) offsetCheckpoint {
	c := offsetCheckpoint{}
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
		if offsets[i] > 0 && p.l.checkpointed[highWatermarkCheckpoint] <= 0 && p.l.flush.neverFlushed.Load() {
			return d.fs.SyncDir(dir.path)
		}
	}
	return nil
}

// noneWritten is logDir.written while nothing is known about the files.
var noneWritten = [checkpointKinds]int{-1, -1, -1, -1}

// rewriteCheckpoints writes all checkpoints. writeCheckpoint counts the logs that are not open, but does not notice when one has
// replaced another.
func (d *Dirs) rewriteCheckpoints(dir *logDir) error {
	dir.checkpoints.Lock()
	dir.written = noneWritten
	dir.checkpoints.Unlock()
	return d.checkpoint(dir, true)
}

// checkpoints are the checkpoint files of a directory.
type checkpoints [checkpointKinds]offsetCheckpoint

// readCheckpoints reads the files of offsets. A damaged file is logged and ignored: then the recovery takes longer, as with
// Apache Kafka.
func (d *Dirs) readCheckpoints(dir *logDir) (c checkpoints, err error) {
	for kind := range checkpointKind(checkpointKinds) {
		c[kind], err = readOffsetCheckpoint(d.fs, filepath.Join(dir.path, kind.file()))
		if errors.Is(err, ErrCorrupt) {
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
		p.l.checkpointed = c.of(partitionKey{p.l.Topic(), p.l.Partition()})
	}
	for kind, entries := range c {
		if len(entries) > 0 {
			dir.written[kind] = len(entries)
		}
	}
}

// of returns the offsets of one log.
func (c checkpoints) of(key partitionKey) [checkpointKinds]int64 {
	offsets := noOffsets
	for kind := range c {
		if offset, ok := c[kind][key]; ok {
			offsets[kind] = offset
		}
	}
	return offsets
}
