package log

import "errors"

// AppendLeader is AppendGuarded of batches that need no verification.
func (l *Log) AppendLeader(records []byte, leaderEpoch int32, origin Origin) (AppendInfo, error) {
	return l.AppendGuarded(records, leaderEpoch, origin, Unverified)
}

// AbortedTxns lists the aborted transactions that a consumer of committed records needs to know of when it reads the
// offsets from to to (exclusive).
func (l *Log) AbortedTxns(from, to int64) ([]AbortedTxn, error) {
	for {
		txns, err := l.abortedIn(*l.segments.Load(), from, to, true)
		if !errors.Is(err, errGone) {
			return txns, err
		}
		if err := l.gone(); err != nil {
			return nil, err
		}
	}
}

// Uncleanable lists the logs that the cleaner has given up.
func (d *Dirs) Uncleanable() []Name {
	var list []Name
	for l := range d.All() {
		if f := l.compaction.failure.Load(); f != nil && f.retryAtMs == 0 {
			list = append(list, Name{l.Topic(), l.Partition()})
		}
	}
	return list
}

// Roll starts a new segment at the end of the log, unless the active one is empty.
func (l *Log) Roll() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	if l.active().written == 0 {
		return nil
	}
	_, err := l.roll(l.next, l.config.Load())
	return l.writeFailed(err)
}
