package log

import (
	"path/filepath"
	"slices"
	"sort"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// A patch also replaces the compacted segments after a missing range, see rangeToFetch. They may be the last copy: a leader that has lost
// those records answers like one that has compacted them. So the segments are set aside. One is deleted only when the patch is
// durably in the log, and has the offsets of all its batches.

// replacedSegments are the segments that were set aside for a patch.
type replacedSegments struct {
	aside  asideDir
	count  int
	copied []int64 // the bases of those whose batches the patch has
}

// setReplacedAside sets the segments between the first missing range and an offset aside. structure is held.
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

// copiesAmong returns the bases of those segments of another log of which this log has all offsets.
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

// widenHole moves the segments with the indexes from from to below to into a new directory, and adds them to the first missing range.
func (l *Log) widenHole(aside asideDir, from, to int) error {
	l.mu.Lock() // a review must not find the directory empty, see awaitTruncation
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
	for i := from; i < to && err == nil; i++ { // in order, so that a power failure leaves one range
		err = aside.take(list[i : i+1])
		if err == nil {
			err = l.fs.SyncDir(l.dir)
		}
	}
	return l.patchFailed(err)
}

// removeCopied is called when the patch is in the log. After an error the segments only stay set aside.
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
