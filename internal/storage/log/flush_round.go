package log

import (
	"slices"

	"gregor/internal/storage/log/logio"
)

// flushRound is the work of one flush.
type flushRound struct {
	list        []*segment
	spans       []flushSpan
	snapshots   []int64 // of producers, ascending
	next        int64   // records below this offset are on disk afterwards
	whole       bool    // it covers the whole log
	truncations int     // truncations before it
}

// flushSpan is the part of a segment that is synced.
type flushSpan struct {
	s      *segment
	size   int64
	sealed bool // its indexes, too
}

func (sp flushSpan) sync() error {
	if err := sp.s.sync(sp.sealed); err != errGone {
		return err
	}
	return nil
}

// flushRound collects the segments with records below an offset. It skips the active segment if only older ones are needed,
// because appends would wait for the disk.
func (l *Log) flushRound(upTo int64, closing bool) *flushRound {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := &flushRound{list: *l.segments.Load(), next: l.next, whole: true, truncations: l.truncations}
	n := floor(r.list, upTo-1) + 1 // 0 if retention was faster
	empty := r.list[0].base == l.next
	if n < len(r.list) && !empty && !closing {
		r.next, r.list, r.whole = r.list[n].base, r.list[:n], false
	}
	// The segments before the one with the last flushed record are on disk with their indexes, see sealForRoll.
	for _, s := range r.list[max(floor(r.list, l.flush.point.Load()-1), 0):] {
		sealed := closing || s != l.active()
		if !s.flushed {
			r.spans = append(r.spans, flushSpan{s, s.written, sealed})
		}
	}
	r.snapshots = slices.DeleteFunc(slices.Clone(l.unsyncedSnapshots), func(offset int64) bool { return offset > r.next })
	return r
}

// sync writes the round to the disk. saved says whether the leader epochs were saved: on a full disk they may not fit, but the
// records are on disk, contain their epochs, and are read after a crash. After a temporary error the next round repeats
// everything.
func (r *flushRound) sync(l *Log) (saved bool, err error) {
	if err := syncEach(r.spans, flushSpan.sync); err != nil {
		return false, err
	}
	l.flush.awaitRemoval()
	if err := l.keepSnapshots(r.snapshots); err != nil {
		return false, err
	}
	err = l.epochs.save()
	saved = err == nil
	if !saved && logio.AsRetriable(l.writeFailed(err)) == nil {
		return false, err
	}
	if l.flush.neverFlushed.Load() || l.flush.dirty.Load() {
		return saved, l.syncNames()
	}
	return saved, nil
}

// publish makes the synced records visible, and raises the recovery point. Error: errFlushAgain.
func (r *flushRound) publish(l *Log, saved bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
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
		if sp.size > sp.s.size.Load() {
			sp.s.size.Store(sp.size)
		}
	}
	if r.next > l.end.Load() {
		l.end.Store(r.next)
	}
	l.flush.synced.Store(max(r.next, l.flush.synced.Load()))
	if saved {
		l.flush.point.Store(max(r.next, l.flush.point.Load()))
	}
	if r.whole {
		l.flush.lastMs.Store(l.now().UnixMilli())
	}
	return nil
}

// A log with tiny segments can roll faster than one goroutine syncs their files. A disk syncs many files almost as fast as one.
const (
	backlogSegments = 100
	backlogSyncs    = 32 // at the same time
)

// syncEach syncs the files of a flush: in order, unless the flush has a backlog.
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
	// A temporary error must not hide a failed fsync: the flush would be repeated, and the system reports lost pages only once.
	for _, next := range errs {
		if next != nil && (err == nil || logio.Retriable(err)) {
			err = next
		}
	}
	return err
}
