package log

import (
	"fmt"

	"gregor/internal/storage/log/logio"
)

// Close flushes and closes the log. If it returns nil, the next Open may set CleanShutdown. After a
// temporary error (ErrNoSpace, ErrTooManyFiles, ErrBusy) the log may still be open.
func (l *Log) Close() error {
	l.flush.awaitIdle()
	l.structure.Lock()
	defer l.structure.Unlock()
	// A running flush has already cleared the flags of the syncs that it has only begun. Beside it,
	// Close would skip those syncs, and return before the log is durable.
	if l.flush.takeTurn() {
		defer l.flush.endTurn()
	}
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

// sealForClose writes the indexes and the producer snapshot, so that the next start need not read
// the records. mu is held.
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

// needsLastSnapshot reports whether Close must write a producer snapshot. mu is held.
//
// No snapshot is needed if the log has no producers and is too short to have an index entry. The
// next Open reads all batches of so short a log anyway. Other versions cope without the snapshot:
// Apache Kafka assumes that a cleanly closed log without snapshots has no producers.
func (l *Log) needsLastSnapshot() bool {
	s := l.active()
	s.mu.Lock()
	defer s.mu.Unlock()
	short := l.Segments() == 1 && s.loaded && len(s.idx.Entries) == 0
	return !short || s.hasProducers || l.producers.Len() > 0 || len(l.snapshots) > 0
}

// needsFlush reports whether any part of the log is not durable yet. It is false for a log that was
// opened or created, but never written to. mu is held.
func (l *Log) needsFlush() bool {
	f := &l.flush
	for _, s := range *l.segments.Load() {
		if s.appending || s.dirtyIndex {
			return true
		}
	}
	// After PrepareRoll, the snapshot is all that is missing.
	if l.lacksSnapshot(l.next) && l.needsLastSnapshot() {
		return true
	}
	unsynced := l.next != f.point.Load() || f.dirty.Load() || len(l.unsyncedSnapshots) > 0
	return unsynced || l.active().needsTrim() || l.epochs.needsSave(l.next)
}

func (l *Log) retireAll() {
	l.discardPatch()
	for _, s := range *l.segments.Load() {
		s.retire()
	}
}

// MoveAway closes the log without flushing it, and renames its directory. The caller must sync the
// parent directory.
func (l Maintenance) MoveAway(to string) error {
	l.structure.Lock()
	defer l.structure.Unlock()
	// Wait for a running flush, and refuse new ones. After the rename, a flush would fail on the
	// missing files, or would sync the files of a new log with the same name.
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
