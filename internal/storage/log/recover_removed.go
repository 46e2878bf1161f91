package log

import (
	"io/fs"
	"math"
	"path/filepath"
	"slices"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// On a full disk, an operator may remove segments by hand. The result looks like a log after
// retention or compaction. If such a replica became the leader, its followers would delete their
// oldest records too, and consumers would skip the records missing in the middle.
//
// Offsets cannot reveal the removal, because a compacted log has gaps, even on a follower that has
// never compacted. So a clean stop lists the segments, and the next start compares them with the
// list. The list is valid only together with the clean shutdown marker of the same stop, and so not
// if Apache Kafka or an older release has run in between.
//
// After a crash, the leader epochs reveal that the oldest segments are missing: they begin at the
// log start offset, and retention saves them before it deletes a segment. Older releases do not
// save them first, so this evidence is used only with Options.EpochsShowStart. For segments in the
// middle, see recover_successors.go.
//
// The log records the missing segments in its hole file, until they are back or the replica has
// accepted the loss.

// Hole is a range of offsets [From, To) whose segments an operator has removed.
type Hole struct{ From, To int64 }

// Hole returns the range from the first to the last missing offset, or false if no segment is
// missing.
func (l *Log) Hole() (Hole, bool) {
	h := l.hole.Load()
	if h == nil {
		return Hole{}, false
	}
	return *h, true
}

// ForgetHole accepts the loss of the missing segments, so that the log counts as complete again.
func (l *Log) ForgetHole() error {
	l.structure.Lock()
	defer l.structure.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	return l.missNothingBelow(math.MaxInt64)
}

// setMissing replaces the missing ranges in memory. Log.structure is held, or the log is being
// opened.
func (l *Log) setMissing(ranges []Hole) {
	l.refill.ranges = ranges
	if len(ranges) == 0 {
		l.hole.Store(nil)
		return
	}
	l.hole.Store(&Hole{ranges[0].From, ranges[len(ranges)-1].To})
}

// saveMissing stores the missing ranges for the next start. Log.structure is held.
func (l *Log) saveMissing(ranges []Hole) error {
	if len(ranges) == 0 {
		// Save the leader epochs first. After a crash, stale epochs would make Open report the
		// segments as missing again.
		if err := l.trySaveEpochs(); err != nil {
			return err
		}
		return l.removeHoleFile()
	}
	had := logfile.SegmentList{Start: min(ranges[0].From, l.LocalStartOffset())}
	for _, r := range ranges {
		had.Bases = append(had.Bases, r.From)
	}
	return logfile.WriteHoleFile(l.fs, l.dir, l.Name().String(), had)
}

func (l *Log) removeHoleFile() error {
	if err := l.forgetSuccessors(); err != nil {
		return err
	}
	if err := logio.RemoveFile(l.fs, filepath.Join(l.dir, logfile.HoleFile)); err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

// missingIn returns the offset ranges whose segments have disappeared. The had argument contains
// the earlier segments, and the list argument the current segments. Segments missing at the end are
// not reported; they only make the log shorter.
func missingIn(had logfile.SegmentList, list []*segment) (ranges []Hole) {
	if had.Start < list[0].base {
		ranges = append(ranges, Hole{had.Start, list[0].base})
	}
	for _, base := range had.Bases {
		i := floor(list, base)
		if i < 0 || i == len(list)-1 || list[i].base == base || list[i+1].base <= had.Start {
			continue
		}
		if n := len(ranges); n == 0 || ranges[n-1].To != list[i+1].base {
			ranges = append(ranges, Hole{max(base, had.Start), list[i+1].base})
		}
	}
	return ranges
}

// findHole detects removed segments, and records them in memory and in the hole file. names lists
// the log's directory.
func (l *Log) findHole(list []*segment, names []fs.DirEntry, emptied []int64) error {
	// MustExist is set for the logs that package logdirs loads. Other logs have no replica that
	// could fetch missing segments.
	if len(list) == 0 || !l.o.MustExist {
		return nil
	}
	path, name := filepath.Join(l.dir, logfile.HoleFile), l.Name().String()
	had, known := l.segmentsAtStop(list)
	if len(had.Bases) == 0 {
		had.Bases = l.missingSuccessors(list)
	}
	had.Bases = slices.Concat(had.Bases, emptied)
	slices.Sort(had.Bases)
	if !known && len(had.Bases) > 0 {
		had.Start = max(min(list[0].base, had.Bases[0]), l.o.LogStartOffset)
		known = true
	}
	noted := hasFile(names, logfile.HoleFile)
	if noted {
		b, err := logio.ReadFile(l.fs, path)
		if err != nil {
			return err
		}
		if earlier, ok := logfile.DecodeSegmentLists(b, -1)[name]; ok {
			had, known = logfile.SegmentList{Start: earlier.Start, Bases: slices.Concat(earlier.Bases, had.Bases)}, true
			slices.Sort(had.Bases)
			l.restoreStart(earlier.Start, list[0].base)
		}
	}
	if known {
		l.setMissing(missingIn(had, list))
	}
	h, found := l.Hole()
	if !found {
		if err := l.removeEmptied(emptied); err != nil || !noted {
			return err
		}
		return l.removeHoleFile()
	}
	l.slog.Warn(
		"segments of a log were removed; if other replicas have the records, they are copied from there; if this is the only replica, "+
			"stop the broker and put the segments back; to free space, use kafka-delete-records or a shorter retention",
		"dir", l.dir, "from", h.From, "to", h.To)
	l.noteCut()
	// Record only the missing segments, because retention and compaction may rightly remove the
	// others.
	had.Bases = slices.DeleteFunc(slices.Compact(slices.Clone(had.Bases)), func(base int64) bool {
		i := floor(list, base)
		return base >= h.To || i >= 0 && list[i].base == base
	})
	err := logfile.WriteHoleFile(l.fs, l.dir, l.Name().String(), had)
	// If the disk is too full to record the loss, keep the emptied segment files, so that the next
	// Open detects it again.
	if logio.IsNoSpace(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return l.removeEmptied(emptied)
}

// restoreStart handles segments that an operator has removed and then put back. It reapplies the
// start offset that was saved in gregor-removed-segments, so that deleted records stay deleted. It
// does nothing with tiered storage: that file then has only the local start offset, and the log
// start offset comes from gregor-remote-part.
func (l *Log) restoreStart(start, firstBase int64) {
	if firstBase < start && !l.remote.possible.Load() {
		l.o.LogStartOffset = max(l.o.LogStartOffset, start)
	}
}

// segmentsAtStop returns the start offset and, if known, the segments that the log had when the
// previous process ended. It returns false if there is no evidence.
func (l *Log) segmentsAtStop(list []*segment) (logfile.SegmentList, bool) {
	if had := l.o.AtStop; len(had.Bases) > 0 {
		// A segment that is not in the list means that the directory was copied from another
		// replica, whose segments begin at other offsets.
		if slices.ContainsFunc(list, func(s *segment) bool { return !had.Contains(s.base) }) {
			return logfile.SegmentList{}, false
		}
		return had, true
	}
	// There is no list of segments, so use the leader epoch checkpoint. After a clean stop of
	// gregor or Apache Kafka, its first entry is at the log start offset. That does not help with
	// tiered storage, where the local segments may begin later.
	epochs := l.epochs.entries()
	if !l.o.CleanShutdown && !l.o.EpochsShowStart || len(epochs) == 0 || l.remote.confirmed.Load() {
		return logfile.SegmentList{}, false
	}
	return logfile.SegmentList{Start: max(epochs[0].Start, l.o.LogStartOffset)}, true
}

// ListSegments lists the segments of a closed log. A clean stop saves the list, so that the next
// start can detect removed segments. needed is false in two cases:
//   - The log has one segment. If that is removed, the whole log counts as missing anyway.
//   - The file gregor-remote-part could not be written. If the next start found a list but not that
//     file, it would conclude that the log has no remote segments.
func (l Maintenance) ListSegments() (list logfile.SegmentList, needed bool) {
	list.Start = l.LocalStartOffset()
	for _, s := range *l.segments.Load() {
		list.Bases = append(list.Bases, s.base)
	}
	return list, len(list.Bases) > 1 && !l.lacksRemoteNote()
}
