package log

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/producer"
)

// A hole is a range of offsets whose segment files are missing. A follower refills its holes one at
// a time. It appends the leader's batches to a temporary log, called a patch, which builds indexes,
// leader epochs and aborted transactions like any other log. When the patch is complete,
// installPatch moves its segments into the real log. The patch's directory is named like a deleted
// partition, so a restart removes an unfinished patch.
//
// While a log has a hole, it is not compacted, and retention stops before the hole. So the segments
// next to a hole do not change.

// refill tracks a follower's progress in refetching missing segments from the leader. Log.structure
// guards it.
type refill struct {
	// ranges lists the gaps in the log, in order. Each gap ends where a segment begins.
	ranges []Hole
	// patch is the temporary log that collects the fetched records for the first gap. It is nil
	// until the leader has sent records.
	patch *Log
	// unsynced counts the bytes appended to the temporary log since its last flush.
	unsynced int

	// If the fetched records have filled the disk, the next attempt waits until wantFree bytes are
	// free, or until retryAt.
	wantFree int64
	retryAt  time.Time
}

// patchRetryDelay applies when a follower has filled its disk while refetching missing segments.
// The follower tries again once there is more free space, but at the latest after this delay. The
// delay is needed because some remedies do not show as free space: a higher disk quota, or less
// reserved space.
const patchRetryDelay = 5 * time.Minute

// patchSyncBytes is the number of bytes between two flushes while missing segments are fetched. It
// keeps each flush short, because a change of the replica's role waits for it.
const patchSyncBytes = 16 << 20

// NextMissing returns the offset that FillHole needs next, and the leader epoch of the record
// before it, or -1. found is false if the log has no hole.
func (l *Log) NextMissing() (offset int64, lastEpoch int32, found bool) {
	if l.hole.Load() == nil {
		return 0, 0, false
	}
	l.structure.Lock()
	defer l.structure.Unlock()
	h, found := l.Hole()
	if patch := l.refill.patch; patch != nil && patch.Size() > 0 {
		return patch.EndOffset(), patch.LatestEpoch(), found
	}
	return h.From, l.EpochForOffset(h.From - 1), found
}

// FillHole refills a gap in a follower's log, where an operator has removed segment files. The
// records must be whole batches, fetched from the offset that NextMissing returned. The leaderEpoch
// argument is the epoch of the leader that sent them. Batches after the gap are ignored.
//
// FillHole returns ErrNoFit if the leader's records differ from the removed records. Other errors
// are as for AppendFetched.
func (l *Log) FillHole(records []byte, leaderEpoch int32) error {
	l.structure.Lock()
	defer l.structure.Unlock()
	if err := l.checkUsable(); err != nil || l.hole.Load() == nil || len(records) == 0 {
		return err
	}
	missing, err := l.rangeToFetch()
	if err != nil {
		return err
	}
	bytes, complete, err := l.batchesFor(missing, records, leaderEpoch)
	if err != nil || bytes == 0 && !complete {
		return err
	}
	if l.refill.patch == nil {
		if err := l.checkRoomForPatch(); err != nil {
			return err
		}
		if err := l.beginPatch(missing.From, record.Batch(records).BaseOffset()); err != nil {
			return l.writeFailed(err)
		}
	}
	err = l.appendToPatch(records[:bytes])
	if err == nil && complete {
		defer l.discardPatch()
		err = l.installPatch(missing)
	}
	if logio.IsNoSpace(err) {
		l.postponePatch()
	}
	return err
}

// postponePatch is called if the disk fills up while a follower refetches a gap in its log. It
// discards the records fetched so far, and delays the next attempt.
//
// It deletes no local segments to make room, not even those that the fetched records will replace.
// A restart discards an unfinished refetch, so the replica would then have neither copy.
func (l *Log) postponePatch() {
	patch := l.refill.patch
	if patch == nil || patch.Size() == 0 {
		return
	}
	// The error can be ignored: even if wantFree is wrong, fetching resumes at retryAt.
	free, _, _ := l.fs.FreeBytes(l.dir)
	l.refill.wantFree = free + 2*patch.Size()
	l.refill.retryAt = l.now().Add(patchRetryDelay)
	l.discardPatch()
}

// checkRoomForPatch returns ErrNoSpace if the last attempt to fetch the missing segments has filled
// the disk, and it is too early to retry.
func (l *Log) checkRoomForPatch() error {
	if !l.now().Before(l.refill.retryAt) {
		return nil
	}
	if free, _, err := l.fs.FreeBytes(l.dir); err == nil && free >= l.refill.wantFree {
		l.refill.retryAt = time.Time{}
		return nil
	}
	return fmt.Errorf("%w: the removed segments of %s do not fit on its disk; free some space, or move the replica", ErrNoSpace, l.dir)
}

// rangeToFetch returns the offsets that a follower must refetch next: the first gap in its log,
// plus the compacted segments that follow the gap.
//
// Fetching only the gap could bring back a deleted key. The leader may still have the key's old
// value in the gap, while this follower's compaction has removed the tombstone after the gap. The
// same goes for aborted records and their abort markers.
func (l *Log) rangeToFetch() (Hole, error) {
	missing := l.refill.ranges[0]
	list := *l.segments.Load()
	i := floor(list, missing.To)
	if i < 0 || list[i].base != missing.To {
		return missing, fmt.Errorf("%w: the segment after the missing records is gone too", ErrNoFit)
	}
	for i < len(list)-1 && list[i].base < l.compactedTo.Load() {
		i++
	}
	missing.To = list[i].base
	return missing, nil
}

// batchesFor checks the batches that the leader has sent to fill a gap in this follower's log. It
// returns how many of their leading bytes belong in the gap, and whether they fill it completely.
//
// Each batch must have the leader epoch that this log has recorded for its offset. It is then the
// same batch that the log had before. If the gap is at the start of the log, its epochs might be
// unknown. In that case any epoch up to the log's oldest known epoch is accepted.
//
// If the records after the gap diverge from the leader's, the next regular fetch detects that.
func (l *Log) batchesFor(missing Hole, records []byte, leaderEpoch int32) (bytes int, complete bool, err error) {
	epochs := l.epochs.entries()
	followsRemotePart := l.StartOffset() < missing.From && missing.From < l.LocalStartOffset()
	for bytes < len(records) && !complete {
		b, _, err := record.Next(records[bytes:])
		if err != nil {
			return 0, false, err
		}
		known := epochAt(epochs, b.LastOffset())
		switch {
		case b.LeaderEpoch() > leaderEpoch: // The leader was deposed while it sent the response.
			return bytes, false, nil
		case b.BaseOffset() >= missing.To:
			return bytes, true, nil
		case b.NextOffset() > missing.To, known >= 0 && b.LeaderEpoch() != known,
			known < 0 && len(epochs) > 0 && b.LeaderEpoch() > epochs[0].Epoch:
			return 0, false, fmt.Errorf("%w: this log had no batch of leader epoch %d at offset %d",
				ErrNoFit, b.LeaderEpoch(), b.BaseOffset())
		case followsRemotePart && b.IsTransactional():
			return 0, false, fmt.Errorf("%w: %w", ErrNoFit, errRemoteProducersLost)
		}
		bytes += len(b)
		complete = b.NextOffset() == missing.To
	}
	return bytes, complete, nil
}

// beginPatch creates the temporary log that collects missing records from the leader. Its arguments
// are the first missing offset, and the base offset of the first batch that the leader has sent.
func (l *Log) beginPatch(from, first int64) error {
	// The log start offset may lie inside the first batch, so start at that batch's base offset.
	if from <= l.StartOffset() {
		from = min(from, first)
	}
	ps, err := l.producersBefore(from)
	if errors.Is(err, ErrCorrupt) || errors.Is(err, errRemoteProducersLost) {
		return fmt.Errorf("%w: %w", ErrNoFit, err)
	}
	if err != nil {
		return err
	}
	cfg := l.Config().Provisional()
	cfg.Tiering = Tiering{}
	cfg.FlushMessages = math.MaxInt64
	cfg.Preallocate = false
	dir := logfile.NewRetiredPath(filepath.Dir(l.dir), l.Name(), logfile.DeleteDirSuffix)
	patch, err := Open(Options{
		Dir: dir, Topic: l.o.Topic, Partition: l.o.Partition, TopicID: l.id, LogStartOffset: from,
		Config: cfg, Clock: l.now, FS: l.fs, Room: l.o.Room, Files: l.o.Files,
		Failed: func(_ *Log, cause error) { l.Fail(cause) },
	})
	if err != nil {
		l.removePatchDir(dir)
		return err
	}
	patch.producers = *ps
	patch.mirror.note.Store(&MirrorNote{OpenEpoch: l.openEpoch()})
	l.refill.patch = patch
	return nil
}

// producersBefore returns the producer state as of offset, which is the first offset of a gap left
// by removed segment files.
func (l *Log) producersBefore(offset int64) (*producer.Table, error) {
	list := *l.segments.Load()
	list = list[:floor(list, offset)+1]
	if len(list) == 0 || offset <= l.StartOffset() {
		ps := new(producer.Table)
		ps.Reset()
		return ps, nil
	}
	l.mu.Lock()
	snapshots := slices.Clone(l.snapshots)
	l.mu.Unlock()
	b, err := l.snapshotAfter(list, offset, snapshots)
	if err != nil {
		return nil, err
	}
	entries, err := logfile.DecodeSnapshot(l.dir, b)
	ps := new(producer.Table)
	ps.Restore(entries, math.MinInt64)
	l.noteRestored(ps, offset)
	return ps, err
}

// appendToPatch appends batches from the leader to the temporary log that will fill a gap in this
// log. If the batches exceed the segment size, it appends them in several parts.
func (l *Log) appendToPatch(records []byte) error {
	patch := l.refill.patch
	_, err := patch.AppendFollower(records)
	if errors.Is(err, ErrTooLargeForSegment) {
		_, err = patch.appendInParts(records, math.MaxInt32)
	}
	if errors.Is(err, ErrUnexpectedOffset) {
		return fmt.Errorf("%w: %w", ErrNoFit, err)
	}
	// Advance the high watermark, so that the temporary log stops tracking transactions that have
	// ended.
	patch.SetHighWatermark(patch.EndOffset())
	l.refill.unsynced += len(records)
	if err != nil || l.refill.unsynced < patchSyncBytes {
		return err
	}
	l.refill.unsynced = 0
	return patch.Flush(patch.EndOffset())
}

// discardPatch deletes the temporary log of refetched records, if there is one. Log.structure is
// held.
func (l *Log) discardPatch() {
	if patch := l.refill.patch; patch != nil {
		l.refill.patch = nil
		patch.Maintenance().Abandon()
		l.removePatchDir(patch.dir)
	}
}

func (l *Log) removePatchDir(dir string) {
	// If the removal fails, the broker removes the directory at its next start.
	l.o.Later(0, func() { _ = l.fs.RemoveAll(dir) })
}

// SkipMissing stops trying to fetch the missing records below leaderStart, which the leader has
// deleted, and raises the log start offset to leaderStart.
func (l *Log) SkipMissing(leaderStart int64) error {
	if h, found := l.Hole(); !found || leaderStart <= h.From {
		return nil
	}
	l.structure.Lock()
	defer l.structure.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	l.mu.Lock()
	l.raiseStart(min(leaderStart, l.end.Load()))
	l.mu.Unlock()
	if err := l.saveStart(); err != nil {
		return err
	}
	return l.missNothingBelow(leaderStart)
}

// LeaveMissingToTier makes a follower stop refetching the first gap in its log, because the remote
// store has all records below offset. It deletes the local segments before the gap, so that the
// local log is contiguous.
//
// It returns false and changes nothing if:
//   - there is no gap below offset
//   - the topic is not known to have used tiered storage
//   - the log lacks the producer state or leader epochs that it needs to start after the gap
func (l *Log) LeaveMissingToTier(offset int64) (done bool, err error) {
	l.structure.Lock()
	defer l.structure.Unlock()
	h, found := l.Hole()
	if err := l.checkUsable(); err != nil || !found || offset <= h.From || !l.remote.confirmed.Load() {
		return false, err
	}
	// Handle only the first gap, even if there are more. The follower was fetching at the start of
	// that gap, so the leader has checked its log for divergence only up to there.
	next := l.refill.ranges[0].To
	if _, err := l.readSnapshot(next); err != nil || l.StartOffset() > h.From {
		// Keep refetching. The local log cannot start after the gap, because it lacks the producer
		// state or the leader epochs of the earlier records.
		return false, nil
	}
	l.discardPatch()
	l.mu.Lock()
	list := *l.segments.Load()
	n := max(floor(list, next), 0)
	l.setSegments(list[n:])
	snapshots := l.forgetSnapshots(func(at int64) bool { return at < list[n].base })
	l.mu.Unlock()
	if err := l.dropTiered(list[:n], snapshots); err != nil {
		return false, l.patchFailed(err)
	}
	return true, l.missNothingBelow(min(offset, next))
}

// missNothingBelow gives up on refetching the missing records below offset. It updates the log's
// list of gaps in memory and on disk. Log.structure is held.
func (l *Log) missNothingBelow(offset int64) error {
	var ranges []Hole
	for _, r := range l.refill.ranges {
		if r.To > offset {
			ranges = append(ranges, Hole{max(r.From, offset), r.To})
		}
	}
	if patch := l.refill.patch; patch != nil && (len(ranges) < len(l.refill.ranges) || patch.EndOffset() < offset) {
		l.discardPatch()
	}
	l.setMissing(ranges)
	return l.writeFailed(l.saveMissing(ranges))
}
