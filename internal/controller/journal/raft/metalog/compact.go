package metalog

import (
	"fmt"
	"path/filepath"
	"slices"

	"gregor/internal/controller/journal"
)

// CheckpointFor returns the checkpoint under which s is to be stored, and the voters at its end.
// The snapshot must end with an entry at or before the Raft index applied. If the log already has a
// snapshot that is at least as new, the checkpoint's Index is 0.
func (l *Log) CheckpointFor(s journal.Snapshot, applied uint64) (Checkpoint, VoterSet, error) {
	c := Checkpoint{End: s.LastOffset + 1, Epoch: s.Epoch}
	if c.End <= l.snapshot.End {
		return c, VoterSet{}, nil
	}
	c.Index = l.IndexUpTo(c.End)
	if l.OffsetAfter(c.Index) != c.End || c.Index > applied || l.At(c.Index).Epoch != c.Epoch {
		return c, VoterSet{}, fmt.Errorf("snapshot %s: no batch that was handed over ends there", c.Name())
	}
	return c, l.votersUpTo(c.Index), nil
}

// Compact makes a snapshot the start of the table. clean removes the files.
func (l *Log) Compact(c Checkpoint) error {
	if c.Index < l.first {
		return nil
	}
	base := l.votersUpTo(c.Index)
	l.mu.Lock()
	l.entries = slices.Clone(l.entries[c.Index-l.first+1:])
	l.first = c.Index + 1
	l.snapshot = c
	l.base = base
	l.changes = slices.DeleteFunc(l.changes, func(v votersAt) bool { return v.index <= c.Index })
	l.mu.Unlock()
	if err := l.roll(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.segments) > 1 && l.segments[1].base <= c.End {
		l.segments[0].close()
		l.old = append(l.old, l.segments[0].base)
		l.segments = l.segments[1:]
	}
	return nil
}

// Replace makes another node's snapshot the start of the log, which is then empty.
func (l *Log) Replace(path string, c Checkpoint) error {
	// After the rename, openLog uses the snapshot, see otherHistory.
	if err := l.fs.Rename(path, filepath.Join(l.dir, c.Name())); err != nil {
		return err
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.adopt(c); err != nil {
		return err
	}
	l.snapshot, l.first = c, c.Index+1 // the file has the index of another node
	return l.resetToSnapshot()
}

// Clean removes the oldest snapshots, and the log before the oldest remaining one, while they exceed the retention
// configuration. The newest snapshot always stays.
func (l *Log) Clean(retentionBytes, retentionMs, nowMs int64) error {
	kept, err := ListCheckpoints(l.fs, l.dir)
	if err != nil {
		return err
	}
	for len(kept) > 1 {
		total, err := l.diskBytes(kept)
		if err != nil {
			return err
		}
		header, err := readCheckpointHeader(l.fs, filepath.Join(l.dir, kept[0].Name()))
		tooOld := err == nil && retentionMs >= 0 && nowMs-header.lastContainedMs > retentionMs
		if !tooOld && (retentionBytes < 0 || total <= retentionBytes) {
			break
		}
		if err := l.fs.Remove(filepath.Join(l.dir, kept[0].Name())); err != nil {
			return err
		}
		kept = kept[1:]
		for len(l.old) > 0 && l.nextBase() <= kept[0].End {
			if err := removeSegment(l.fs, l.dir, l.old[0]); err != nil {
				return err
			}
			l.old = l.old[1:]
		}
	}
	return l.fs.SyncDir(l.dir)
}

// nextBase returns the base offset of the second oldest segment.
func (l *Log) nextBase() int64 {
	if len(l.old) > 1 {
		return l.old[1]
	}
	return l.segments[0].base
}

func (l *Log) diskBytes(kept []Checkpoint) (total int64, err error) {
	names := make([]string, 0, len(kept)+len(l.old))
	for _, c := range kept {
		names = append(names, c.Name())
	}
	for _, base := range l.old {
		names = append(names, segmentName(base, ".log"))
	}
	for _, name := range names {
		info, err := l.fs.Stat(filepath.Join(l.dir, name))
		if err != nil {
			return 0, err
		}
		total += info.Size()
	}
	for _, s := range l.segments {
		total += s.size
	}
	return total, nil
}
