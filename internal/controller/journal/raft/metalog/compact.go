package metalog

import (
	"fmt"
	"path/filepath"
	"slices"

	"gregor/internal/controller/journal"
	"gregor/internal/storage/log/logfile"
)

// CheckpointFor returns the checkpoint under which to store the snapshot s, and the voters at the
// end of s. The second argument is the Raft index of the last applied entry. The snapshot must not
// extend beyond that entry. If the log already has a snapshot that is at least as new, the
// checkpoint's Index is 0.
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

// Compact makes c the newest snapshot, and drops the entries that it covers from memory. The
// snapshot's file must already be synced. Compact deletes no files; see Clean.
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

// Replace installs the snapshot file at path, which came from another node, and discards the whole
// log. The caller must have synced and verified the file.
func (l *Log) Replace(path string, c Checkpoint) error {
	// The rename is the commit point. A crash before it leaves the old log intact. After a crash
	// that follows it, Open starts from the new snapshot, and discards the segments that end before
	// the snapshot or conflict with it.
	//
	// The rename is synced before any segment is deleted. Otherwise a voter could be left with
	// neither the snapshot nor the entries that it has acknowledged.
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
	// The Raft index in c overrides the one in the snapshot file's header.
	l.snapshot, l.first = c, c.Index+1
	return l.resetToSnapshot()
}

// Clean deletes the oldest snapshots, and the segments before the oldest remaining snapshot, until
// the retention limits are met. It never deletes the newest snapshot or the records after it.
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
	var paths []string
	for _, c := range kept {
		paths = append(paths, filepath.Join(l.dir, c.Name()))
	}
	for _, base := range l.old {
		paths = append(paths, logfile.SegmentPath(l.dir, base, logfile.LogSuffix))
	}
	for _, path := range paths {
		info, err := l.fs.Stat(path)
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
