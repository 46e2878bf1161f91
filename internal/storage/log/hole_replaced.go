package log

import (
	"path/filepath"
	"slices"
	"sort"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// A follower fills a gap in its log by fetching the missing records from the leader. The segments
// after the gap may have been compacted, and may then lack the tombstones and transaction markers
// for the missing records. So the follower fetches those segments again as well. All fetched
// records together are called the patch.
//
// An old segment may have a record that the patch lacks. The follower cannot tell whether the
// leader has compacted that record away or lost it. So the old segments are first moved to another
// directory. An old segment is deleted only if the patch is durably installed and contains every
// offset of that segment.

// replacedSegments describes the compacted segments that a repair has moved out of the log. Records
// that were fetched again from the leader take their place.
type replacedSegments struct {
	aside asideDir
	count int
	// copied holds the base offsets of the segments whose records were all fetched again.
	copied []int64
}

// setReplacedAside makes room for patch, a temporary log with records that were fetched from the
// leader to fill the first gap in l. The patch may reach beyond the gap, and overlap existing
// segments of l. Those segments are moved into a separate directory. The end argument is the end
// offset of the patch. The caller must hold Log.structure.
func (l *Log) setReplacedAside(patch *Log, end int64) (r replacedSegments, err error) {
	list := *l.segments.Load()
	from, to := floor(list, l.refill.ranges[0].To), floor(list, end)
	if to <= from {
		return r, nil
	}
	r.count = to - from
	r.copied, err = patch.copiesAmong(list[from:to])
	if err != nil {
		return r, l.writeFailed(err)
	}
	r.aside = l.newAsideDir()
	return r, l.widenHole(r.aside, from, to)
}

// copiesAmong finds out which of the given segments are redundant, because l has all their offsets.
// It returns the base offsets of those segments.
func (l *Log) copiesAmong(others []*segment) (bases []int64, err error) {
	type run struct{ from, to int64 }
	var runs []run
	for _, s := range *l.segments.Load() {
		_, err := logfile.EachHeaderOf(l.fs, s.path(logfile.LogSuffix), func(b record.Batch) error {
			if len(runs) == 0 || runs[len(runs)-1].to != b.BaseOffset() {
				runs = append(runs, run{from: b.BaseOffset()})
			}
			runs[len(runs)-1].to = b.NextOffset()
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	for _, s := range others {
		hasAll := true
		whole, err := logfile.EachHeaderOf(l.fs, s.path(logfile.LogSuffix), func(b record.Batch) error {
			i := sort.Search(len(runs), func(i int) bool { return runs[i].to >= b.NextOffset() })
			hasAll = hasAll && i < len(runs) && runs[i].from <= b.BaseOffset()
			return nil
		})
		if err != nil {
			return nil, err
		}
		if whole && hasAll {
			bases = append(bases, s.base)
		}
	}
	return bases, nil
}

// widenHole enlarges the first gap in the log by removing the segments that follow it, so that
// records from the leader can replace them. The segments are those at the indexes [from, to) of the
// segment list. Their files are moved into the given directory.
func (l *Log) widenHole(aside asideDir, from, to int) error {
	// The segments are moved into a new -stray directory. The background cleanup could delete that
	// directory while it is still empty. Holding mu throughout prevents that, because the cleanup
	// waits for mu in AwaitTruncation.
	l.mu.Lock()
	defer l.mu.Unlock()
	list := *l.segments.Load()
	note := logfile.AsideNote{
		Reason:         "these compacted segments followed removed ones, and were replaced with the leader's records",
		LogStartOffset: l.start.Load(),
		HighWatermark:  l.highWatermark.Load(),
	}
	if err := aside.create(note, list[from:to]); err != nil {
		aside.discard()
		return l.writeFailed(err)
	}
	first := l.refill.ranges[0]
	first.To = list[to].base
	later := slices.DeleteFunc(slices.Clone(l.refill.ranges), func(r Hole) bool { return r.To <= first.To })
	l.setMissing(slices.Insert(later, 0, first))
	if from == 0 && !l.remote.possible.Load() {
		l.moveStart(first.To)
	}
	l.setSegments(slices.Concat(list[:from], list[to:]))
	err := l.removeSnapshots(func(at int64) bool { return first.From < at && at < first.To })
	// Move and sync the segments one at a time, in order. After a power failure, the log then has
	// one wider gap instead of several gaps.
	for i := from; i < to && err == nil; i++ {
		err = aside.take(list[i : i+1])
		if err == nil {
			err = l.fs.SyncDir(l.dir)
		}
	}
	return l.patchFailed(err)
}

// removeCopied deletes the replaced segments whose records were all fetched again from the leader.
// The others stay in the directory to which they were moved. It ignores errors, which merely leave
// more segments there.
func (r replacedSegments) removeCopied() {
	if r.count == 0 {
		return
	}
	l, path := r.aside.l, r.aside.path
	if len(r.copied) == r.count {
		if doomed, err := logfile.RetireSetAside(l.fs, filepath.Dir(path), filepath.Base(path)); err == nil {
			l.removePatchDir(doomed)
		}
		return
	}
	for _, base := range r.copied {
		_ = logio.RemoveFile(l.fs, logfile.SegmentPath(path, base, logfile.LogSuffix))
	}
	_ = l.fs.SyncDir(path)
	l.slog.Warn("compacted segments set aside: the leader has compacted or lost some of their records",
		"dir", path, "remove_with", logfile.RemoveSetAsideCommand)
}
