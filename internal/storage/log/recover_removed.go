package log

import (
	"io/fs"
	"math"
	"path/filepath"
	"slices"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// On a full disk an operator may remove segments by hand. What is left looks like a log after retention or compaction. If it led,
// the other replicas would delete the oldest records too, and consumers would skip those in the middle.
//
// Offsets cannot show the difference: a compacted log has gaps, also on a follower that has never compacted. So a clean stop lists
// the segments, and the next start compares. The list counts only beside the marker of the same stop, so not if Apache Kafka or
// an older version has run in between.
//
// After a crash the leader epochs show that the oldest segments are missing: they begin at the log start, and retention stores them before
// it deletes a segment. Older versions do not, so this counts only beside an empty list, which a start leaves and which they remove.
// Segments in the middle are missed by those before them, see file_successors.go.
//
// The log then keeps its own part of the list, until the segments are back or the replica has dealt with the loss.

// Hole is the range of offsets from the first to the last record that was removed by hand. To is not in it.
type Hole struct{ From, To int64 }

// Hole returns what the log lacks because segments were removed; false if it is whole.
func (l *Log) Hole() (Hole, bool) {
	h := l.hole.Load()
	if h == nil {
		return Hole{}, false
	}
	return *h, true
}

// ForgetHole makes the log count as whole.
func (l *Log) ForgetHole() error {
	l.structure.Lock()
	defer l.structure.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	return l.missNothingBelow(math.MaxInt64)
}

// setMissing replaces the missing ranges in memory. structure is held, or the log is being opened.
func (l *Log) setMissing(ranges []Hole) {
	l.refill.ranges = ranges
	if len(ranges) == 0 {
		l.hole.Store(nil)
		return
	}
	l.hole.Store(&Hole{ranges[0].From, ranges[len(ranges)-1].To})
}

// saveMissing stores the missing ranges for the next start. structure is held.
func (l *Log) saveMissing(ranges []Hole) error {
	if len(ranges) == 0 {
		if err := l.trySaveEpochs(); err != nil { // they would show the hole again after a crash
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

// missingIn returns the ranges that a log with these segments lacks. Missing last segments are no hole: the log is only shorter.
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

// findHole compares the segments with those that the log has had. names are the files in its directory.
func (l *Log) findHole(list []*segment, names []fs.DirEntry, emptied []int64) error {
	if len(list) == 0 || !l.o.MustExist { // only the logs of Dirs have replicas that deal with holes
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
	l.slog.Warn("segments of a log were removed; if other replicas have the records, they are copied from there; if this is the only replica, "+
		"stop the broker and put the segments back; to free space, use kafka-delete-records or a shorter retention",
		"dir", l.dir, "from", h.From, "to", h.To)
	l.noteCut()
	// Only the missing ones: retention and compaction may remove others.
	had.Bases = slices.DeleteFunc(slices.Compact(slices.Clone(had.Bases)), func(base int64) bool {
		i := floor(list, base)
		return base >= h.To || i >= 0 && list[i].base == base
	})
	err := logfile.WriteHoleFile(l.fs, l.dir, l.Name().String(), had)
	if logio.IsNoSpace(err) { // the other traces stay for the next start
		return nil
	}
	if err != nil {
		return err
	}
	return l.removeEmptied(emptied)
}

// restoreStart keeps records deleted that were below the log start when their segment, which is back now, was removed. With
// tiered storage the list has only the local start, and the note has the log start.
func (l *Log) restoreStart(start, firstBase int64) {
	if firstBase < start && !l.remote.possible.Load() {
		l.o.LogStartOffset = max(l.o.LogStartOffset, start)
	}
}

// segmentsAtStop returns what the last stop has left; false if that is unknown.
func (l *Log) segmentsAtStop(list []*segment) (logfile.SegmentList, bool) {
	if had := l.o.AtStop; len(had.Bases) > 0 {
		// If the log has a segment that is not in the list, it is a copy of another replica, whose segments begin at other offsets.
		if slices.ContainsFunc(list, func(s *segment) bool { return !had.Contains(s.base) }) {
			return logfile.SegmentList{}, false
		}
		return had, true
	}
	// A clean stop of any version, and of Apache Kafka, stores epochs that begin at the log start. That says nothing about the local
	// start of a log with tiered storage.
	epochs := l.epochs.entries()
	if !l.o.CleanShutdown && !l.o.EpochsShowStart || len(epochs) == 0 || l.remote.confirmed.Load() {
		return logfile.SegmentList{}, false
	}
	return logfile.SegmentList{Start: max(epochs[0].Start, l.o.LogStartOffset)}, true
}

// ListSegments returns the list that a clean stop records for a closed log. needed is false for a
// log with one segment, because without that segment the whole log counts as missing. It is also
// false if the remote note could not be written: suspectRemotePart concludes from a list without a
// note that the log has no remote part.
func (l Maintenance) ListSegments() (list logfile.SegmentList, needed bool) {
	list.Start = l.LocalStartOffset()
	for _, s := range *l.segments.Load() {
		list.Bases = append(list.Bases, s.base)
	}
	return list, len(list.Bases) > 1 && !l.lacksRemoteNote()
}
