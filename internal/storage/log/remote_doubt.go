package log

import (
	"fmt"

	"gregor/internal/storage/log/logfile"
)

// The files of a log do not always determine its start offset. The log then reports that, and the
// catalog of remote segments decides; see SettleStart.
//
// The start offset may be too high. A release without tiered storage begins a new replica at the
// leader's first local record, and writes no remote note. Such a start offset is "in doubt", as is
// the start offset of a log that replaces a lost log. The note is then written as unconfirmed, so
// that the doubt survives a restart. Raising the start offset deliberately ends the doubt.
//
// The start offset may also be too low, if the note has overruled Kafka's checkpoint files (see
// remote_rollback.go). The note then preserves the overruled value, because this process overwrites
// those files.

// StartInDoubt reports whether the log start offset may be too high, so that the remote tier may
// have live records below it. While that is so, the caller must not delete remote segments because
// of the start offset, nor pass it to other replicas.
func (l *Log) StartInDoubt() bool {
	return l.remote.doubted.Load() && (l.StartOffset() > 0 || l.EndOffset() == 0)
}

// OverruledStart returns the start offset that Kafka's checkpoint files had, if it is above the log
// start offset and SettleStart has not decided yet. Otherwise it returns 0.
func (l *Log) OverruledStart() int64 {
	start := min(l.remote.overruled.Load(), l.LocalStartOffset())
	if start <= l.StartOffset() {
		return 0
	}
	return start
}

// doubtLoadedStart marks the start offset of a newly opened log as possibly too high (see
// StartInDoubt), unless the log's logfile.RemoteNote confirms it. SetConfig clears the mark if the
// topic has no tiered storage.
func (l *Log) doubtLoadedStart() {
	hasNote := l.remote.noted != nil
	l.remote.doubted.Store(l.o.Tiered && !l.remote.confirmed.Load() && (hasNote || l.StartOffset() > 0))
}

// rememberKafkaStart saves the highest start offset in Kafka's checkpoint files for OverruledStart.
// It must be called before applyRemoteNote changes the leader epochs.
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

// SettleStart sets the log start offset to start, and clears StartInDoubt and OverruledStart.
// examined is the start offset that the caller has compared with the remote tier; SettleStart fails
// if it has changed since. To lower the start offset, earlier must contain the leader epochs of the
// added range.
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

// lowerStart lowers the log start offset, after storing the leader epochs of the added range. The
// caller writes the remote note last, so a crash before that leaves the start offset in doubt, and
// the comparison is repeated. mu is held.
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

// confirmStart clears StartInDoubt and OverruledStart, and updates the remote note. mu is held.
func (l *Log) confirmStart() error {
	wasOverruled := l.remote.overruled.Swap(0) > l.StartOffset()
	wasDoubted := l.remote.doubted.Swap(false)
	if !wasOverruled && !wasDoubted {
		return nil
	}
	return l.writeFailed(l.trySaveRemoteNote())
}
