package log

import (
	"context"
	"errors"
	"slices"
	"strings"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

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
