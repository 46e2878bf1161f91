package logdirs

import (
	"maps"
	"slices"
	"sync"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
)

// A truncation lowers a log's recovery point and compaction progress. Before the truncation changes
// a file, the checkpoints on disk must not show more than the lowered offsets. Usually they do not,
// because only the newest records diverge, and those were never flushed. The truncation then needs
// no write, and does not wait for the writes of others.
//
// Otherwise the checkpoint is rewritten. Each write has the offsets of all logs of the directory,
// so all truncations that have waited for one write share the next.
//
// A truncation below the log start offset lowers that offset too. Its checkpoint is rewritten after
// the records are gone, so that a crash in between does not bring deleted records back.

// loweredKinds are the checkpoints whose offsets a truncation can lower.
var loweredKinds = [...]logfile.CheckpointKind{logfile.RecoveryPointCheckpoint, logfile.CleanerCheckpoint, logfile.LogStartCheckpoint}

// checkpointBounds holds the highest entries that a start after a crash could find in the
// checkpoint files of loweredKinds.
type checkpointBounds struct {
	// mu is never held during I/O. A writer holds mu while it reads the offsets of the logs and
	// raises the bounds. A truncation first lowers its offset, and then reads the bound. So either
	// the writer reads the lowered offset, or the truncation sees the raised bound.
	mu sync.Mutex
	// highest has a nil map while the content of a file is unknown. Its keys are names and not
	// logs, because a new log inherits the entry of an earlier log with the same name.
	highest checkpoints
}

// beginWrite calls collect for the entries of a new checkpoint, and returns them. Until the write
// has succeeded, a crash may leave either the old or the new file.
func (b *checkpointBounds) beginWrite(kind logfile.CheckpointKind, collect func() logfile.OffsetCheckpoint) logfile.OffsetCheckpoint {
	b.mu.Lock()
	defer b.mu.Unlock()
	entries := collect()
	if highest := b.highest[kind]; highest != nil {
		for name, offset := range entries {
			highest[name] = max(highest[name], offset)
		}
	}
	return entries
}

// setDurable records the durable content of a checkpoint file.
func (b *checkpointBounds) setDurable(kind logfile.CheckpointKind, entries logfile.OffsetCheckpoint) {
	if !slices.Contains(loweredKinds[:], kind) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.highest[kind] = maps.Clone(entries)
}

// mayExceed reports whether a crash could leave an entry for name that is above offset.
func (b *checkpointBounds) mayExceed(kind logfile.CheckpointKind, name ident.TopicPartition, offset int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.highest[kind] == nil || b.highest[kind][name] > max(offset, 0)
}

// checkpointLowered implements [log.Options.Lowered].
func (d *Dirs) checkpointLowered(dir *logDir, l *log.Log) error {
	for _, kind := range loweredKinds {
		if err := d.lowerCheckpoint(dir, kind, l); err != nil {
			return err
		}
	}
	return nil
}

func (d *Dirs) lowerCheckpoint(dir *logDir, kind logfile.CheckpointKind, l *log.Log) error {
	offset := l.Maintenance().CheckpointOffset(kind)
	if kind == logfile.LogStartCheckpoint {
		offset = l.StartOffset() // The next entry may be lower, but any up to the start is right.
	}
	if !dir.bounds.mayExceed(kind, l.Name(), offset) {
		return nil
	}
	dir.checkpoints.Lock()
	defer dir.checkpoints.Unlock()
	// Another write may have saved the lowered offset while this call waited for the lock.
	if !dir.bounds.mayExceed(kind, l.Name(), offset) {
		return nil
	}
	return d.writeCheckpointLocked(dir, kind)
}

// checkpointStartOfFailed saves the start offset of a failed log, if the checkpoint may have a
// higher one. The log may have failed in the truncation that lowered the offset.
func (d *Dirs) checkpointStartOfFailed(key ident.TopicPartition, b brokenLog) error {
	const kind = logfile.LogStartCheckpoint
	if !b.offsetsFromMemory || !b.dir.bounds.mayExceed(kind, key, b.offsets[kind]) {
		return nil
	}
	return d.rewriteCheckpoints(b.dir)
}
