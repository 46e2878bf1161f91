package log

import (
	"fmt"

	"gregor/internal/storage/log/logio"
)

// Close flushes and closes the log. If it returns nil, the next Open may set CleanShutdown. After a temporary error
// (ErrNoSpace, ErrTooManyFiles, ErrBusy) the log may still be open.
func (l *Log) Close() error {
	l.flush.awaitIdle()
	l.structure.Lock()
	defer l.structure.Unlock()
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return nil
	}
	if err := l.Err(); err != nil {
		l.closed = true
		l.mu.Unlock()
		l.retireAll()
		return err
	}
	if err := l.refreshRemoteNote(); err != nil {
		l.slog.Warn("cannot write a file; the next start may show deleted records again", "dir", l.dir, "error", err)
	}
	l.saveTxnChecksums(*l.segments.Load()...)
	if !l.needsFlush() {
		l.closed = true
		l.mu.Unlock()
		l.retireAll()
		return nil
	}
	err := logio.RetryBriefly(l.sealForClose)
	if logio.Retriable(err) {
		l.mu.Unlock()
		return fmt.Errorf("closing log %s: %w", l.dir, l.writeFailed(err))
	}
	l.active().flushed = false
	l.closed = true
	l.mu.Unlock()
	if err == nil {
		err = logio.RetryBriefly(func() error { return l.flushTo(l.next, true) })
	}
	l.retireAll()
	if err != nil {
		return fmt.Errorf("closing log %s: %w", l.dir, err)
	}
	return nil
}

// sealForClose writes the indexes and the producer snapshot, so that the next start need not read the records. mu is held.
func (l *Log) sealForClose() error {
	if l.needsLastSnapshot() {
		if err := l.takeSnapshot(l.next); err != nil {
			return err
		}
	}
	if err := l.active().seal(); err != nil {
		return err
	}
	_, err := l.active().trim()
	return err
}

// needsLastSnapshot reports whether a clean stop leaves a producer snapshot. It would save nothing in a log without producers that is
// too short for an index entry: findEnd reads all its batches anyway, and sees that none has a producer. Apache Kafka takes a closed log
// without snapshots for one without producers, and older versions read the records. mu is held.
func (l *Log) needsLastSnapshot() bool {
	s := l.active()
	s.mu.Lock()
	defer s.mu.Unlock()
	short := l.Segments() == 1 && s.loaded && len(s.idx.Entries) == 0
	return !short || s.hasProducers || l.producers.Len() > 0 || len(l.snapshots) > 0
}

// needsFlush reports whether a flush has anything to do. It has nothing to do for a log that was opened or created but not written
// to. mu is held.
func (l *Log) needsFlush() bool {
	f := &l.flush
	for _, s := range *l.segments.Load() {
		if s.appending || s.dirtyIndex {
			return true
		}
	}
	return l.next != f.point.Load() || f.dirty.Load() || len(l.unsyncedSnapshots) > 0 || l.active().tooLong || l.epochs.needsSave(l.next)
}

func (l *Log) retireAll() {
	l.discardPatch()
	for _, s := range *l.segments.Load() {
		s.retire()
	}
}

// MoveAway closes the log without a flush, and renames its directory. The caller syncs the directory above.
func (l Maintenance) MoveAway(to string) error {
	l.structure.Lock()
	defer l.structure.Unlock()
	// A running flush would not find the files, and would take the whole directory offline; or it would sync the files of a new
	// log with the same name.
	l.flush.stop(fmt.Errorf("%w: %s", ErrClosed, l.dir))
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed {
		l.closed = true
		l.retireAll()
	}
	if err := l.fs.Rename(l.o.Dir, to); err != nil && !logio.IsNotExist(err) {
		return l.writeFailed(err)
	}
	return nil
}

// Abandon closes a log without writing anything.
func (l Maintenance) Abandon() {
	l.structure.Lock()
	defer l.structure.Unlock()
	l.flush.stop(fmt.Errorf("%w: %s", ErrClosed, l.dir))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.retireAll()
}
