package log

import "gregor/internal/storage/log/producer"

// AppendLeader is like AppendGuarded, but skips the verification of transactions.
func (l *Log) AppendLeader(records []byte, leaderEpoch int32, origin Origin) (AppendInfo, error) {
	return l.AppendGuarded(records, leaderEpoch, origin, producer.Unverified)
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

// CountOpenFiles returns the number of open segment files of all logs of the node.
func (l *Log) CountOpenFiles() int64 { return l.o.Files.n.Load() }

// HasOpenFile reports whether the file of the active segment is open.
func (l *Log) HasOpenFile() bool {
	s := l.active()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.file != nil
}

// RemoveAllSnapshots deletes the producer snapshots.
func (l *Log) RemoveAllSnapshots() error { return l.removeSnapshots(func(int64) bool { return true }) }
