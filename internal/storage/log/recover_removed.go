package log

import (
	"io/fs"
	"maps"
	"math"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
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
	if err := l.gone(); err != nil {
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
	had := segmentList{start: min(ranges[0].From, l.LocalStartOffset())}
	for _, r := range ranges {
		had.bases = append(had.bases, r.From)
	}
	return l.writeHoleFile(had)
}

func (l *Log) writeHoleFile(had segmentList) error {
	lists := map[string]segmentList{PartitionDirName(l.o.Topic, l.o.Partition): had}
	return vfs.ReplaceFile(l.fs, filepath.Join(l.dir, holeFile), encodeSegmentLists(-1, lists), vfs.Synced)
}

func (l *Log) removeHoleFile() error {
	if err := l.forgetSuccessors(); err != nil {
		return err
	}
	if err := removeFile(l.fs, filepath.Join(l.dir, holeFile)); err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

// missingIn returns the ranges that a log with these segments lacks. Missing last segments are no hole: the log is only shorter.
func (had segmentList) missingIn(list []*segment) (ranges []Hole) {
	if had.start < list[0].base {
		ranges = append(ranges, Hole{had.start, list[0].base})
	}
	for _, base := range had.bases {
		i := floor(list, base)
		if i < 0 || i == len(list)-1 || list[i].base == base || list[i+1].base <= had.start {
			continue
		}
		if n := len(ranges); n == 0 || ranges[n-1].To != list[i+1].base {
			ranges = append(ranges, Hole{max(base, had.start), list[i+1].base})
		}
	}
	return ranges
}

// findHole compares the segments with those that the log has had. names are the files in its directory.
func (l *Log) findHole(list []*segment, names []fs.DirEntry, emptied []int64) error {
	if len(list) == 0 || !l.o.mustExist { // only the logs of Dirs have replicas that deal with holes
		return nil
	}
	path, name := filepath.Join(l.dir, holeFile), PartitionDirName(l.o.Topic, l.o.Partition)
	had, known := l.segmentsAtStop(list)
	if len(had.bases) == 0 {
		had.bases = l.missingSuccessors(list)
	}
	had.bases = slices.Concat(had.bases, emptied)
	slices.Sort(had.bases)
	if !known && len(had.bases) > 0 {
		had.start = max(min(list[0].base, had.bases[0]), l.o.LogStartOffset)
		known = true
	}
	noted := hasFile(names, holeFile)
	if noted {
		b, err := readFile(l.fs, path)
		if err != nil {
			return err
		}
		if earlier, ok := decodeSegmentLists(b, -1)[name]; ok {
			had, known = segmentList{earlier.start, slices.Concat(earlier.bases, had.bases)}, true
			slices.Sort(had.bases)
			l.restoreStart(earlier.start, list[0].base)
		}
	}
	if known {
		l.setMissing(had.missingIn(list))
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
	had.bases = slices.DeleteFunc(slices.Compact(slices.Clone(had.bases)), func(base int64) bool {
		i := floor(list, base)
		return base >= h.To || i >= 0 && list[i].base == base
	})
	err := l.writeHoleFile(had)
	if isNoSpace(err) { // the other traces stay for the next start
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
func (l *Log) segmentsAtStop(list []*segment) (segmentList, bool) {
	if had := l.o.atStop; len(had.bases) > 0 {
		// If the log has a segment that is not in the list, it is a copy of another replica, whose segments begin at other offsets.
		other := slices.ContainsFunc(list, func(s *segment) bool {
			_, listed := slices.BinarySearch(had.bases, s.base)
			return !listed
		})
		if other {
			return segmentList{}, false
		}
		return had, true
	}
	// A clean stop of any version, and of Apache Kafka, stores epochs that begin at the log start. That says nothing about the local
	// start of a log with tiered storage.
	epochs := l.epochs.entries()
	if !l.o.CleanShutdown && !l.o.epochsShowStart || len(epochs) == 0 || l.remote.confirmed.Load() {
		return segmentList{}, false
	}
	return segmentList{start: max(epochs[0].start, l.o.LogStartOffset)}, true
}

// writeSegmentLists is the last step of a clean stop. A log with one segment needs no list: without that it is missing.
func (d *Dirs) writeSegmentLists(dir *logDir, logs []placed, brokerEpoch int64) {
	lists := map[string]segmentList{}
	for _, p := range logs {
		segments := *p.l.segments.Load()
		if len(segments) == 1 || p.l.lacksRemoteNote() { // see suspectRemotePart
			continue
		}
		list := segmentList{start: max(p.l.StartOffset(), segments[0].base)}
		for _, s := range segments {
			list.bases = append(list.bases, s.base)
		}
		lists[filepath.Base(p.l.Dir())] = list
	}
	if len(lists) == 0 || brokerEpoch < 0 { // other stops have the epoch -1 too
		return
	}
	path := filepath.Join(dir.path, segmentListFile)
	if err := vfs.ReplaceFile(d.fs, path, encodeSegmentLists(brokerEpoch, lists), vfs.Synced); err != nil {
		d.slog.Warn("cannot write a file; the next start may not notice removed segments", "file", path, "error", err)
	}
}

// takeSegmentLists reads and removes the lists of the last stop. The marker of that stop has been read.
func (d *Dirs) takeSegmentLists(dir *logDir) error {
	path := filepath.Join(dir.path, segmentListFile)
	b, err := readFile(d.fs, path)
	if isNotExist(err) {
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
		dir.atStop = decodeSegmentLists(b, dir.stopEpoch)
	}
	// The start may be killed before it has loaded a log, and the next one has neither the marker nor the lists.
	names := slices.Sorted(maps.Keys(dir.atStop))
	parallel(len(names), d.loadThreads(dir, len(names)), func(i int) {
		d.keepListOfHole(filepath.Join(dir.path, names[i]), dir.atStop[names[i]])
	})
	return removeFile(d.fs, path)
}

// keepListOfHole gives a partition's directory its own list if segments are missing there. findHole deals with it, and with any error.
func (d *Dirs) keepListOfHole(path string, had segmentList) {
	entries, _ := d.fs.ReadDir(path)
	present := map[int64]bool{}
	for _, e := range entries {
		if e.Name() == holeFile {
			return
		}
		base, suffix, ok := parseSegmentName(e.Name())
		if !ok || suffix != logSuffix {
			continue
		}
		if _, listed := slices.BinarySearch(had.bases, base); !listed {
			return // see segmentsAtStop
		}
		present[base] = true
	}
	had.bases = slices.DeleteFunc(slices.Clone(had.bases), func(base int64) bool { return present[base] })
	if len(present) > 0 && len(had.bases) > 0 {
		lists := map[string]segmentList{filepath.Base(path): had}
		_ = vfs.ReplaceFile(d.fs, filepath.Join(path, holeFile), encodeSegmentLists(-1, lists), vfs.Synced)
	}
}

// leaveEmptyList tells the next start that the leader epochs of all logs show where they start. After an error that start only knows less.
func (d *Dirs) leaveEmptyList(dir *logDir) {
	if dir.epochsShowStart || dir.offline() != nil {
		return
	}
	for _, p := range d.list(dir) {
		if !dir.clean && p.l.StartOffset() > 0 && p.l.epochs.save() != nil {
			return
		}
	}
	_ = vfs.WriteFile(d.fs, filepath.Join(dir.path, segmentListFile), nil, vfs.Unsynced)
}
