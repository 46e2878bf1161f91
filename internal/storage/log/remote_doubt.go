package log

import (
	"fmt"

	"gregor/internal/storage/log/logfile"
)

// With tiered storage, the local segments do not show where a log starts. So the log keeps its
// start offset in the file gregor-remote-part (logfile.RemoteNote). When the offset may be wrong,
// the caller must check it against the list of remote segments, and call SettleStart.
//
// The start offset may be too high (StartInDoubt) in two cases:
//   - A release without tiered storage created the replica. The replica then began at the leader's
//     first local record, and had no gregor-remote-part file.
//   - The log replaces a log that was lost.
//
// In both cases the log writes the file with the offset marked as unconfirmed, so that the check is
// still due after a restart. The mark is cleared when the start offset is raised on purpose.
//
// The start offset may be too low (OverruledStart) if it was taken from gregor-remote-part,
// although Kafka's checkpoints had a higher one; see remote_rollback.go. The higher offset is then
// saved in gregor-remote-part as well, because the checkpoints will be overwritten.

// StartInDoubt reports whether the log start offset may be too high, which means that records below
// it in the remote store may still be needed. While it returns true, the caller must not delete
// remote segments for being below the start offset, and must not send that offset to other
// replicas.
func (l *Log) StartInDoubt() bool {
	return l.remote.doubted.Load() && (l.StartOffset() > 0 || l.EndOffset() == 0)
}

// OverruledStart returns the log start offset from Kafka's checkpoint files, if Open ignored it in
// favor of a lower offset from the file gregor-remote-part. It returns 0 if the two offsets agreed,
// or once SettleStart has decided between them.
func (l *Log) OverruledStart() int64 {
	start := min(l.remote.overruled.Load(), l.LocalStartOffset())
	if start <= l.StartOffset() {
		return 0
	}
	return start
}

// doubtLoadedStart flags the start offset of a newly opened log as possibly too high. While the
// flag is set, remote segments below the start offset are not deleted.
//
// The flag is not set if the log's gregor-remote-part file confirms the offset. SetConfig clears
// the flag if the topic has no tiered storage.
func (l *Log) doubtLoadedStart() {
	hasNote := l.remote.noted != nil
	l.remote.doubted.Store(l.o.Tiered && !l.remote.confirmed.Load() && (hasNote || l.StartOffset() > 0))
}

// rememberKafkaStart keeps in memory the log start offset according to Kafka's checkpoint files.
// The file gregor-remote-part may override it with a lower offset, and a later check against the
// remote store needs both to decide which is right.
//
// It reads the leader epochs, so it must run before applyRemoteNote changes them.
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
	l.raiseStart(start)
	l.confirmStart()
	return l.saveStart()
}

// lowerStart lowers the log start offset in memory, so that the log includes earlier records from
// the remote store. It first writes the leader epochs of those records to disk.
//
// The caller holds mu, and must save the new offset afterwards. A crash before the save is
// harmless, because the restarted broker checks the offset against the remote store again.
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

// confirmStart records that the log start offset is correct, and leaves the files to SaveStart.
// Afterwards, [Log.StartInDoubt] returns false and [Log.OverruledStart] returns 0. mu is held.
func (l *Log) confirmStart() {
	wasOverruled := l.remote.overruled.Swap(0) > l.StartOffset()
	wasDoubted := l.remote.doubted.Swap(false)
	if wasOverruled || wasDoubted {
		l.saver.changes.Add(1)
	}
}
