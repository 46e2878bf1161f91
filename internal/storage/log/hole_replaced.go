package log

import (
	"path/filepath"
	"slices"
	"sort"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// A follower fills a gap in its log by fetching the missing records from the leader. It also
// fetches replacements for the compacted segments that follow the gap, because they may have lost
// tombstones and markers for records in the gap. All fetched records together are called the patch.
//
// An old segment may have a record that the patch lacks. The follower cannot tell whether the
// leader has compacted that record away or lost it. So the old segments are first moved to another
// directory. One is deleted only if the patch is durably installed and has all of its offsets.

// replacedSegments describes the compacted segments that were moved out of the log, to be replaced
// by records refetched from the leader (the patch).
type replacedSegments struct {
	aside asideDir
	count int
	// copied holds the base offsets of the segments whose records were all fetched again.
	copied []int64
}

// setReplacedAside makes room for patch, a temporary log with records that were fetched from the
// leader to fill this log's first gap. The patch ends at the end argument, which may lie beyond the
// gap. The existing segments between the gap and that offset are moved into a separate directory.
// The caller must hold Log.structure.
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

// copiesAmong returns the base offset of each segment in others whose offsets are all present in l.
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

// widenHole extends the log's first range of missing offsets, so that more records are fetched from
// the leader. It takes the slice [from:to] out of the log's segment list, and moves those segments'
// files into the directory given by the aside argument.
func (l *Log) widenHole(aside asideDir, from, to int) error {
	// Hold mu throughout. The directory for the moved segments is empty at first, so the background
	// cleanup of set-aside directories could remove it. The cleanup cannot do so while mu is held,
	// because it calls AwaitTruncation first.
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
	// Move and sync one segment at a time, so that a power failure leaves a single missing range.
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
