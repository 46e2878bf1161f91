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

// DeleteRecordsBefore raises the log start, so that records below an offset are no longer served; -1 stands for the high
// watermark. DeleteOldSegments deletes the segments below it. Error: ErrOffsetOutOfRange if the offset is above the high
// watermark.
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
		return 0, fmt.Errorf("%w: records of %s before %d cannot be deleted, the high watermark is %d", ErrOffsetOutOfRange, l.dir, offset, hw)
	}
	if err := l.raiseStart(offset); err != nil {
		return 0, err
	}
	if offset == l.start.Load() && l.StartInDoubt() {
		return offset, l.confirmStart()
	}
	return l.start.Load(), nil
}

// SetStartOffset raises a follower's log start to that of its leader. It may pass the high watermark, which a follower learns
// later, but not the end.
func (l *Log) SetStartOffset(offset int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	return l.raiseStart(min(offset, l.end.Load()))
}

// FollowStart is SetStartOffset for a fetcher, which must not wait for the disk: acks=all waits for it. Without tiered storage a
// start survives a crash only through the checkpoint, so the leader epochs can wait for that too, see saveFollowedStart.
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

// SaveFollowedStart writes the leader epochs after FollowStart, unless the first segment tells the start. Appends do not wait for it.
func (l Maintenance) SaveFollowedStart() error {
	if l.checkpointedStart() < 0 || !l.epochs.followed.Swap(false) {
		return nil
	}
	l.structure.Lock() // the directory stays where it is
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

// raiseStart is moveStart for a start inside a segment. It writes the leader epochs, whose first entry starts with the log:
// startAfter compares the checkpoint with it. A full disk, or a lack of descriptors, does not stop the deletion. mu
// is held.
func (l *Log) raiseStart(offset int64) error {
	if !l.moveStart(offset) {
		return nil
	}
	if err := l.trySaveEpochs(); err != nil {
		return l.writeFailed(err)
	}
	return l.writeFailed(l.trySaveRemoteNote())
}

// OnStartMoved sets a function that is called, with no lock held, after retention has raised the log start.
func (l *Log) OnStartMoved(f func()) { l.onStartMoved.Store(&f) }

func (l *Log) announceStart(before int64) {
	if f := l.onStartMoved.Load(); f != nil && l.StartOffset() != before {
		(*f)()
	}
}

// moveStart raises the log start, and reports whether it has changed. mu is held.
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

// DeleteOldSegments deletes old segments from the beginning of the log: those beyond retention.ms or retention.bytes, and those
// below the log start, but no record at or above the high watermark. It returns how many. If all are deleted, an empty one
// remains. It deletes nothing while the configuration is provisional. With tiered storage, local retention applies instead, and the
// log start stays: see DeleteSeen.
func (l *Log) DeleteOldSegments() (int, error) {
	return l.Maintenance().DeleteInSteps(context.Background())
}

// deletionStep is how many segments are deleted while the structure is held. Each takes a sync, so after a change of the retention
// a slow disk may need minutes. A truncation, the deletion of the topic and a stop of the broker must not wait for that.
const deletionStep = 16

// DeleteInSteps is DeleteOldSegments, but leaves the rest when ctx ends.
func (l Maintenance) DeleteInSteps(ctx context.Context) (deleted int, err error) {
	for {
		n, err := l.deleteOld(SeenCopies{})
		deleted += n
		if n < deletionStep || err != nil || ctx.Err() != nil {
			return deleted, err
		}
	}
}

// CheckRetention is like DeleteInSteps, but also records for ReportProblems whether the deletion
// failed or is blocked by a timestamp in the future. A closed or offline log is not an error.
func (l Maintenance) CheckRetention(ctx context.Context) error {
	_, err := l.DeleteInSteps(ctx)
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
	// Flushes wait while a segment is deleted that was never synced (flush_removal.go). So the others go first.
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

// deleteUntiered is one pass of deleteOld for a log without a remote part. structure is held.
func (l *Log) deleteUntiered(onlySynced bool, limit int) (int, error) {
	old, snapshots, err := l.takeDeletable(onlySynced, limit)
	if len(old) == 0 || err != nil {
		return 0, err
	}
	// If the epochs began below the first segment after a crash, the start would suspect a remote part or removed segments.
	if err := l.trySaveEpochs(); err != nil {
		return 0, l.writeFailed(err)
	}
	// Appends do not wait for these file operations. After a crash before their end, the next start finds the newest of the old
	// segments again.
	if err := l.dropOldest(old); err != nil {
		return 0, l.writeFailed(err)
	}
	if err := l.removeSnapshotFiles(snapshots); err != nil {
		return 0, l.writeFailed(err)
	}
	return len(old), nil
}

// takeDeletable removes the segments that may be deleted from the log, and returns them and the snapshots. The caller deletes
// the files. structure is held.
func (l *Log) takeDeletable(onlySynced bool, limit int) (old []*segment, snapshots []int64, err error) {
	cfg := l.config.Load()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return nil, nil, err
	}
	if cfg.provisional || cfg.Tiering.Enabled || l.remote.possible.Load() { // tiered storage may have been switched on just now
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
	if n == len(list) {
		_, err := l.roll(l.next, cfg)
		switch {
		case logio.IsNoSpace(err) && n > 1:
			n-- // what can be freed without a new file
		case err != nil:
			return nil, nil, l.writeFailed(err)
		}
		list = *l.segments.Load()
	}
	base := list[n].base
	l.moveStart(base)
	l.flush.beginRemoval(list[:n])
	l.setSegments(list[n:])
	return list[:n], l.forgetSnapshots(func(offset int64) bool { return offset < base }), nil
}

// retentionLimits say how much of a log stays on the disk; -1 is no limit.
type retentionLimits struct {
	bytes, ms int64
	local     bool // the records stay in the remote tier
}

// retentionOf returns the limits for the local segments.
func (l *Log) retentionOf(cfg *Config) retentionLimits {
	switch {
	case cfg.Tiering.copies(): // also with an empty cleanup.policy, as in Apache Kafka
		return retentionLimits{bytes: cfg.Tiering.LocalRetentionBytes, ms: cfg.Tiering.LocalRetentionMs, local: true}
	case cfg.Tiering.Enabled && l.HasRemotePart():
		// Retention goes from the start of the log, and the remote records may be younger than the local ones. The leader raises the start.
		return retentionLimits{bytes: -1, ms: -1}
	case !cfg.CleanupDelete || l.keepsRemotePart(cfg):
		return retentionLimits{bytes: -1, ms: -1}
	}
	return retentionLimits{bytes: cfg.RetentionBytes, ms: cfg.RetentionMsAt(l.now().UnixMilli())}
}

// countDeletable returns how many segments from the first on are beyond the limits or below the log start.
func (l *Log) countDeletable(limits retentionLimits) (int, error) {
	list := *l.segments.Load()
	hw, start, nowMs := l.highWatermark.Load(), l.start.Load(), l.now().UnixMilli()
	if h, found := l.Hole(); found { // see hole_fill.go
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

// isOverAge reports whether a segment is beyond the limit of time. Local retention gives up no record, so for it the time of the file
// is enough, and a timestamp in the future keeps nothing on the disk.
func (l *Log) isOverAge(s *segment, limits retentionLimits, nowMs int64) (bool, error) {
	ts, err := l.ageTimestamp(s)
	if err == nil && limits.local && nowMs-ts <= limits.ms {
		ts, err = l.fileTimestamp(s)
	}
	return nowMs-ts > limits.ms, err
}

// ageTimestamp returns the largest timestamp of a segment, or the time of its file if the records have no timestamps.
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
