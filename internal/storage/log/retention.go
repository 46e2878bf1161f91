package log

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// DeleteRecordsBefore raises the log start offset to the given offset, so that earlier records are
// no longer served. The offset -1 means the high watermark. An offset above the high watermark
// yields ErrOffsetOutOfRange. The segment files stay until DeleteOldSegments runs.
func (l *Log) DeleteRecordsBefore(offset int64) (newStart int64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return 0, err
	}
	hw := l.highWatermark.Load()
	if offset == -1 {
		offset = hw
	}
	if offset < 0 || offset > hw {
		return 0, fmt.Errorf("%w: records of %s before %d cannot be deleted, the high watermark is %d",
			ErrOffsetOutOfRange, l.dir, offset, hw)
	}
	if err := l.raiseStart(offset); err != nil {
		return 0, err
	}
	if offset == l.start.Load() && l.StartInDoubt() {
		return offset, l.confirmStart()
	}
	return l.start.Load(), nil
}

// SetStartOffset raises a follower's log start offset to its leader's, but not above the log end.
// The offset may exceed the follower's high watermark, which lags behind the leader's.
func (l *Log) SetStartOffset(offset int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	return l.raiseStart(min(offset, l.end.Load()))
}

// FollowStart raises a follower's log start offset like SetStartOffset, but avoids disk I/O. The
// replica fetcher calls it, so any delay would hold up producers with acks=all.
//
// Raising the start offset drops old entries from the leader epoch cache. Without tiered storage,
// FollowStart changes the offset and the cache only in memory. Both are saved with the next
// periodic checkpoint; see SaveFollowedStart.
func (l *Log) FollowStart(offset int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	offset = min(offset, l.end.Load())
	if l.remote.possible.Load() {
		return l.raiseStart(offset)
	}
	if l.moveStart(offset) {
		l.epochs.followed.Store(true)
	}
	return nil
}

// SaveFollowedStart writes a follower's leader epoch checkpoint file, after [Log.FollowStart] has
// raised the log start offset and dropped older epochs in memory. It skips the write if the first
// segment's base offset implies the log start offset. It does not block appends.
func (l Maintenance) SaveFollowedStart() error {
	if l.checkpointedStart() < 0 || !l.epochs.followed.Swap(false) {
		return nil
	}
	l.structure.Lock() // Keep the directory from being renamed.
	defer l.structure.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	err := l.epochs.save()
	if err != nil {
		l.epochs.followed.Store(true)
	}
	return l.writeFailed(err)
}

// raiseStart raises the log start offset, and saves the leader epoch checkpoint and the file
// gregor-remote-part. It ignores temporary errors such as a full disk, so that they do not keep
// segments from being deleted. mu is held.
//
// The epochs must be saved because Open trusts a checkpointed start offset only if it agrees with
// the saved epochs; see startAfter.
func (l *Log) raiseStart(offset int64) error {
	if !l.moveStart(offset) {
		return nil
	}
	if err := l.trySaveEpochs(); err != nil {
		return l.writeFailed(err)
	}
	return l.writeFailed(l.trySaveRemoteNote())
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

// deletionStep is the number of segments that are deleted before Log.structure is released. Each
// segment costs a sync, so a shortened retention can keep a slow disk busy for minutes.
// Truncations, topic deletions and shutdown must not wait that long.
const deletionStep = 16

// DeleteOldSegments deletes the leading segments that exceed retention.ms or retention.bytes, or
// that lie below the log start offset. It returns how many it deleted, and stops early when ctx
// ends. If all segments expire, a new empty segment remains.
//
// It never deletes a record at or above the high watermark. It deletes nothing while the log's
// settings may be stale; see [Config.Provisional].
//
// With tiered storage, local retention applies instead, and the log start offset does not change;
// see DeleteSeen.
func (l *Log) DeleteOldSegments(ctx context.Context) (deleted int, err error) {
	for {
		n, err := l.deleteOld(SeenCopies{})
		deleted += n
		if n < deletionStep || err != nil || ctx.Err() != nil {
			return deleted, err
		}
	}
}

// CheckRetention is like DeleteOldSegments, but also records for ReportProblems whether the
// deletion failed or is blocked by a timestamp in the future. A closed or offline log is not an
// error.
func (l Maintenance) CheckRetention(ctx context.Context) error {
	_, err := l.DeleteOldSegments(ctx)
	if !strings.HasSuffix(l.Dir(), logfile.FutureDirSuffix) {
		l.reviewTimestamps()
	}
	if err == nil || errors.Is(err, ErrDirOffline) || errors.Is(err, ErrClosed) {
		l.retention.failure.Store(nil)
		return nil
	}
	l.retention.failure.Store(new(err))
	return err
}

// deleteOld deletes at most deletionStep segments.
func (l *Log) deleteOld(seen SeenCopies) (n int, err error) {
	defer l.announceStart(l.StartOffset())
	l.structure.Lock()
	defer l.structure.Unlock()
	defer func() {
		if err == nil {
			err = l.saveOverdueEpochs()
		}
	}()
	defer l.flush.endRemoval()
	if l.remote.possible.Load() {
		return l.deleteTiered(seen)
	}
	// Flushes must wait while unsynced segments are deleted; see flush_removal.go. Delete the
	// synced segments in a separate pass, to keep that wait short.
	synced, err := l.deleteUntiered(true, deletionStep)
	if err != nil {
		return 0, err
	}
	others, err := l.deleteUntiered(false, deletionStep-synced)
	n = synced + others
	if n > 0 {
		l.slog.Info("deleted old segments", "segments", n, "log_start", l.start.Load())
	}
	return n, err
}

// deleteUntiered deletes up to limit expired segments of a log without tiered storage. If
// onlySynced is true, it stops at the first segment that is not flushed. Log.structure is held.
func (l *Log) deleteUntiered(onlySynced bool, limit int) (int, error) {
	old, snapshots, err := l.takeDeletable(onlySynced, limit)
	if len(old) == 0 || err != nil {
		return 0, err
	}
	// Save the trimmed list of leader epochs before deleting files. Otherwise a crash could leave
	// epochs that begin below the first segment. After the restart, the deleted segments would then
	// seem to be lost, or to be in the remote store.
	if err := l.trySaveEpochs(); err != nil {
		return 0, l.writeFailed(err)
	}
	// Appends continue during the deletion, because mu is not held. The segments are deleted oldest
	// first, so a crash leaves no gap in the log. After a crash, the next retention check deletes
	// the remaining expired segments.
	if err := l.dropOldest(old); err != nil {
		return 0, l.writeFailed(err)
	}
	if err := l.removeSnapshotFiles(snapshots); err != nil {
		return 0, l.writeFailed(err)
	}
	return len(old), nil
}

// takeDeletable removes up to limit expired segments from the log's segment list. It returns these
// segments and the offsets of their producer snapshots. The caller must delete the files.
// Log.structure is held.
func (l *Log) takeDeletable(onlySynced bool, limit int) (old []*segment, snapshots []int64, err error) {
	cfg := l.config.Load()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return nil, nil, err
	}
	// Check again under mu, because tiering may have been enabled since the caller looked.
	if cfg.provisional || cfg.Tiering.Enabled || l.remote.possible.Load() {
		return nil, nil, nil
	}
	n, err := l.countDeletable(l.retentionOf(cfg))
	n = min(n, limit)
	list := *l.segments.Load()
	if i := slices.IndexFunc(list[:n], isUnsynced); onlySynced && i >= 0 {
		n = i
	}
	if n == 0 || err != nil {
		return nil, nil, err
	}
	// All segments are about to be deleted, so create a new one first. Its file name preserves the
	// log end offset, so that no offset is ever assigned twice.
	if n == len(list) {
		_, err := l.roll(l.next, cfg)
		switch {
		case logio.IsNoSpace(err) && n > 1:
			n-- // There is no room for a new segment, so keep the active one.
		case err != nil:
			return nil, nil, l.writeFailed(err)
		}
		list = *l.segments.Load()
	}
	base := list[n].base
	// Raise the start offset before shortening the list. A reader that finds its segment gone
	// retries, and must then get ErrOffsetOutOfRange.
	l.moveStart(base)
	l.flush.beginRemoval(list[:n])
	l.setSegments(list[n:])
	return list[:n], l.forgetSnapshots(func(offset int64) bool { return offset < base }), nil
}

// retentionLimits limit the size and the age of the local segments. -1 means no limit.
type retentionLimits struct {
	bytes, ms int64
	local     bool // local is true if deleted records remain in the remote tier.
}

// retentionOf returns the limits for the local segments.
func (l *Log) retentionOf(cfg *Config) retentionLimits {
	switch {
	// Segments are being uploaded, so local retention applies. As in Apache Kafka, it does so even
	// with an empty cleanup.policy.
	case cfg.Tiering.copies():
		return retentionLimits{bytes: cfg.Tiering.LocalRetentionBytes, ms: cfg.Tiering.LocalRetentionMs, local: true}
	case cfg.Tiering.Enabled && l.HasRemotePart():
		// Uploads are off, but the oldest part of the log is in the remote store. Apply no
		// retention to the local segments. Deleting one would raise the log start offset past all
		// remote records, even those that have not expired. The start offset rises when the leader
		// applies retention to the remote segments.
		return retentionLimits{bytes: -1, ms: -1}
	case !cfg.CleanupDelete || l.keepsRemotePart(cfg):
		return retentionLimits{bytes: -1, ms: -1}
	}
	return retentionLimits{bytes: cfg.RetentionBytes, ms: cfg.RetentionMsAt(l.now().UnixMilli())}
}

// countDeletable returns how many leading segments exceed the limits or lie below the log start
// offset.
func (l *Log) countDeletable(limits retentionLimits) (int, error) {
	list := *l.segments.Load()
	hw, start, nowMs := l.highWatermark.Load(), l.start.Load(), l.now().UnixMilli()
	// If segments are missing from the middle of the log, delete nothing beyond the start of that
	// hole. The segments next to the hole are needed to fetch the missing ones again.
	if h, found := l.Hole(); found {
		hw = min(hw, h.From)
	}
	over := int64(-1)
	if limits.bytes >= 0 {
		over = l.Size() - limits.bytes
	}
	for i, s := range list {
		end, size := l.next, s.size.Load()
		if i+1 < len(list) {
			end = list[i+1].base
		} else if size == 0 {
			return i, nil
		}
		// Never delete uncommitted records. Followers still need them, and raising the start offset
		// would raise the high watermark past records that are not replicated.
		if end > hw {
			return i, nil
		}
		byStart := i+1 < len(list) && end <= start
		bySize := over >= 0 && over >= size
		byTime := false
		if !byStart && !bySize && limits.ms >= 0 {
			var err error
			byTime, err = l.isOverAge(s, limits, nowMs)
			if err != nil {
				return 0, err
			}
		}
		if !byStart && !bySize && !byTime {
			return i, nil
		}
		if bySize {
			over -= size
		}
	}
	return len(list), nil
}

// isOverAge reports whether a segment exceeds the retention time. Under the local retention of a
// tiered topic, a segment also expires if its file's modification time is too old. Without this
// rule, one record with a timestamp in the future could make the disk fill up.
func (l *Log) isOverAge(s *segment, limits retentionLimits, nowMs int64) (bool, error) {
	ts, err := l.ageTimestamp(s)
	if err == nil && limits.local && nowMs-ts <= limits.ms {
		ts, err = l.fileTimestamp(s)
	}
	return nowMs-ts > limits.ms, err
}

// ageTimestamp returns the largest timestamp of a segment, or the time of its file if the records
// have no timestamps.
func (l *Log) ageTimestamp(s *segment) (int64, error) {
	ts, err := s.largestTimestamp()
	if err != nil || ts >= 0 {
		return ts, err
	}
	return l.fileTimestamp(s)
}

func (l *Log) fileTimestamp(s *segment) (int64, error) {
	info, err := l.fs.Stat(s.path(logfile.LogSuffix))
	if err != nil {
		return 0, err
	}
	return info.ModTime().UnixMilli(), nil
}
