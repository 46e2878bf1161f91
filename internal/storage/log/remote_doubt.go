package log

import (
	"fmt"

	"gregor/internal/storage/log/logfile"
)

// With tiered storage, the local files of a log do not always determine its start offset. The log
// then reports that, and the caller decides from the catalog of remote segments; see SettleStart.
// The log keeps its start offset in a small file, the remote note (logfile.RemoteNote).
//
// The start offset may be too high, which is called "in doubt". There are two causes:
//   - A release without tiered storage has created the replica. Such a release begins at the
//     leader's first local record, and writes no note.
//   - The log replaces a log that was lost.
//
// The note then marks the offset as unconfirmed, so that the doubt survives a restart. Raising the
// start offset deliberately ends the doubt.
//
// The start offset may also be too low. That can happen if it was taken from the note although
// Kafka's checkpoint files had a higher one (see remote_rollback.go). The note then preserves the
// higher value too, because this process overwrites those files.

// StartInDoubt reports whether the log start offset may be too high, so that the remote tier may
// have live records below it. While that is so, the caller must not delete remote segments because
// of the start offset, nor pass it to other replicas.
func (l *Log) StartInDoubt() bool {
	return l.remote.doubted.Load() && (l.StartOffset() > 0 || l.EndOffset() == 0)
}

// OverruledStart returns a higher log start offset that may be the correct one, or 0. That offset
// was in Kafka's checkpoint files, but the log was opened with the lower offset from its
// logfile.RemoteNote. The result is 0 once SettleStart has decided between the two.
func (l *Log) OverruledStart() int64 {
	start := min(l.remote.overruled.Load(), l.LocalStartOffset())
	if start <= l.StartOffset() {
		return 0
	}
	return start
}

// doubtLoadedStart flags the start offset of a newly opened log as possibly too high, which keeps
// the remote segments below it from being deleted. The flag is not set if the log's file of tiered
// storage state (logfile.RemoteNote) confirms the offset. SetConfig clears the flag if the topic
// has no tiered storage.
func (l *Log) doubtLoadedStart() {
	hasNote := l.remote.noted != nil
	l.remote.doubted.Store(l.o.Tiered && !l.remote.confirmed.Load() && (hasNote || l.StartOffset() > 0))
}

// rememberKafkaStart saves the highest log start offset that Kafka's checkpoint files contain, so
// that OverruledStart can return it later. It must be called before applyRemoteNote changes the
// leader epochs.
func (l *Log) rememberKafkaStart(note logfile.RemoteNote) {
	start := note.Overruled
	if l.o.StartCheckpointed {
		start = max(start, l.o.LogStartOffset)
	}
	if epochs := l.epochs.entries(); len(epochs) > 0 {
		start = max(start, epochs[0].Start)
	}
	l.remote.overruled.Store(start)
}

// DoubtStart marks the log start offset as possibly too high; see StartInDoubt.
func (l *Log) DoubtStart() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	l.remote.possible.Store(true)
	l.remote.doubted.Store(true)
	return l.writeFailed(l.trySaveRemoteNote())
}

// SettleStart sets the log start offset after the caller has checked it against the remote tier. It
// clears StartInDoubt and OverruledStart. The arguments are:
//   - examined: the start offset that was checked. SettleStart fails if it has changed since.
//   - start: the correct start offset.
//   - earlier: if the start offset is lowered, the leader epochs of the offsets that the log gains.
func (l *Log) SettleStart(examined, start int64, earlier []logfile.EpochStart) error {
	l.structure.Lock()
	defer l.structure.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	mayLower := start >= 0 && l.StartInDoubt()
	if l.StartOffset() != examined || start < examined && !mayLower || start > max(examined, l.OverruledStart()) {
		return fmt.Errorf("the start of %s has changed while it was compared with the remote tier", l.dir)
	}
	if start < examined {
		if err := l.lowerStart(start, earlier); err != nil {
			return l.writeFailed(err)
		}
	}
	if err := l.raiseStart(start); err != nil {
		return err
	}
	return l.confirmStart()
}

// lowerStart lowers the log start offset. It first stores the leader epochs of the offsets that the
// log gains. The caller saves the new start offset afterwards. After a crash in between, the start
// offset is still unconfirmed, and is checked against the remote tier again. mu is held.
func (l *Log) lowerStart(start int64, earlier []logfile.EpochStart) error {
	var epochs []logfile.EpochStart
	for _, e := range earlier {
		epochs = withEpoch(epochs, e.Epoch, e.Start)
	}
	epochs = before(epochsFrom(epochs, start), l.StartOffset())
	if own := l.epochs.entries(); len(own) > 0 {
		epochs = joinEpochs(before(epochs, own[0].Start), own)
	}
	if err := l.epochs.store(epochs); err != nil {
		return err
	}
	l.start.Store(start)
	return nil
}

// confirmStart records that the log start offset is known to be correct. It clears StartInDoubt and
// OverruledStart, and saves that change to disk. mu is held.
func (l *Log) confirmStart() error {
	wasOverruled := l.remote.overruled.Swap(0) > l.StartOffset()
	wasDoubted := l.remote.doubted.Swap(false)
	if !wasOverruled && !wasDoubted {
		return nil
	}
	return l.writeFailed(l.trySaveRemoteNote())
}
