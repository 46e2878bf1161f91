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

// A full disk must not stop the deletion of segments, although the leader epochs cannot be stored then. But beside the empty list of
// segments, old epochs look like removed segments after a crash (recover_removed.go). So that list is withdrawn until they are stored.

// overdueEpochs is that state of a log directory.
type overdueEpochs struct {
	mu        sync.Mutex
	logs      int  // whose epochs are overdue; a log that is deleted meanwhile counts until the next start
	withdrawn bool // the directory had the empty list
}

// countOverdueEpochs changes the number of logs with overdue epochs, and removes or restores the empty list.
func (d *Dirs) countOverdueEpochs(dir *logDir, change int) {
	o := &dir.overdueEpochs
	o.mu.Lock()
	defer o.mu.Unlock()
	o.logs += change
	path := filepath.Join(dir.path, logfile.SegmentListFile)
	switch {
	case o.logs > 0 && !o.withdrawn:
		o.withdrawn = d.fs.Remove(path) == nil
		_ = d.fs.SyncDir(dir.path) // after an error a start may report a false hole, which deletes nothing
	case o.logs == 0 && o.withdrawn:
		o.withdrawn = false
		_ = vfs.WriteFile(d.fs, path, nil, vfs.Unsynced) // after an error the next start only knows less
	}
}

// writeSegmentLists is the last step of a clean stop. A log with one segment needs no list: without that it is missing.
func (d *Dirs) writeSegmentLists(dir *logDir, logs []placed, brokerEpoch int64) {
	lists := map[string]logfile.SegmentList{}
	for _, p := range logs {
		if list, needed := p.l.Maintenance().ListSegments(); needed {
			lists[filepath.Base(p.l.Dir())] = list
		}
	}
	if len(lists) == 0 || brokerEpoch < 0 { // other stops have the epoch -1 too
		return
	}
	path := filepath.Join(dir.path, logfile.SegmentListFile)
	if err := vfs.ReplaceFile(d.fs, path, logfile.EncodeSegmentLists(brokerEpoch, lists), vfs.Synced); err != nil {
		d.slog.Warn("cannot write a file; the next start may not notice removed segments", "file", path, "error", err)
	}
}

// takeSegmentLists reads and removes the lists of the last stop. The marker of that stop has been read.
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
	// The start may be killed before it has loaded a log, and the next one has neither the marker nor the lists.
	names := slices.Sorted(maps.Keys(dir.atStop))
	logio.Parallel(len(names), d.loadThreads(dir, len(names)), func(i int) {
		d.keepListOfHole(filepath.Join(dir.path, names[i]), dir.atStop[names[i]])
	})
	return logio.RemoveFile(d.fs, path)
}

// keepListOfHole gives a partition's directory its own list if segments are missing there. findHole deals with it, and with any error.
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
			return // see segmentsAtStop
		}
		present[base] = true
	}
	had.Bases = slices.DeleteFunc(slices.Clone(had.Bases), func(base int64) bool { return present[base] })
	if len(present) > 0 && len(had.Bases) > 0 {
		_ = logfile.WriteHoleFile(d.fs, path, filepath.Base(path), had)
	}
}

// leaveEmptyList tells the next start that the leader epochs of all logs show where they start. After an error that start only knows less.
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
