package log

import (
	"slices"

	"gregor/internal/storage/log/logio"
)

// flushRound is the plan of one flush: the files to sync, and the offset that is durable
// afterwards.
type flushRound struct {
	list        []*segment
	spans       []flushSpan
	snapshots   []int64 // snapshots holds the ascending offsets of the producer snapshots to sync.
	next        int64   // next is the offset below which the flush makes all records durable.
	whole       bool    // whole is true if the flush includes the active segment.
	truncations int     // truncations is the log's count of truncations when the flush began.
}

// flushSpan is the part of a segment that is synced.
type flushSpan struct {
	s      *segment
	size   int64
	sealed bool // sealed is true if the indexes must be synced too.
}

func (sp flushSpan) sync() error {
	if err := sp.s.sync(sp.sealed); err != errGone {
		return err
	}
	return nil
}

// flushRound plans a flush of the records below upTo. It leaves out the active segment if possible,
// because syncing that file would slow down appends.
func (l *Log) flushRound(upTo int64, closing bool) *flushRound {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := &flushRound{list: *l.segments.Load(), next: l.next, whole: true, truncations: l.truncations}
	n := floor(r.list, upTo-1) + 1 // n is 0 if retention has already deleted these records.
	empty := r.list[0].base == l.next
	if n < len(r.list) && !empty && !closing {
		r.next, r.list, r.whole = r.list[n].base, r.list[:n], false
	}
	// Skip the segments below the recovery point. Both their records and their indexes are already
	// durable (see sealForRoll).
	for _, s := range r.list[max(floor(r.list, l.flush.point.Load()-1), 0):] {
		sealed := closing || s != l.active()
		if !s.flushed {
			r.spans = append(r.spans, flushSpan{s, s.written, sealed})
		}
	}
	r.snapshots = slices.DeleteFunc(slices.Clone(l.unsyncedSnapshots), func(offset int64) bool { return offset > r.next })
	return r
}

// sync syncs the files that r lists. After a retriable I/O error, the next flush repeats all the
// work.
//
// The boolean result is false if leader-epoch-checkpoint could not be written, as on a full disk.
// The records are durable even then, and recovery can read the epochs from them.
func (r *flushRound) sync(l *Log) (saved bool, err error) {
	if err := syncEach(r.spans, flushSpan.sync); err != nil {
		return false, err
	}
	l.flush.awaitRemoval()
	// Rename the producer snapshots to their final names only after the records are synced.
	// Recovery takes a snapshot as proof that no record below its offset was lost.
	if err := l.keepSnapshots(r.snapshots); err != nil {
		return false, err
	}
	err = l.epochs.save()
	saved = err == nil
	if !saved && logio.AsRetriable(l.writeFailed(err)) == nil {
		return false, err
	}
	// Syncing a new segment's content does not make its name durable. The directory comes last, so
	// that its sync also covers the renames above.
	if l.flush.neverFlushed.Load() || l.flush.dirty.Load() {
		return saved, l.syncNames()
	}
	return saved, nil
}

// publish completes a flush. It makes the synced records visible to readers, and raises the
// recovery point. It returns errFlushAgain if the log was truncated or rolled during the sync.
func (r *flushRound) publish(l *Log, saved bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	// The files were synced without holding mu. Flush again if one of these happened during the
	// sync:
	//   - The log was truncated. The offsets below r.next may now belong to new records that were
	//     never synced.
	//   - The active segment was rolled. This flush did not sync that segment's indexes, because it
	//     was still active. If the recovery point moved past the segment now, recovery would not
	//     rebuild them.
	if r.truncations != l.truncations || r.whole && r.list[len(r.list)-1] != l.active() {
		return errFlushAgain
	}
	l.unsyncedSnapshots = slices.DeleteFunc(l.unsyncedSnapshots, func(offset int64) bool {
		_, synced := slices.BinarySearch(r.snapshots, offset)
		return synced
	})
	for _, sp := range r.spans {
		if sp.sealed {
			sp.s.flushed = true
		}
		// Publish the size that the segment had before the sync. Bytes appended since then may not
		// be durable.
		if sp.size > sp.s.size.Load() {
			sp.s.size.Store(sp.size)
		}
	}
	if r.next > l.end.Load() {
		l.end.Store(r.next)
	}
	l.flush.synced.Store(max(r.next, l.flush.synced.Load()))
	// Advance the recovery point only if leader-epoch-checkpoint was saved. Recovery does not
	// rebuild the leader epochs of segments below that point.
	if saved {
		l.flush.point.Store(max(r.next, l.flush.point.Load()))
	}
	if r.whole {
		l.flush.lastMs.Store(l.now().UnixMilli())
	}
	return nil
}

// A log with tiny segments can roll faster than one goroutine can sync the files. So a flush of
// many files (backlogSegments) syncs several at a time (backlogSyncs). Concurrent syncs take little
// longer than a single one.
const (
	backlogSegments = 100
	backlogSyncs    = 32
)

// syncEach calls sync for each file: sequentially, or concurrently if there are many files.
func syncEach[T any](files []T, sync func(T) error) (err error) {
	if len(files) < backlogSegments {
		for _, file := range files {
			if err := sync(file); err != nil {
				return err
			}
		}
		return nil
	}
	errs := make([]error, len(files))
	logio.Parallel(len(files), backlogSyncs, func(i int) { errs[i] = sync(files[i]) })
	// If one file had a temporary error and another a failed fsync, return the failed fsync.
	// Returning the temporary error would cause a retry. The retry would hide the lost data,
	// because the kernel reports a failed write only once.
	for _, next := range errs {
		if next != nil && (err == nil || logio.Retriable(err)) {
			err = next
		}
	}
	return err
}
