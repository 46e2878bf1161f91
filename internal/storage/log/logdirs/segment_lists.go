package logdirs

import (
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// The file logfile.SegmentListFile lets startup detect segments that an operator has removed; see
// recover_removed.go in package log. It has two forms:
//   - After a clean stop, it lists the segments.
//   - While the broker runs, it is empty. The empty file means that every leader-epoch-checkpoint
//     is up to date. If a checkpoint then begins before its log's first segment, somebody has
//     removed segments.
//
// On a full disk, retention must delete segments even if it cannot update leader-epoch-checkpoint.
// After a crash, that would look like removed segments. So the empty file is deleted until the
// checkpoint has been updated.

// overdueEpochs tracks the logs of a directory that could not store their leader epochs.
type overdueEpochs struct {
	mu sync.Mutex
	// logs is the number of logs that could not write their leader-epoch-checkpoint. A log that has
	// since been deleted is still counted until the next start.
	logs int
	// withdrawn is true if logfile.SegmentListFile was removed because some logs have unsaved
	// leader epochs. The file is created again when all epochs are saved.
	withdrawn bool
}

// countOverdueEpochs adjusts the count of logs that could not write their leader-epoch-checkpoint.
//
// While the count is positive, logfile.SegmentListFile is removed, because that file tells the next
// start that all these checkpoints are current. It is created again when the count returns to zero.
func (d *Dirs) countOverdueEpochs(dir *logDir, change int) {
	o := &dir.overdueEpochs
	o.mu.Lock()
	defer o.mu.Unlock()
	o.logs += change
	path := filepath.Join(dir.path, logfile.SegmentListFile)
	switch {
	case o.logs > 0 && !o.withdrawn:
		o.withdrawn = d.fs.Remove(path) == nil
		// The error can be ignored. At worst, the next start wrongly reports that segments were
		// removed, and that causes no data loss.
		_ = d.fs.SyncDir(dir.path)
	case o.logs == 0 && o.withdrawn:
		o.withdrawn = false
		// If the write fails, the next start merely cannot detect removed segments.
		_ = vfs.WriteFile(d.fs, path, nil, vfs.Unsynced)
	}
}

// writeSegmentLists records the segments of the closed logs, as the last step of a clean stop.
func (d *Dirs) writeSegmentLists(dir *logDir, logs []placed, brokerEpoch int64) {
	lists := map[string]logfile.SegmentList{}
	for _, p := range logs {
		if list, needed := p.l.Maintenance().ListSegments(); needed {
			lists[filepath.Base(p.l.Dir())] = list
		}
	}
	// The next start checks the broker epoch in the file, to make sure that the file comes from the
	// latest shutdown. So do not write the file if the broker has no epoch.
	if len(lists) == 0 || brokerEpoch < 0 {
		return
	}
	path := filepath.Join(dir.path, logfile.SegmentListFile)
	if err := vfs.ReplaceFile(d.fs, path, logfile.EncodeSegmentLists(brokerEpoch, lists), vfs.Synced); err != nil {
		d.slog.Warn("cannot write a file; the next start may not notice removed segments", "file", path, "error", err)
	}
}

// takeSegmentLists reads and removes the file that lists each log's segments as of the last clean
// stop. dir.clean and dir.stopEpoch must already be set.
func (d *Dirs) takeSegmentLists(dir *logDir) error {
	path := filepath.Join(dir.path, logfile.SegmentListFile)
	b, err := logio.ReadFile(d.fs, path)
	if logio.IsNotExist(err) {
		return nil
	}
	if err != nil {
		return err
	}
	if len(b) == 0 {
		dir.epochsShowStart = true
		return nil
	}
	if dir.clean {
		dir.atStop = logfile.DecodeSegmentLists(b, dir.stopEpoch)
	}
	// The file that lists the expected segments is about to be removed. If a partition lacks some
	// of its segments, first record that in the partition's own directory. Otherwise the loss would
	// go unnoticed if this process were killed before it loads that log.
	names := slices.Sorted(maps.Keys(dir.atStop))
	logio.Parallel(len(names), d.loadThreads(dir, len(names)), func(i int) {
		d.keepListOfHole(filepath.Join(dir.path, names[i]), dir.atStop[names[i]])
	})
	return logio.RemoveFile(d.fs, path)
}

// keepListOfHole compares a partition's directory with the list of segments that it had at the last
// stop. If segments are missing, it records them in logfile.HoleFile in that directory. It ignores
// errors, because log.Open repeats the comparison.
func (d *Dirs) keepListOfHole(path string, had logfile.SegmentList) {
	entries, _ := d.fs.ReadDir(path)
	present := map[int64]bool{}
	for _, e := range entries {
		if e.Name() == logfile.HoleFile {
			return
		}
		base, suffix, ok := logfile.ParseSegmentName(e.Name())
		if !ok || suffix != logfile.LogSuffix {
			continue
		}
		if !had.Contains(base) {
			// This segment did not exist at the last stop. The directory must have been copied from
			// another replica, so the list does not apply.
			return
		}
		present[base] = true
	}
	had.Bases = slices.DeleteFunc(slices.Clone(had.Bases), func(base int64) bool { return present[base] })
	if len(present) > 0 && len(had.Bases) > 0 {
		_ = logfile.WriteHoleFile(d.fs, path, filepath.Base(path), had)
	}
}

// leaveEmptyList creates logfile.SegmentListFile as an empty file. That tells the next start that
// each log's leader-epoch-checkpoint begins at the log start offset, and so can be used to detect
// removed segments. Errors are ignored, because they only disable that detection.
func (d *Dirs) leaveEmptyList(dir *logDir) {
	if dir.epochsShowStart || dir.offline() != nil {
		return
	}
	for _, p := range d.list(dir) {
		if !dir.clean && p.l.StartOffset() > 0 && p.l.Maintenance().SaveEpochs() != nil {
			return
		}
	}
	_ = vfs.WriteFile(d.fs, filepath.Join(dir.path, logfile.SegmentListFile), nil, vfs.Unsynced)
}
