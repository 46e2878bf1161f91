package log

import (
	"io/fs"
	"math"
	"path/filepath"
	"slices"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// This file detects segments that an operator has removed by hand, typically on a full disk. If the
// affected replica became the leader, its followers would delete their own oldest records to match,
// and consumers would skip the records missing in the middle.
//
// Offsets cannot reveal the removal, because retention and compaction leave the same gaps. So a
// clean shutdown saves a list of the segments, and the next start compares the files with the list.
// The list is tied to that shutdown's clean shutdown marker, so it is ignored if Apache Kafka or an
// older release has run in between.
//
// After a crash there is no list, but the leader epoch checkpoint begins at the log start offset.
// Retention updates the checkpoint before it deletes a segment. So if the first segment begins
// later than the checkpoint, older segments were removed by hand. This test requires
// Options.EpochsShowStart, because older releases do not update the checkpoint first. For segments
// in the middle, see recover_successors.go.
//
// The missing segments are recorded in the file gregor-removed-segments, until they are back or the
// replica has accepted the loss.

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

// setMissing sets the offset ranges that are missing from the log. It writes nothing to disk. The
// caller must hold l.structure, unless the log is still being opened.
func (l *Log) setMissing(ranges []Hole) {
	l.refill.ranges = ranges
	if len(ranges) == 0 {
		l.hole.Store(nil)
		return
	}
	l.hole.Store(&Hole{ranges[0].From, ranges[len(ranges)-1].To})
}

// saveMissing writes the log's missing offset ranges to disk, for the next start. The caller must
// hold l.structure.
func (l *Log) saveMissing(ranges []Hole) error {
	if len(ranges) == 0 {
		// Save the leader epoch checkpoint first. After a crash, Open infers the log start offset
		// from it, and a stale checkpoint would make the oldest segments look missing again.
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

// missingIn compares a log's earlier segments (had) with its current ones (list), and returns the
// offset ranges that have disappeared. It ignores segments missing at the end, which only make the
// log shorter.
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

// findHole detects segments that an operator has removed, and records them in memory and in the
// file gregor-removed-segments. The names argument lists the files in the log's directory.
func (l *Log) findHole(list []*segment, names []fs.DirEntry, emptied []int64) error {
	// Look for missing segments only in the partition logs that the broker loads from its log
	// directories, for which MustExist is set. Other logs are not replicated, so their segments
	// could not be fetched again.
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
	// Save only the base offsets of the missing segments. Retention or compaction may later delete
	// the segments that still exist, and that must not look like a loss.
	had.Bases = slices.DeleteFunc(slices.Compact(slices.Clone(had.Bases)), func(base int64) bool {
		i := floor(list, base)
		return base >= h.To || i >= 0 && list[i].base == base
	})
	err := logfile.WriteHoleFile(l.fs, l.dir, l.Name().String(), had)
	// The disk may be too full to record which segments are missing. Then do not delete the segment
	// files that were found empty, so that the next Open detects the loss again.
	if logio.IsNoSpace(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return l.removeEmptied(emptied)
}

// restoreStart handles segments that an operator has removed and then put back. The start argument
// is the log start offset from before the removal. restoreStart applies it again, so that already
// deleted records in these segments do not reappear.
//
// With tiered storage, restoreStart does nothing. The argument is then only the local log start
// offset, and the real log start offset is read from the file gregor-remote-part.
func (l *Log) restoreStart(start, firstBase int64) {
	if firstBase < start && !l.remote.possible.Load() {
		l.o.LogStartOffset = max(l.o.LogStartOffset, start)
	}
}

// segmentsAtStop returns the start offset that the log had when the previous process ended. The
// result also lists the segments of that time, if they were recorded. It returns false if even the
// start offset is unknown.
func (l *Log) segmentsAtStop(list []*segment) (logfile.SegmentList, bool) {
	if had := l.o.AtStop; len(had.Bases) > 0 {
		// If a segment on disk is not in the list saved at shutdown, the list does not describe
		// this log. Somebody has copied the directory from another replica, whose segments begin at
		// other offsets.
		if slices.ContainsFunc(list, func(s *segment) bool { return !had.Contains(s.base) }) {
			return logfile.SegmentList{}, false
		}
		return had, true
	}
	// No list of segments was saved at shutdown, so infer where the first segment should begin.
	// After a clean shutdown of gregor or Apache Kafka, the leader epoch checkpoint begins at the
	// log start offset. With tiered storage nothing can be inferred, because the local segments may
	// rightly begin after the log start offset.
	epochs := l.epochs.entries()
	if !l.o.CleanShutdown && !l.o.EpochsShowStart || len(epochs) == 0 || l.remote.confirmed.Load() {
		return logfile.SegmentList{}, false
	}
	return logfile.SegmentList{Start: max(epochs[0].Start, l.o.LogStartOffset)}, true
}

// ListSegments lists the segments of a closed log. A clean shutdown saves the list, so that the
// next start can detect removed segments. In two cases the second result is false, and the list is
// not saved:
//   - The log has only one segment. If that is removed, the whole log counts as missing anyway.
//   - The log has remote segments, but the file that says so, gregor-remote-part, could not be
//     written. If the next start found the list but not that file, it would conclude that there are
//     no remote segments.
func (l Maintenance) ListSegments() (list logfile.SegmentList, needed bool) {
	list.Start = l.LocalStartOffset()
	for _, s := range *l.segments.Load() {
		list.Bases = append(list.Bases, s.base)
	}
	return list, len(list.Bases) > 1 && !l.lacksRemoteNote()
}
