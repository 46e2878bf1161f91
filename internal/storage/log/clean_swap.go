package log

import (
	"slices"

	"gregor/internal/storage/log/logfile"
)

// A compacted segment passes through these states, which determine the suffixes of its files.
const (
	swapDone    int32 = iota // The files have their final names.
	swapCleaned              // The files are being written, and end in .cleaned.
	swapAll                  // The files end in .swap, and supersede the old segments.
	swapIndexes              // The old segments are gone, and only the indexes still end in .swap.
)

// cleanSwap replaces the old segments with their compacted copy s. If done is false, the copy was
// not installed, for example because retention has deleted an old segment, and the caller must
// remove its files. The error is ErrCleanStopped if the log was truncated since the compaction
// began.
//
// After a crash at any step, recovery (Apache Kafka's too) arrives at either the old or the new
// state:
//
//  1. All new files are durable as .cleaned. Recovery deletes them.
//  2. They are renamed to .swap. While any .cleaned file remains, recovery deletes all new files,
//     so the last rename is the commit point.
//  3. The old files are renamed to .deleted. If recovery finds the .log.swap file, it deletes the
//     old segments in that file's offset range.
//  4. The .log.swap file gets its final name.
//  5. The indexes get their final names.
//
// A power failure can undo any subset of the renames since the last sync, so the directory is
// synced after each step.
//
// Holding structure keeps retention and truncation out. Appends continue, because mu is held only
// while the list of segments changes.
func (l *Log) cleanSwap(old []*segment, s *segment, truncations int) (done bool, err error) {
	l.structure.Lock()
	defer l.structure.Unlock()
	l.mu.Lock()
	err = l.usable()
	// Give up if the log was truncated during the compaction. The compacted segment may still
	// contain truncated records. It may also have dropped a key's value in favor of a newer record
	// that is now gone.
	if err == nil && l.truncations != truncations {
		err = ErrCleanStopped
	}
	at := indexOfAll(*l.segments.Load(), old)
	l.mu.Unlock()
	if err != nil || at < 0 {
		return false, err
	}

	suffixes := [...]string{logfile.IndexSuffix, logfile.TimeIndexSuffix, logfile.TxnIndexSuffix, logfile.LogSuffix}
	// Note now whether s has a transaction index. Once s is part of the log, s.txn.list may be
	// unloaded to save memory.
	hasTxnIndex := len(s.txn.list) > 0
	rename := func(from, to int32, suffixes ...string) error {
		for _, suffix := range suffixes {
			if suffix == logfile.TxnIndexSuffix && !hasTxnIndex {
				continue
			}
			s.swapping.Store(from)
			name := s.path(suffix)
			s.swapping.Store(to)
			if err := l.fs.Rename(name, s.path(suffix)); err != nil {
				return err
			}
		}
		return nil
	}
	if err := rename(swapCleaned, swapAll, suffixes[:]...); err != nil {
		// The .log file is renamed last, so after an error it still has the suffix .cleaned.
		// Recovery therefore keeps the old segments, and deletes the leftover files of the
		// compaction.
		return false, err
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return true, l.swapFailed(err)
	}

	// The old segments may be deleted only now that the renames to .swap are durable. Otherwise a
	// power failure could preserve a deletion but undo a rename. Recovery would then discard the
	// compacted segment as unfinished, and the records would be lost.
	l.mu.Lock()
	list := *l.segments.Load()
	// Find the old segments again, because a segment roll may have changed the list meanwhile.
	at = indexOfAll(list, old)
	for _, o := range old {
		o.retire()
	}
	l.setSegments(slices.Replace(slices.Clone(list), at, at+len(old), s))
	l.saveTxnChecksums(s)
	removed := l.forgetSnapshots(func(offset int64) bool {
		return slices.ContainsFunc(old[1:], func(s *segment) bool { return s.base == offset })
	})
	l.mu.Unlock()

	if err := l.dropSegments(old); err != nil {
		return true, l.swapFailed(err)
	}
	if err := l.removeSnapshotFiles(removed); err != nil {
		return true, l.swapFailed(err)
	}
	// Make the deletion of the old segments durable before the .log.swap file is renamed. If an old
	// segment reappears after a power failure, recovery deletes it only if the .log.swap file still
	// exists. Otherwise the old and the compacted segment would overlap.
	if err := l.fs.SyncDir(l.dir); err != nil {
		return true, l.swapFailed(err)
	}
	// Give the .log.swap file its final name, durably, before renaming the indexes. In the opposite
	// order, recovery could find the .log.swap file next to new indexes that have their final
	// names. It would take them for the old segment's indexes, and delete them.
	for _, step := range []func() error{
		func() error { return rename(swapAll, swapIndexes, logfile.LogSuffix) },
		func() error { return rename(swapIndexes, swapDone, suffixes[:3]...) },
	} {
		// Hold s.mu, so that no reader tries to open a file while it is being renamed.
		s.mu.Lock()
		err := step()
		s.mu.Unlock()
		if err == nil {
			err = l.fs.SyncDir(l.dir)
		}
		if err != nil {
			return true, l.swapFailed(err)
		}
	}
	return true, nil
}

// swapFailed takes the log offline, because its state in memory and on disk may differ. The next
// start finishes the swap.
func (l *Log) swapFailed(err error) error {
	l.slog.Error("cannot replace segments with compacted ones; the partition is offline", "dir", l.dir, "error", err)
	l.Fail(err)
	return l.Err()
}

// indexOfAll returns the index i at which list[i:] begins with the given segments. It returns -1 if
// one of them is missing, or is the active segment.
func indexOfAll(list, part []*segment) int {
	i := floor(list, part[0].base)
	if i < 0 || i+len(part) >= len(list) || !slices.Equal(list[i:i+len(part)], part) {
		return -1
	}
	return i
}
