package log

import (
	"fmt"

	"gregor/internal/storage/log/logfile"
)

// The files of a log cannot always tell where it starts. Then the log says so, and the catalog of the remote segments decides.
//
// A start may be too high. A version without tiered storage begins a new replica at the first local record of its leader, and writes no
// note. Such a start is in doubt, and so is that of a log which replaces a lost one. Meanwhile the note is written as unconfirmed, so
// the doubt outlasts a restart. Whoever raises the start on purpose ends the doubt.
//
// A start may be too low, because the note has overruled Kafka's files (remote_rollback.go). The note then keeps what those said,
// because this process writes over them.

// StartInDoubt reports whether the remote tier may have records below the start that nobody has deleted. Such a start must neither
// delete remote segments, nor be passed on.
func (l *Log) StartInDoubt() bool {
	return l.remote.doubted.Load() && (l.StartOffset() > 0 || l.EndOffset() == 0)
}

// OverruledStart returns the start in Kafka's files, if that is higher than the log's and has not been examined. Otherwise it returns 0.
func (l *Log) OverruledStart() int64 {
	start := min(l.remote.overruled.Load(), l.LocalStartOffset())
	if start <= l.StartOffset() {
		return 0
	}
	return start
}

// doubtLoadedStart is called when a log has been opened. If its topic turns out to have no tiered storage, SetConfig ends the doubt.
func (l *Log) doubtLoadedStart() {
	hasNote := l.remote.noted != nil
	l.remote.doubted.Store(l.o.Tiered && !l.remote.confirmed.Load() && (hasNote || l.StartOffset() > 0))
}

// rememberKafkaStart is called before the note is applied.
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

// DoubtStart puts the start of a log with tiered storage in doubt.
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

// SettleStart ends what StartInDoubt and OverruledStart report. examined is the start that the caller has seen, and start is the right
// one. A lower start needs the leader epochs of the records in between. It fails if the start has changed meanwhile.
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

// lowerStart stores the epochs first: until the note is written, a crash leaves the start in doubt. mu is held.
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

// confirmStart ends all doubts about the present start. mu is held.
func (l *Log) confirmStart() error {
	wasOverruled := l.remote.overruled.Swap(0) > l.StartOffset()
	wasDoubted := l.remote.doubted.Swap(false)
	if !wasOverruled && !wasDoubted {
		return nil
	}
	return l.writeFailed(l.trySaveRemoteNote())
}
