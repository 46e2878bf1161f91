package log

import (
	"errors"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// Deleting local segments that have been uploaded takes two steps, because the retention check must
// not wait for the object store:
//
//  1. DeleteOldSegments only records which segments have exceeded local retention; see DueEnd.
//  2. Tiered storage checks that the store really has these segments, and calls DeleteSeen, which
//     deletes them locally.

// SeenCopies is the result of a recent check that the object store has all local records below End.
type SeenCopies struct {
	End int64
	// LastEpoch is the leader epoch of the record at End-1. If the log now has another epoch there,
	// it has been truncated since the check.
	LastEpoch int32
	// Until is when the segments must be checked again in the remote store. It is compared with
	// time.Now.
	Until time.Time
}

// DueEnd returns the offset below which local segments have expired and have been uploaded. They
// can be deleted once the caller has checked that the remote store really has them. If there are no
// such segments, the result is at most the local start offset.
func (l *Log) DueEnd() int64 { return min(l.remote.due.Load(), l.Copied()) }

// FirstSegmentEnd returns the end offset of the segment that contains the local start offset.
func (l *Log) FirstSegmentEnd() int64 {
	list := *l.segments.Load()
	next := max(floor(list, l.start.Load()), 0) + 1
	if next == len(list) {
		return l.EndOffset()
	}
	return list[next].base
}

// DeleteSeen deletes up to deletionStep local segments that have exceeded local retention, and
// returns how many it deleted. The argument says which records the caller has just found in the
// remote store. Only those may be deleted.
func (l *Log) DeleteSeen(seen SeenCopies) (int, error) { return l.deleteOld(seen) }

// deleteTiered applies local retention to a log that uses tiered storage, or may have segments in
// the remote store. Log.structure is held.
//
// The deleted records remain part of the log, in the remote store. So their leader epochs and
// producer state must survive a power failure, and the remaining local segments must stay
// contiguous.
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
	// The producer state cannot be rebuilt once the records are gone, so sync its snapshots first.
	// A crash can interrupt the deletion after any segment, so a snapshot is needed at the end of
	// every segment to be deleted. Continue if the disk is full, because the deletion frees space.
	if err := l.secureBoundaries(list[:n+1]); err != nil && !logio.IsNoSpace(err) {
		return 0, err
	}
	// The syncs above ran without mu and may have taken long. So takeTiered checks again that the
	// segments may be deleted.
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

// countTiered returns how many leading sealed segments can be deleted now. If the active segment
// has expired too, countTiered rolls it, so that it can be uploaded.
func (l *Log) countTiered(cfg *Config, seen SeenCopies) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil || cfg.provisional {
		return 0, err
	}
	// Use the current configuration, and not cfg, which was read before mu was locked. If tiering
	// has been enabled again since then, cfg would wrongly make the log discard its remote records.
	if err := l.followTiering(l.config.Load()); err != nil && !logio.Retriable(err) {
		return 0, l.writeFailed(err)
	}
	n, err := l.countDeletable(l.retentionOf(cfg))
	if err != nil {
		return 0, err
	}
	// If the active segment has expired, roll it so that it can be uploaded. But wait until all
	// older segments are uploaded: an earlier roll would free no space, and would create small
	// segments.
	if sealed := l.Segments() - 1; n > sealed && l.countDispensable(cfg, l.Copied()) == sealed {
		if _, err := l.roll(l.next, cfg); err != nil && !(logio.IsNoSpace(err) && sealed > 0) {
			return 0, l.writeFailed(err)
		}
	}
	n = min(n, l.countDispensable(cfg, l.Copied()))
	l.remote.due.Store((*l.segments.Load())[n].base)
	return min(n, l.countDispensable(cfg, l.seenEnd(seen)), deletionStep), nil
}

// seenEnd returns the offset below which the records are known to be in the remote store. The
// argument is the result of an earlier check of the store. seenEnd returns -1 if that result has
// expired, or if the checked records have since been truncated from the log. mu is held.
func (l *Log) seenEnd(seen SeenCopies) int64 {
	if time.Now().After(seen.Until) || l.epochs.forOffset(seen.End-1) != seen.LastEpoch {
		return -1
	}
	return min(seen.End, l.Copied())
}

// countDispensable returns how many of the oldest sealed segments retention may delete locally. The
// remote store has all records below the given offset. A segment qualifies if it lies entirely
// below that offset, or below the log start offset. If uploads are disabled, all sealed segments
// qualify. mu is held.
func (l *Log) countDispensable(cfg *Config, stored int64) int {
	list := *l.segments.Load()
	if !cfg.Tiering.copies() {
		return len(list) - 1
	}
	return max(floor(list, max(stored, l.start.Load())), 0)
}

// copies reports whether segments are copied to the remote tier, so that local retention applies.
func (t Tiering) copies() bool { return t.Enabled && !t.CopyDisabled }

// secureBoundaries prepares for deleting all segments of list except the last one. It flushes them,
// because a power failure could otherwise bring a deleted segment back with torn contents. It also
// makes sure that there is a durable producer snapshot at the end of each of them.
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

// secureSnapshot makes sure that an intact, durable producer snapshot exists at the given end
// offset. If necessary, it rebuilds the snapshot from the given segments, whose records must
// already be durable.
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
		return nil // The snapshot cannot be rebuilt, so keeping the segments would not help.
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

// takeTiered removes the n oldest segments from the log's segment list, and returns the offsets of
// the producer snapshots that become obsolete. It does nothing if cfg is no longer the log's
// configuration, or if the segments are no longer known to be uploaded.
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
	// If the disk is full, these segments may still be unsynced. Flushes must then wait until they
	// are removed.
	l.flush.beginRemoval(list[:n])
	l.setSegments(list[n:])
	return l.forgetSnapshots(func(offset int64) bool { return offset < base }), true
}

// dropTiered deletes the files of the segments that takeTiered has removed.
func (l *Log) dropTiered(old []*segment, snapshots []int64) error {
	// Before deleting any segment, save the leader epochs and the file gregor-remote-part. They
	// record that the log starts in the remote tier. Without them, this replica could take its
	// first local offset for the log start offset after a restart. As the leader, it would then
	// delete all earlier records from the remote tier.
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
	// trySaveRemoteNote ignores a full disk. Try again, now that the deletion has freed space.
	return l.refreshRemoteNote()
}

// ExpiredEnd returns the offset below which the local segments have expired under retention.ms and
// retention.bytes. It starts at the given offset, and assumes that all earlier records have
// expired. The active segment and segments that extend beyond the high watermark never expire.
//
// A segment whose age cannot be read does not expire by time. The read error is ignored here,
// because uploading the segment will report it.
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
