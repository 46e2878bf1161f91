package log

import (
	"errors"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// Local retention has two steps, because a check of the retention must not wait for the store. DeleteOldSegments only notes which
// copied segments are due. Tiered storage then looks at their copies, and calls DeleteSeen.

// SeenCopies says that the store has just shown copies of all local records below an offset.
type SeenCopies struct {
	End       int64
	LastEpoch int32     // of the record before End: a truncation may have replaced it since
	Until     time.Time // by time.Now; the look is too old after that
}

// DueEnd returns the offset below which the last check of the retention would have deleted the local segments, had it seen their copies.
// Nothing is due unless that is above the local start.
func (l *Log) DueEnd() int64 { return min(l.remote.due.Load(), l.Copied()) }

// FirstSegmentEnd returns the offset after the segment that has the local start.
func (l *Log) FirstSegmentEnd() int64 {
	list := *l.segments.Load()
	next := max(floor(list, l.start.Load()), 0) + 1
	if next == len(list) {
		return l.EndOffset()
	}
	return list[next].base
}

// DeleteSeen is one step of DeleteOldSegments for a caller that has looked at the copies.
func (l *Log) DeleteSeen(seen SeenCopies) (int, error) { return l.deleteOld(seen) }

// deleteTiered is deleteOld for a log that has tiered storage, or may have a remote part. structure is held.
//
// What it deletes may still be served, from the remote tier. So unlike other retention it must leave a whole log after a power
// failure: with the leader epochs and the producers of the deleted records, and without a gap between the local segments.
func (l *Log) deleteTiered(seen SeenCopies) (int, error) {
	cfg := l.config.Load()
	n, err := l.countTiered(cfg, seen)
	if err != nil || cfg.provisional {
		return 0, err
	}
	list := *l.segments.Load()
	if n == 0 && len(list) == 1 && !l.HasRemotePart() {
		return 0, l.writeFailed(l.refreshRemoteNote())
	}
	if n == 0 {
		return 0, l.writeFailed(l.trySaveRemoteNote())
	}
	// A full disk does not stop the deletion that frees it.
	if err := l.secureBoundaries(list[:n+1]); err != nil && !logio.IsNoSpace(err) {
		return 0, err
	}
	snapshots, taken := l.takeTiered(cfg, n, seen)
	if !taken {
		return 0, nil
	}
	if err := l.dropTiered(list[:n], snapshots); err != nil {
		return 0, l.writeFailed(err)
	}
	l.slog.Info("deleted old segments", "segments", n, "log_start", l.StartOffset(), "local_log_start", l.LocalStartOffset())
	return n, nil
}

// countTiered returns how many sealed segments from the first on the next step deletes. If the active segment is overdue too, it is
// rolled, so that it gets copied.
func (l *Log) countTiered(cfg *Config, seen SeenCopies) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil || cfg.provisional {
		return 0, err
	}
	// Only the current settings may give up the remote part.
	if err := l.followTiering(l.config.Load()); err != nil && !logio.Retriable(err) {
		return 0, l.writeFailed(err)
	}
	n, err := l.countDeletable(l.retentionOf(cfg))
	if err != nil {
		return 0, err
	}
	// While earlier segments wait for their copy, a roll would only make small segments.
	if sealed := l.Segments() - 1; n > sealed && l.countDispensable(cfg, l.Copied()) == sealed {
		if _, err := l.roll(l.next, cfg); err != nil && !(logio.IsNoSpace(err) && sealed > 0) {
			return 0, l.writeFailed(err)
		}
	}
	n = min(n, l.countDispensable(cfg, l.Copied()))
	l.remote.due.Store((*l.segments.Load())[n].base)
	return min(n, l.countDispensable(cfg, l.seenEnd(seen)), deletionStep), nil
}

// seenEnd returns how far a look at the copies still holds. mu is held.
func (l *Log) seenEnd(seen SeenCopies) int64 {
	if time.Now().After(seen.Until) || l.epochs.forOffset(seen.End-1) != seen.LastEpoch {
		return -1
	}
	return min(seen.End, l.Copied())
}

// countDispensable returns how many sealed segments from the first on the log can do without, if the store has its records below an
// offset. With local retention a record must stay readable, so its segment must end at or below that offset or the log start. mu is held.
func (l *Log) countDispensable(cfg *Config, stored int64) int {
	list := *l.segments.Load()
	if !cfg.Tiering.copies() {
		return len(list) - 1
	}
	return max(floor(list, max(stored, l.start.Load())), 0)
}

// copies reports whether segments are copied to the remote tier, so that local retention applies.
func (t Tiering) copies() bool { return t.Enabled && !t.CopyDisabled }

// secureBoundaries puts on disk what the log needs if it begins with any of some segments but the first: the records before it,
// which may survive their deletion, and the producer snapshot at its base, which cannot be rebuilt afterwards.
func (l *Log) secureBoundaries(list []*segment) error {
	if err := l.Flush(list[len(list)-1].base); err != nil {
		return err
	}
	for i := 1; i < len(list); i++ {
		if err := l.secureSnapshot(list[:i], list[i].base); err != nil {
			return l.writeFailed(err)
		}
	}
	return nil
}

// secureSnapshot makes sure that an intact snapshot is on disk at the end of some segments, whose records are on disk.
func (l *Log) secureSnapshot(list []*segment, end int64) error {
	l.mu.Lock()
	snapshots, unsynced := l.snapshotsAt(end)
	l.mu.Unlock()
	if unsynced {
		if err := l.keepSnapshots([]int64{end}); err != nil {
			return err
		}
	}
	_, err := l.readSnapshot(end)
	if !logio.IsNotExist(err) && !errors.Is(err, ErrCorrupt) {
		return err
	}
	b, err := l.snapshotAfter(list, end, snapshots)
	if errors.Is(err, ErrCorrupt) || errors.Is(err, errRemoteProducersLost) {
		return nil // keeping the segments would not bring the producers back
	}
	if err != nil {
		return err
	}
	if err := vfs.ReplaceFile(l.fs, logfile.SegmentPath(l.dir, end, logfile.SnapshotSuffix), b, vfs.Synced); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addSnapshot(end)
	return nil
}

// takeTiered removes the first n segments from the list, and returns the snapshots that go with them. It does nothing if the settings
// or Copied have changed since the segments were counted, or if a slow disk has let the look at the copies grow old.
func (l *Log) takeTiered(cfg *Config, n int, seen SeenCopies) (snapshots []int64, taken bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.usable() != nil || *l.config.Load() != *cfg || l.countDispensable(cfg, l.seenEnd(seen)) < n {
		return nil, false
	}
	list := *l.segments.Load()
	base := list[n].base
	if !cfg.Tiering.copies() {
		l.moveStart(base)
	}
	l.flush.beginRemoval(list[:n]) // on a full disk the flush before may have failed
	l.setSegments(list[n:])
	return l.forgetSnapshots(func(offset int64) bool { return offset < base }), true
}

// dropTiered deletes the files of the segments that takeTiered has removed.
func (l *Log) dropTiered(old []*segment, snapshots []int64) error {
	if err := l.trySaveEpochs(); err != nil {
		return err
	}
	if err := l.trySaveRemoteNote(); err != nil {
		return err
	}
	if err := l.dropOldest(old); err != nil {
		return err
	}
	if err := l.removeSnapshotFiles(snapshots); err != nil {
		return err
	}
	return l.refreshRemoteNote() // a full disk may have room now
}

// ExpiredEnd returns how far retention.ms and retention.bytes pass the sealed segments, once they have passed all records below a local
// offset. It stops at a segment whose age cannot be read: its copy fails too, and reports why.
func (l *Log) ExpiredEnd(cfg *Config, from, nowMs int64) int64 {
	list := *l.segments.Load()
	first := floor(list, from)
	if first < 0 {
		return from
	}
	var bytesAfter int64
	for _, s := range list[first:] {
		bytesAfter += s.size.Load()
	}
	retentionMs := cfg.RetentionMsAt(nowMs)
	isTooOld := func(s *segment) bool {
		timestampMs, err := l.ageTimestamp(s)
		return err == nil && nowMs-timestampMs > retentionMs
	}
	for i := first; i+1 < len(list) && list[i+1].base <= l.HighWatermark(); i++ {
		bytesAfter -= list[i].size.Load()
		isExpired := cfg.RetentionBytes >= 0 && bytesAfter >= cfg.RetentionBytes || retentionMs >= 0 && isTooOld(list[i])
		if !isExpired {
			break
		}
		from = list[i+1].base
	}
	return from
}
