package log

import (
	"cmp"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// load reads the directory, and recovers the log after a crash.
func (l *Log) load() error {
	names, err := l.fs.ReadDir(l.dir)
	switch {
	case logio.IsNotExist(err) && l.o.MustExist:
		return ErrNoLog
	case logio.IsNotExist(err):
		return l.create()
	case err != nil:
		return err
	}
	l.flush.neverFlushed.Store(l.o.RecoveryPoint == 0)
	// An interrupted truncation leaves a marker file that ends in .tmp. Handle it now, because
	// finishSwap below deletes all .tmp files.
	if err := l.syncInterruptedTruncation(names); err != nil {
		return err
	}
	if l.o.CleanShutdown && hasFile(names, settingAsideFile) {
		l.unmarkSettingAside()
	}
	if slices.ContainsFunc(names, isUnfinished) {
		if err := l.finishSwap(names); err != nil {
			return err
		}
		if names, err = l.fs.ReadDir(l.dir); err != nil {
			return err
		}
	}
	if err := l.takeNote(names); err != nil {
		return err
	}
	if err := l.loadSuspects(names); err != nil {
		return err
	}
	if err := l.loadMirrorNote(names); err != nil {
		return err
	}
	if err := l.loadTopicID(); err != nil {
		return err
	}
	lost, err := l.openEpochs()
	if err != nil {
		return err
	}
	list, err := l.listSegments(names)
	if err != nil {
		return err
	}
	list, err = l.setAsideReplaced(list)
	if err != nil {
		return err
	}
	list, emptied := l.withoutEmptied(list)
	l.loadTxnChecksums(list, names)
	if err := l.loadRemotePart(list, names); err != nil {
		return err
	}
	// Check whether an operator has removed segment files. The evidence is in the leader epochs and
	// producer snapshots. Recovery trims both, so this check must come first.
	if err := l.findHole(list, names, emptied); err != nil {
		return err
	}
	return l.recover(list, lost || l.remote.epochsIncomplete)
}

// takeNote removes logfile.SetAsideFile from a log that is being opened. That file is written just
// before a log's directory is renamed to end in -stray. It is still there if the directory was
// renamed back, or if a crash prevented the rename.
//
// takeNote first reads the log start offset from the file, because after such a crash the
// checkpoints may no longer list the log.
func (l *Log) takeNote(names []fs.DirEntry) error {
	if !hasFile(names, logfile.SetAsideFile) {
		return nil
	}
	note, err := logfile.ReadAsideNote(l.fs, l.dir)
	if err != nil {
		return err
	}
	if l.o.RecoveryPoint == 0 {
		l.o.LogStartOffset = max(l.o.LogStartOffset, note.LogStartOffset)
	}
	return logio.RemoveFile(l.fs, filepath.Join(l.dir, logfile.SetAsideFile))
}

// create creates a new log. Its files are not synced until the first flush. If the power fails
// before then, the log may be empty or missing.
func (l *Log) create() error {
	if err := vfs.MakeDir(l.fs, filepath.Dir(l.dir)); err != nil {
		return err
	}
	if err := l.fs.MkdirAll(l.dir); err != nil {
		return err
	}
	l.flush.neverFlushed.Store(true)
	l.id = l.o.TopicID
	if l.id != [16]byte{} {
		if err := vfs.WriteFile(l.fs, filepath.Join(l.dir, logfile.PartitionMetadataFile),
			logfile.EncodePartitionMetadata(l.id), vfs.Unsynced); err != nil {
			return err
		}
	}
	l.epochs = newEpochs(l.fs, l.dir)
	l.epochs.compared.Store(true)
	return l.startEmpty(l.o.LogStartOffset)
}

// loadTopicID compares partition.metadata with the topic id in the options, and writes the file if
// it is missing.
func (l *Log) loadTopicID() error {
	path := filepath.Join(l.dir, logfile.PartitionMetadataFile)
	b, err := logio.ReadFile(l.fs, path)
	var zero [16]byte
	id, derr := logfile.DecodePartitionMetadata(path, b)
	if err == nil && derr != nil && l.o.RecoveryPoint == 0 {
		// The file is invalid, but the log was never flushed. So the file was never synced, and a
		// power failure can explain the damage.
		l.slog.Warn("partition.metadata was lost in a power failure; writing it again", "dir", l.dir, "error", derr)
		if err := logio.RemoveFile(l.fs, path); err != nil {
			return err
		}
		err = fs.ErrNotExist
	}
	switch {
	case logio.IsNotExist(err):
		l.id = l.o.TopicID
		if l.id == zero {
			return nil
		}
		return logfile.WriteTopicID(l.fs, l.dir, l.id)
	case err != nil:
		return err
	case derr != nil:
		return fmt.Errorf(
			"%w; write the topic id that kafka-topics --describe shows (version: 0, topic_id: ID), or remove the file: then the log belongs to the topic of this name",
			derr)
	}
	l.id = id
	if l.o.TopicID != zero && l.o.TopicID != l.id {
		return fmt.Errorf("%w: %s holds topic id %s, but topic %s has %s",
			logfile.ErrInconsistent, l.dir, ident.UUID(l.id).String(), l.o.Topic, ident.UUID(l.o.TopicID).String())
	}
	return nil
}

// isUnfinished reports whether a file was left by an interrupted operation, which finishSwap must
// clean up.
func isUnfinished(e fs.DirEntry) bool {
	switch filepath.Ext(e.Name()) {
	case logfile.DeletedSuffix, vfs.TmpSuffix, logfile.CleanedSuffix, logfile.SwapSuffix:
		return true
	}
	return false
}

// finishSwap cleans up after a crash during a segment deletion or a compaction:
//   - It removes the files that were about to be deleted.
//   - It removes the compacted segments that were still being written (.cleaned).
//   - It installs the finished compacted segments (.swap) in place of the old segments.
//
// cleanSwap describes the states that a crash can leave.
func (l *Log) finishSwap(names []fs.DirEntry) error {
	minCleaned := int64(-1)
	var leftovers, cleaned, swaps, undone []string
	for _, e := range names {
		name := e.Name()
		switch {
		case e.IsDir():
		case strings.HasSuffix(name, ".checkpoint"+logfile.DeletedSuffix):
			// This is a deleted snapshot of the metadata log. The controller removes those itself.
		case strings.HasSuffix(name, logfile.DeletedSuffix):
			leftovers = append(leftovers, name)
		case strings.HasSuffix(name, vfs.TmpSuffix):
			if err := logio.RemoveFile(l.fs, filepath.Join(l.dir, name)); err != nil {
				return err
			}
		case strings.HasSuffix(name, logfile.CleanedSuffix):
			if base, _, ok := logfile.ParseSegmentName(name); ok && (minCleaned < 0 || base < minCleaned) {
				minCleaned = base
			}
			cleaned = append(cleaned, name)
		case strings.HasSuffix(name, logfile.SwapSuffix):
			swaps = append(swaps, name)
		}
	}
	if err := l.removeLeftovers(leftovers); err != nil {
		return err
	}
	// Compaction marks its new segments as finished by renaming them from .cleaned to .swap. If
	// Apache Kafka has split a segment, several files must be renamed together. A remaining
	// .cleaned file shows that the renaming was interrupted, so discard the .swap files at or above
	// its offset.
	//
	// The .swap files must be durably removed before the .cleaned files. Otherwise a crash in
	// between would make the renaming look complete.
	kept := swaps[:0]
	for _, name := range swaps {
		if base, _, ok := logfile.ParseSegmentName(name); ok && minCleaned >= 0 && base >= minCleaned {
			undone = append(undone, name)
			continue
		}
		kept = append(kept, name)
	}
	for _, list := range [][]string{undone, cleaned} {
		if len(list) == 0 {
			continue
		}
		for _, name := range list {
			if err := logio.RemoveFile(l.fs, filepath.Join(l.dir, name)); err != nil {
				return err
			}
		}
		if err := l.fs.SyncDir(l.dir); err != nil {
			return err
		}
	}
	if len(kept) == 0 {
		return nil
	}
	return l.swapIn(kept, names)
}

// swapIn replaces old segments with their compacted .swap files, after a crash has interrupted that
// replacement. It works in the same order as the cleaner (see cleanSwap), so another crash is safe
// too.
func (l *Log) swapIn(swaps []string, names []fs.DirEntry) error {
	from, to := int64(-1), int64(-1)
	var logs, indexes []string
	for _, name := range swaps {
		base, suffix, ok := logfile.ParseSegmentName(strings.TrimSuffix(name, logfile.SwapSuffix))
		switch {
		case !ok || !logfile.IsSegmentSuffix(suffix):
			continue
		case suffix != logfile.LogSuffix:
			indexes = append(indexes, name)
			continue
		}
		logs = append(logs, name)
		next, _, err := logfile.LastBatchOf(l.fs, filepath.Join(l.dir, name))
		if err != nil {
			return err
		}
		if from < 0 || base < from {
			from = base
		}
		to = max(to, next, base+1)
	}
	for _, e := range names {
		if base, suffix, ok := logfile.ParseSegmentName(e.Name()); ok && logfile.IsSegmentSuffix(suffix) && base >= from && base < to {
			if err := logio.RemoveFile(l.fs, filepath.Join(l.dir, e.Name())); err != nil {
				return err
			}
		}
	}
	for _, list := range [][]string{logs, indexes} {
		if err := l.fs.SyncDir(l.dir); err != nil {
			return err
		}
		for _, name := range list {
			path := filepath.Join(l.dir, name)
			if err := l.fs.Rename(path, strings.TrimSuffix(path, logfile.SwapSuffix)); err != nil {
				return err
			}
		}
	}
	l.slog.Info("finished an interrupted compaction", "dir", l.dir, "from", from, "to", to)
	return l.fs.SyncDir(l.dir)
}

// listSegments lists the segments and snapshots, and removes indexes without a segment.
func (l *Log) listSegments(names []fs.DirEntry) ([]*segment, error) {
	var list []*segment
	bases := map[int64]bool{}
	for _, e := range names {
		base, suffix, ok := logfile.ParseSegmentName(e.Name())
		if !ok || e.IsDir() {
			continue
		}
		switch suffix {
		case logfile.LogSuffix:
			info, err := e.Info()
			if logio.IsNotExist(err) {
				continue
			}
			if err != nil {
				return nil, err
			}
			s := newSegment(l.fs, l.o.Files, l.dir, base, l.o.Config)
			s.written = info.Size()
			s.size.Store(info.Size())
			s.trust.from.Store(info.Size())
			s.createdMs = info.ModTime().UnixMilli()
			list = append(list, s)
			bases[base] = true
		case logfile.SnapshotSuffix:
			l.snapshots = append(l.snapshots, base)
		}
	}
	for _, e := range names {
		base, suffix, ok := logfile.ParseSegmentName(e.Name())
		if ok && suffix != logfile.LogSuffix && logfile.IsSegmentSuffix(suffix) && !bases[base] {
			if err := logio.RemoveFile(l.fs, filepath.Join(l.dir, e.Name())); err != nil {
				return nil, err
			}
		}
	}
	slices.SortFunc(list, func(a, b *segment) int { return cmp.Compare(a.base, b.base) })
	slices.Sort(l.snapshots)
	l.oldestSnapshots = slices.Clone(l.snapshots[:min(2, len(l.snapshots))])
	return list, nil
}

func hasFile(entries []fs.DirEntry, name string) bool {
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == name })
}
