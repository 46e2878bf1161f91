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

// A follower fills the missing ranges of its log one after the other. It appends the leader's batches to a patch: a log of its own,
// which gets indexes, leader epochs and aborted transactions like any other. When the patch is complete, its segments move into the log
// (hole_install.go). Its directory is named like that of a deleted partition, so every start removes an unfinished one.
//
// While a log has a hole, it is not compacted, and retention stops before the hole. So the neighbours of a range stay as they are.

// refill is the state of a log with a hole. Log.structure guards it.
type refill struct {
	ranges   []Hole // ascending; each ends at the base of a segment
	patch    *Log   // for the first range; nil until the leader has sent records
	unsynced int    // bytes of the patch

	// After a patch has found no room, the next one waits for so many free bytes, or until that time.
	wantFree int64
	retryAt  time.Time
}

// patchRetryDelay limits that wait, because the free bytes do not show that a quota or the reserve has changed.
const patchRetryDelay = 5 * time.Minute

// patchSyncBytes is how much of a patch is synced at a time, because the fetcher's other partitions wait for that.
const patchSyncBytes = 16 << 20

// NextMissing returns the offset that FillHole needs next, and the leader epoch of the record before it, or -1. found is false if the
// log has no hole.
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

// FillHole takes whole batches that the leader of an epoch has sent for NextMissing. It ignores those after the missing range. Errors:
// ErrNoFit if the leader has other records than this log had, and those of AppendFetched.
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

// postponePatch gives the space of a patch that has found no room back to the other logs. The segments that the patch would replace
// stay: they may be the last copy, because no patch survives a restart.
func (l *Log) postponePatch() {
	patch := l.refill.patch
	if patch == nil || patch.Size() == 0 {
		return
	}
	free, _, _ := l.fs.FreeBytes(l.dir) // if that is unknown, only the time ends the wait
	l.refill.wantFree = free + 2*patch.Size()
	l.refill.retryAt = l.now().Add(patchRetryDelay)
	l.discardPatch()
}

// checkRoomForPatch returns ErrNoSpace while a new patch would only fill the disk again.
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

// rangeToFetch returns the first missing range, together with the compacted segments after it. Those may have lost tombstones and
// markers for records that the leader still has in the range: deleted keys and aborted records would come back.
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

// batchesFor returns how many bytes of the batches belong into a range, and whether they reach its end.
//
// An offset and a leader epoch identify a batch, so one with the epoch that this log remembers is the one that it had. The epochs before
// the first segment are forgotten, and only have to be in order. If the records after the range are not the leader's, the next fetch
// shows that as for any follower.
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
		case b.LeaderEpoch() > leaderEpoch: // see AppendFetched
			return bytes, false, nil
		case b.BaseOffset() >= missing.To:
			return bytes, true, nil
		case b.NextOffset() > missing.To, known >= 0 && b.LeaderEpoch() != known, known < 0 && len(epochs) > 0 && b.LeaderEpoch() > epochs[0].Epoch:
			return 0, false, fmt.Errorf("%w: this log had no batch of leader epoch %d at offset %d", ErrNoFit, b.LeaderEpoch(), b.BaseOffset())
		case followsRemotePart && b.IsTransactional():
			return 0, false, fmt.Errorf("%w: %w", ErrNoFit, errRemoteProducersLost)
		}
		bytes += len(b)
		complete = b.NextOffset() == missing.To
	}
	return bytes, complete, nil
}

// beginPatch creates the patch for the records from an offset on. first is the base offset of the leader's first batch.
func (l *Log) beginPatch(from, first int64) error {
	if from <= l.StartOffset() { // the log start may be inside a batch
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
	l.refill.patch = patch
	return nil
}

// producersBefore returns the state of the producers at the beginning of a missing range.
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
	return ps, err
}

// appendToPatch appends the batches in runs that fit into a segment.
func (l *Log) appendToPatch(records []byte) error {
	patch := l.refill.patch
	_, err := patch.AppendFollower(records)
	if errors.Is(err, ErrTooLargeForSegment) {
		_, err = patch.appendInParts(records, math.MaxInt32)
	}
	if errors.Is(err, ErrUnexpectedOffset) {
		return fmt.Errorf("%w: %w", ErrNoFit, err)
	}
	patch.SetHighWatermark(patch.EndOffset()) // so that it forgets the transactions that have ended
	l.refill.unsynced += len(records)
	if err != nil || l.refill.unsynced < patchSyncBytes {
		return err
	}
	l.refill.unsynced = 0
	return patch.Flush(patch.EndOffset())
}

// discardPatch removes the patch, if there is one. structure is held.
func (l *Log) discardPatch() {
	if patch := l.refill.patch; patch != nil {
		l.refill.patch = nil
		patch.Maintenance().Abandon()
		l.removePatchDir(patch.dir)
	}
}

func (l *Log) removePatchDir(dir string) {
	l.o.Later(0, func() { _ = l.fs.RemoveAll(dir) }) // else the next start removes it
}

// SkipMissing gives up the missing records below an offset, which the leader has deleted. The log starts there, or later.
func (l *Log) SkipMissing(leaderStart int64) error {
	if h, found := l.Hole(); !found || leaderStart <= h.From {
		return nil
	}
	l.structure.Lock()
	defer l.structure.Unlock()
	if err := l.SetStartOffset(leaderStart); err != nil {
		return err
	}
	return l.missNothingBelow(leaderStart)
}

// LeaveMissingToTier gives up the missing records below an offset, because the remote tier has all records below it. The local segments
// before them go too: the local part of a log has no gaps. done is false if the log has no hole there, or no tiered storage.
func (l *Log) LeaveMissingToTier(offset int64) (done bool, err error) {
	l.structure.Lock()
	defer l.structure.Unlock()
	h, found := l.Hole()
	if err := l.checkUsable(); err != nil || !found || offset <= h.From || !l.remote.confirmed.Load() {
		return false, err
	}
	// Only the first range: the leader has compared the records before that one with its own.
	next := l.refill.ranges[0].To
	if _, err := l.readSnapshot(next); err != nil || l.StartOffset() > h.From {
		return false, nil // the producers or the leader epochs of the remote part are unknown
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

// missNothingBelow shortens the hole. structure is held.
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
