package log

import (
	"fmt"
	"sync"
	"sync/atomic"
)

// The log start offset rises in memory, without any I/O. It is then saved at once, but in the
// background and without Log.mu, so that no append waits for a sync. Whoever confirms the new
// offset to a client first waits with AfterStartSaved.
//
//   - Without tiered storage, log-start-offset-checkpoint has the offset, as in Apache Kafka. Open
//     accepts that entry only if leader-epoch-checkpoint agrees (see startAfter). So SaveStart
//     writes the epochs before the checkpoint, and a checkpoint never shows more than the saved
//     epochs do (see checkpointedStart).
//   - With tiered storage, the file gregor-remote-part has the offset, and the remote segments
//     below it are about to be deleted. So a follower waits too, before it confirms the offset to
//     its leader.
//
// Retention raises the offset too, and saves these files itself before it deletes a segment.

// startSaver tracks whether the files of a log show its start offset.
type startSaver struct {
	// changes counts the changes that need a SaveStart, and saved counts those that have had one.
	changes, saved atomic.Int64
	// durable counts the changes that saveForWaiters has completed, with the checkpoint.
	durable atomic.Int64

	mu      sync.Mutex    // mu guards the fields below. No other lock is taken while it is held.
	running bool          // running is true while saveForWaiters runs or is scheduled.
	waiters []func(error) // waiters are the callbacks of AfterStartSaved.
}

func (s *startSaver) isDue() bool { return s.saved.Load() != s.changes.Load() }

// DeleteRecordsBefore is like RaiseStart, but also waits for SaveStart.
func (l *Log) DeleteRecordsBefore(offset int64) (newStart int64, err error) {
	newStart, err = l.RaiseStart(offset)
	if err != nil {
		return 0, err
	}
	return newStart, l.SaveStart()
}

// RaiseStart raises the log start offset to the given offset, so that earlier records are no longer
// served. The offset -1 means the high watermark. An offset above the high watermark yields
// ErrOffsetOutOfRange. The segment files stay until DeleteOldSegments runs.
//
// It does not wait for the disk; see AfterStartSaved.
func (l *Log) RaiseStart(offset int64) (newStart int64, err error) {
	err = l.changeStart(func() error {
		hw := l.highWatermark.Load()
		if offset == -1 {
			offset = hw
		}
		if offset < 0 || offset > hw {
			return fmt.Errorf("%w: records of %s before %d cannot be deleted, the high watermark is %d",
				ErrOffsetOutOfRange, l.dir, offset, hw)
		}
		l.raiseStart(offset)
		newStart = l.start.Load()
		if offset == newStart && l.StartInDoubt() {
			l.confirmStart()
		}
		return nil
	})
	return newStart, err
}

// FollowStart raises a follower's log start offset to its leader's, but not above the log end. The
// offset may exceed the follower's high watermark, which lags behind the leader's.
//
// It does not wait for the disk, because the replica fetcher calls it; see SavingStart.
func (l *Log) FollowStart(offset int64) error {
	return l.changeStart(func() error {
		l.raiseStart(min(offset, l.end.Load()))
		return nil
	})
}

// SetStartOffset is like FollowStart, but also waits for SaveStart.
func (l *Log) SetStartOffset(offset int64) error {
	if err := l.FollowStart(offset); err != nil {
		return err
	}
	return l.SaveStart()
}

// changeStart calls change with mu held, and then begins to save the start.
func (l *Log) changeStart(change func() error) error {
	l.mu.Lock()
	err := l.usable()
	if err == nil {
		err = change()
	}
	l.mu.Unlock()
	if err != nil {
		return err
	}
	l.AfterStartSaved(func(error) {})
	return l.Err()
}

// raiseStart raises the log start offset in memory, and leaves the files to SaveStart. mu is held.
func (l *Log) raiseStart(offset int64) {
	if l.moveStart(offset) {
		l.saver.changes.Add(1)
	}
}

// AfterStartSaved calls done when the current log start offset survives a crash. done may be called
// on another goroutine, and is not called if the log directory is closed first. A full disk is no
// error, because deleting records is the way to free it.
func (l *Log) AfterStartSaved(done func(error)) {
	s := &l.saver
	if s.durable.Load() == s.changes.Load() {
		done(l.Err())
		return
	}
	s.mu.Lock()
	s.waiters = append(s.waiters, done)
	wasRunning := s.running
	s.running = true
	s.mu.Unlock()
	switch {
	case wasRunning:
	case l.o.Soon == nil:
		l.saveForWaiters()
	default:
		l.o.Soon(l.saveForWaiters)
	}
}

// saveForWaiters saves the start offset until no callback of AfterStartSaved is left.
func (l *Log) saveForWaiters() {
	s := &l.saver
	for {
		s.mu.Lock()
		waiters := s.waiters
		s.waiters = nil
		s.running = len(waiters) > 0
		s.mu.Unlock()
		if len(waiters) == 0 {
			return
		}
		changes := s.changes.Load()
		err := l.SaveStart()
		if err == nil && !l.remote.possible.Load() && l.o.CheckpointStarts != nil {
			err = l.o.CheckpointStarts()
		}
		if err == nil {
			s.durable.Store(changes)
		}
		for _, done := range waiters {
			done(err)
		}
	}
}

// SavingStart reports whether the start offset of a log with tiered storage is being saved in the
// background. A follower must not confirm the offset to its leader meanwhile.
func (l *Log) SavingStart() bool {
	if !l.saver.isDue() || !l.remote.possible.Load() {
		return false
	}
	l.saver.mu.Lock()
	defer l.saver.mu.Unlock()
	return l.saver.running
}

// SaveStart writes the files that the next Open needs to accept the current log start offset. It
// writes nothing if they are up to date, or if the first segment's base offset implies the start.
// It does not block appends.
func (l *Log) SaveStart() error {
	if !l.saver.isDue() || l.startIsImplied() {
		return l.Err()
	}
	l.structure.Lock() // Keep truncations out, and the directory from being renamed.
	defer l.structure.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	return l.saveStart()
}

// saveStart writes leader-epoch-checkpoint and the file gregor-remote-part, if the log start offset
// has changed. It ignores temporary errors such as a full disk, so that they do not keep segments
// from being deleted. The retention check repeats such a write. Log.structure is held.
func (l *Log) saveStart() error {
	if !l.saver.isDue() {
		return nil
	}
	// Count the changes before the files are written, so that a later change is saved again.
	changes := l.saver.changes.Load()
	err := l.trySaveEpochs()
	if err == nil {
		err = l.trySaveRemoteNote()
	}
	if err == nil {
		l.saver.saved.Store(changes)
	}
	return l.writeFailed(err)
}

// startIsImplied reports whether the base offset of the first segment is enough for the next Open
// to know the log start offset. With tiered storage it never is, because Apache Kafka would read a
// missing checkpoint entry as 0.
func (l *Log) startIsImplied() bool {
	start := l.StartOffset()
	// An empty log needs a checkpoint entry, because it has no leader epochs from which Open could
	// infer the start offset. Without the entry, the next Open would assume that tiered storage may
	// hold earlier records.
	emptied := l.o.Tiered && start > 0 && start == l.EndOffset()
	return start <= (*l.segments.Load())[0].base && !l.remote.possible.Load() && !emptied
}

// checkpointedStart returns the log start offset for the checkpoint, or -1 if the log needs no
// entry. Without tiered storage, it is at most the offset that the saved leader epochs show,
// because Open would take a higher offset for a damaged checkpoint.
func (l *Log) checkpointedStart() int64 {
	switch {
	case l.startIsImplied():
		return -1
	case l.remote.possible.Load():
		return l.StartOffset()
	}
	return min(l.StartOffset(), max(l.epochs.savedStart.Load(), (*l.segments.Load())[0].base))
}

// OnStartMoved sets a function that is called, with no lock held, after retention has raised the
// log start.
func (l *Log) OnStartMoved(f func()) { l.onStartMoved.Store(&f) }

func (l *Log) announceStart(before int64) {
	if f := l.onStartMoved.Load(); f != nil && l.StartOffset() != before {
		(*f)()
	}
}

// moveStart raises the log start offset in memory, and reports whether it has changed. mu is held.
func (l *Log) moveStart(offset int64) bool {
	if offset <= l.start.Load() {
		return false
	}
	l.epochs.truncateFromStart(offset)
	l.start.Store(offset)
	l.remote.doubted.Store(false)
	for {
		hw := l.highWatermark.Load()
		if hw >= offset || l.highWatermark.CompareAndSwap(hw, offset) {
			break
		}
	}
	l.producers.MarkReplicated(offset)
	l.publishTxns()
	return true
}
