package log

import (
	"fmt"
	"path/filepath"
)

// Close flushes and closes the log. If it returns nil, the next Open may set CleanShutdown. After a temporary error
// (ErrNoSpace, ErrTooManyFiles, ErrBusy) the log may still be open.
func (l *Log) Close() error {
	l.flush.idle()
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
	if !l.pending() {
		l.closed = true
		l.mu.Unlock()
		l.retireAll()
		return nil
	}
	err := retryBriefly(l.sealForClose)
	if retriable(err) != nil {
		l.mu.Unlock()
		return fmt.Errorf("closing log %s: %w", l.dir, l.writeFailed(err))
	}
	l.active().flushed = false
	l.closed = true
	l.mu.Unlock()
	if err == nil {
		err = retryBriefly(func() error { return l.flushTo(l.next, true) })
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
	short := l.Segments() == 1 && s.loaded && len(s.idx.entries) == 0
	return !short || s.producers || len(l.producers.byID) > 0 || len(l.snapshots) > 0
}

// pending reports whether a flush has anything to do. It has nothing to do for a log that was opened or created but not written
// to. mu is held.
func (l *Log) pending() bool {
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

// Delete closes the log and deletes its directory. The directory is renamed at once, and removed after file.delete.delay.ms.
func (l *Log) Delete() error {
	retired := newRetiredPath(filepath.Dir(l.o.Dir), Name{l.o.Topic, l.o.Partition}, deleteDirSuffix)
	err := l.moveAway(retired)
	if err == nil {
		err = l.writeFailed(l.fs.SyncDir(filepath.Dir(retired)))
	}
	if err != nil {
		return err
	}
	l.later(func() {
		if err := l.fs.RemoveAll(retired); err != nil {
			l.slog.Warn("cannot remove the directory of a deleted partition", "dir", retired, "error", err)
		}
	})
	return nil
}

// moveAway closes the log without a flush, and renames its directory. The caller syncs the directory above.
func (l *Log) moveAway(to string) error {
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
	if err := l.fs.Rename(l.o.Dir, to); err != nil && !isNotExist(err) {
		return l.writeFailed(err)
	}
	return nil
}

// abandon closes a log without writing anything.
func (l *Log) abandon() {
	l.structure.Lock()
	defer l.structure.Unlock()
	l.flush.stop(fmt.Errorf("%w: %s", ErrClosed, l.dir))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.retireAll()
}
