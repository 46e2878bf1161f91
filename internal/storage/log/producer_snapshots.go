package log

import (
	"bytes"
	"errors"
	"slices"
	"sort"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// When a segment is rolled, a producer snapshot is written at the base offset of the new segment.
// The file is first named OFFSET.snapshot.tmp. It loses the suffix .tmp once a flush has synced the
// records below that offset. Files that still have the suffix are removed at startup.
//
// So a snapshot that survives a power failure proves that the log below it was on disk. Recovery
// uses this proof to tell the gaps of a compacted log from lost records; see Log.lostBefore.

// lacksSnapshot reports whether the log has producer state for offset, but no snapshot for that
// offset or a later one. mu is held.
func (l *Log) lacksSnapshot(offset int64) bool {
	if n := len(l.snapshots); n > 0 {
		return l.snapshots[n-1] < offset
	}
	// A log without records needs no snapshot. Records below the log start offset count, because
	// a crash may bring them back, and only the snapshot then explains a gap after them.
	isEmpty := offset <= min(l.start.Load(), (*l.segments.Load())[0].base)
	return !isEmpty || l.producers.Len() > 0
}

// takeSnapshot writes a producer snapshot for offset, if the log lacks one. The file is not synced
// until the next flush. mu is held.
func (l *Log) takeSnapshot(offset int64) error {
	if !l.lacksSnapshot(offset) {
		return nil
	}
	// A snapshot normally has a temporary name until the records that it covers are synced. If l.fs
	// defers its fsyncs (see logio.LateSync), all records are already synced, so the snapshot gets
	// its final name at once. If a crash tears the file, its checksum reveals that.
	final := logio.SyncsLater(l.fs)
	path := logfile.SegmentPath(l.dir, offset, logfile.SnapshotSuffix)
	if !final {
		path += vfs.TmpSuffix
	}
	if err := vfs.WriteFile(l.fs, path, logfile.EncodeSnapshot(l.producers.Snapshot()), vfs.Unsynced); err != nil {
		_ = logio.RemoveFile(l.fs, path)
		return err
	}
	l.snapshots = append(l.snapshots, offset)
	if !final {
		l.unsyncedSnapshots = append(l.unsyncedSnapshots, offset)
	}
	return nil
}

// takeSnapshotAgain writes a producer snapshot during recovery, unless an identical file exists.
// The existing file is worth keeping: it proves that the records below offset were synced (see
// lostBefore).
func (l *Log) takeSnapshotAgain(offset int64) error {
	old, err := logio.ReadFile(l.fs, logfile.SegmentPath(l.dir, offset, logfile.SnapshotSuffix))
	if err == nil && bytes.Equal(old, logfile.EncodeSnapshot(l.producers.Snapshot())) {
		l.snapshots = append(l.snapshots, offset)
		return nil
	}
	return l.takeSnapshot(offset)
}

// keepSnapshots syncs the producer snapshots at the given offsets, and removes their .tmp suffix.
// The caller must have synced the records that they cover. A missing file is not an error, because
// a concurrent truncation may have deleted it.
func (l *Log) keepSnapshots(offsets []int64) error {
	if len(offsets) == 0 {
		return nil
	}
	// Recovery takes a snapshot as proof that all segments below it are complete, so their
	// directory entries must be durable first.
	if err := l.fs.SyncDir(l.dir); err != nil {
		return err
	}
	return syncEach(offsets, func(offset int64) error {
		path := logfile.SegmentPath(l.dir, offset, logfile.SnapshotSuffix)
		err := logio.SyncFileIfThere(l.fs, path+vfs.TmpSuffix)
		if err == nil {
			err = l.fs.Rename(path+vfs.TmpSuffix, path)
		}
		if err != nil && !logio.IsNotExist(err) {
			return err
		}
		l.flush.dirty.Store(true)
		return nil
	})
}

// snapshotsAt returns a copy of the snapshot offsets, and whether the snapshot at offset is still
// unsynced. mu is held.
func (l *Log) snapshotsAt(offset int64) (all []int64, unsynced bool) {
	return slices.Clone(l.snapshots), slices.Contains(l.unsyncedSnapshots, offset)
}

// addSnapshot adds the offset of an existing snapshot file to l.snapshots. mu is held.
func (l *Log) addSnapshot(offset int64) {
	if i, found := slices.BinarySearch(l.snapshots, offset); !found {
		l.snapshots = slices.Insert(l.snapshots, i, offset)
	}
}

// readSnapshot reads the producer snapshot at offset, under its temporary or its final name.
func (l *Log) readSnapshot(offset int64) ([]logfile.SnapshotEntry, error) {
	path := logfile.SegmentPath(l.dir, offset, logfile.SnapshotSuffix)
	b, err := logio.ReadFile(l.fs, path+vfs.TmpSuffix)
	if logio.IsNotExist(err) {
		b, err = logio.ReadFile(l.fs, path)
	}
	if err != nil {
		return nil, err
	}
	return logfile.DecodeSnapshot(path, b)
}

// mayBePlaceholder reports whether the producer snapshot at offset may be empty although
// transactions were open. If Apache Kafka finds no snapshots after a clean stop, it writes empty
// placeholders for the last two segments. All real snapshots are written later, so only a log's two
// oldest snapshots can be placeholders.
func (l *Log) mayBePlaceholder(offset int64) bool {
	if !slices.Contains(l.oldestSnapshots, offset) {
		return false
	}
	entries, _ := l.readSnapshot(offset) // An unreadable snapshot is treated like an empty one.
	return len(entries) == 0
}

// mayHideTransactions reports whether recovery must skip the producer snapshot at offset. Apache
// Kafka sometimes writes an empty snapshot although transactions are open. Recovering from it would
// leave these transactions out of the indexes of aborted transactions.
//
// An empty snapshot can also be correct, and skipping it is costly, because older segments must
// then be read. So it is skipped only if the log is known to have transactions, or has a
// transactional batch after offset.
func (l *Log) mayHideTransactions(offset int64) bool {
	list := *l.segments.Load()
	i := floor(list, offset)
	if i <= 0 || list[i].base != offset || !l.mayBePlaceholder(offset) {
		return false
	}
	known := func(s *segment) bool { return s.trust.transactional.Load() || s.savedTxns.segmentBytes > 0 }
	return slices.ContainsFunc(list, known) || slices.ContainsFunc(list[i:], (*segment).hasTransactionalBatch)
}

// hasTransactionalBatch reports whether the segment contains a transactional batch before its first
// invalid header. To be safe, it returns true after an I/O error.
func (s *segment) hasTransactionalBatch() bool {
	f, err := s.acquire()
	if err != nil {
		return true
	}
	defer f.release()
	size := s.size.Load()
	reached, err := logfile.EachHeader(f, logfile.LookupChunk, 0, size, func(b record.Batch) bool { return !b.IsTransactional() })
	return reached < size && !record.IsBadBatch(err)
}

// removeSnapshots deletes each snapshot whose offset satisfies the predicate. mu is held.
func (l *Log) removeSnapshots(which func(offset int64) bool) error {
	return l.removeSnapshotFiles(l.forgetSnapshots(which))
}

// forgetSnapshots is like removeSnapshots, but changes only the lists in memory. It returns the
// offsets of the snapshots, whose files the caller must delete. mu is held.
func (l *Log) forgetSnapshots(which func(offset int64) bool) (removed []int64) {
	l.snapshots = slices.DeleteFunc(slices.Clone(l.snapshots), func(offset int64) bool {
		is := which(offset)
		if is {
			removed = append(removed, offset)
		}
		return is
	})
	l.unsyncedSnapshots = slices.DeleteFunc(slices.Clone(l.unsyncedSnapshots), which)
	return removed
}

// removeSnapshotFiles deletes the producer snapshots at the given offsets. A concurrent flush may
// rename OFFSET.snapshot.tmp to OFFSET.snapshot. Deleting the .tmp name first ensures that the file
// cannot escape both deletions.
func (l *Log) removeSnapshotFiles(offsets []int64) error {
	for _, offset := range offsets {
		path := logfile.SegmentPath(l.dir, offset, logfile.SnapshotSuffix)
		for _, name := range [...]string{path + vfs.TmpSuffix, path} {
			if err := logio.RemoveFile(l.fs, name); err != nil {
				return err
			}
		}
		l.flush.dirty.Store(true)
	}
	return nil
}

// restoreSnapshot loads the producer state from the newest usable snapshot at or below end, and
// deletes damaged snapshots. It returns the offset from which the caller must replay the batches,
// which is the local start offset if there is no snapshot.
func (l *Log) restoreSnapshot(end int64) (int64, error) {
	expired := l.config.Load().producersExpiredAt(l.now().UnixMilli())
	for {
		i := sort.Search(len(l.snapshots), func(i int) bool { return l.snapshots[i] > end }) - 1
		for i >= 0 && l.mayHideTransactions(l.snapshots[i]) {
			i--
		}
		if i < 0 {
			from := max(l.start.Load(), (*l.segments.Load())[0].base)
			l.producers.Reset()
			return min(from, end), nil
		}
		offset := l.snapshots[i]
		entries, err := l.readSnapshot(offset)
		if err == nil {
			l.producers.Restore(entries, expired)
			l.noteRestored(&l.producers, offset)
			return offset, nil
		}
		if !errors.Is(err, ErrCorrupt) {
			return 0, err
		}
		l.slog.Warn("ignoring a damaged producer snapshot", "error", err)
		if err := l.removeSnapshots(func(o int64) bool { return o == offset }); err != nil {
			return 0, err
		}
	}
}
