package log

import (
	"errors"
	"fmt"
	"slices"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/producer"
)

// TruncateTo removes the records at and above offset. A follower calls it when its log has diverged
// from the leader's. There are three special cases:
//   - If offset is inside a batch, the whole batch is removed.
//   - If the log ends at or below offset, only leader epochs without records are removed.
//   - If offset exists only in the remote store, the log is emptied, and continues at the log start
//     offset.
func (l *Log) TruncateTo(offset int64) error {
	return l.truncateTo(offset, func(list []*segment) error { return l.truncateAndDrop(list, offset) })
}

// truncateTo truncates the log to offset under the log's locks. If records must be removed, it
// leaves that to the callback, which receives all segments.
func (l *Log) truncateTo(offset int64, remove func(list []*segment) error) error {
	l.structure.Lock()
	defer l.structure.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	if offset < 0 {
		return fmt.Errorf("%w: cannot truncate %s to %d", ErrOffsetOutOfRange, l.dir, offset)
	}
	if offset >= l.next {
		// There are no records to remove. But if this replica was the leader and appended nothing,
		// the leader epoch cache has an entry at the log end. Remove that entry, because the
		// records fetched next may belong to an older epoch.
		return l.writeFailed(l.epochs.truncateFromEnd(l.next))
	}
	if err := remove(*l.segments.Load()); err != nil {
		return err
	}
	return l.saveLoweredStart()
}

// saveLoweredStart makes the log start offset durable if a truncation has lowered it. After a power
// failure, the old start would hide the records that are appended next. For that reason even a
// temporary error takes the log offline, until it is opened again. mu is held.
func (l *Log) saveLoweredStart() error { return l.truncateFailed(l.lowerCheckpoints()) }

func (l *Log) lowerCheckpoints() error {
	if l.o.Lowered == nil {
		return nil
	}
	return l.o.Lowered(l)
}

func (l *Log) truncateAndDrop(list []*segment, offset int64) error {
	if offset < list[0].base {
		return l.truncateAll(offset, l.dropSegments)
	}
	return l.truncate(list, floor(list, offset), offset, l.dropSegments)
}

// truncateAll removes all segments, and restarts the log at offset. mu is held.
//
// If the log has records in the remote store, offset is capped at the log start offset. The leader
// later tells this replica where to continue. Restarting in the middle of the remote records would
// be wrong for two reasons:
//   - The producer state at that offset is unknown.
//   - If this replica became the leader, it would delete the remote records below that offset.
func (l *Log) truncateAll(offset int64, drop func([]*segment) error) error {
	if l.HasRemotePart() {
		offset = min(offset, l.start.Load())
	}
	return l.restartAt(offset, drop)
}

// truncate cuts list[i] at offset, and calls drop() to remove the later segments. An error takes
// the log offline, unless it is temporary and no record has been changed yet. mu is held.
func (l *Log) truncate(list []*segment, i int, offset int64, drop func([]*segment) error) error {
	position, end, last, err := list[i].positionOf(offset)
	if err == nil {
		end = max(end, min(offset, l.start.Load()))
		l.noteGap(last, end)
		// Lower the checkpointed recovery point before changing any segment. New records will reuse
		// the truncated offsets. If the old recovery point stayed, recovery after a crash would
		// assume that these records had been synced. It would then report a torn write among them
		// as damage.
		err = l.lowerPoint(end)
	}
	if err == nil {
		err = l.markTruncation()
	}
	if err != nil {
		return l.truncationNotBegun(err)
	}
	return l.truncateFailed(l.truncateSegments(list, i, position, end, drop))
}

// truncationNotBegun handles the failure of a truncation that has not changed the log yet. It takes
// the log offline, unless the error is temporary.
func (l *Log) truncationNotBegun(err error) error {
	if logio.Retriable(err) {
		return l.writeFailed(err)
	}
	return l.truncateFailed(err)
}

// truncateSegments cuts list[i] at position, and removes the later segments, so that the log ends
// at the offset end. The steps are ordered so that recovery after a crash finds a prefix of the old
// log, which the follower then truncates again.
func (l *Log) truncateSegments(list []*segment, i int, position, end int64, drop func([]*segment) error) error {
	defer l.damage.rewrites.Add(1)
	// Lower the log's offsets in memory first, so that no new read reaches the bytes that are about
	// to be cut off. A read that is already running may still reach them:
	//   - If that read fails, it retries, because the counter l.damage.rewrites has changed.
	//   - If it succeeds, the truncation is detected later, by Slice.whole.
	l.lowerEnd(end)
	l.start.Store(min(l.start.Load(), end))
	l.setSegments(list[:i+1])
	// Before touching the segments, durably remove the producer snapshots above the new log end.
	// Recovery takes a snapshot as proof that no record below its offset was lost (see lostBefore).
	// So a leftover snapshot could hide records that a power failure has destroyed.
	snapshots := l.forgetSnapshots(func(offset int64) bool { return offset > end })
	if err := l.removeSnapshotFiles(snapshots); err != nil {
		return err
	}
	if len(snapshots) > 0 {
		if err := l.fs.SyncDir(l.dir); err != nil {
			return err
		}
	}
	// Remove the segments from newest to oldest, so that killing the process leaves no gap in the
	// log.
	later := slices.Clone(list[i+1:])
	slices.Reverse(later)
	if err := drop(later); err != nil {
		return err
	}
	// Make the removal of the later segments durable before truncating list[i]. Otherwise a power
	// failure could bring a removed segment back, and its diverged records would follow the newly
	// appended ones.
	if len(later) > 0 {
		if err := l.fs.SyncDir(l.dir); err != nil {
			return err
		}
	}
	if err := list[i].truncate(position, end, l.now()); err != nil {
		return err
	}
	l.unmarkTruncation()
	// Truncate the leader epochs only after the records. A crash in between then leaves extra
	// epochs, which Open drops. In the other order it would leave records without their epoch.
	// These would seem to belong to an older epoch, which could hide that the log has diverged.
	if err := l.epochs.truncateFromEnd(end); err != nil {
		return err
	}
	if err := l.reloadProducers(end); err != nil {
		return err
	}
	l.flush.dirty.Store(true)
	return l.lowerRemoteNote()
}

// lowerPoint prepares a truncation to the given end offset. It lowers the recovery point and the
// compaction progress to that offset, in memory and in the checkpoints. If the truncation then
// fails, both values are lower than necessary, which only repeats work. mu is held.
func (l *Log) lowerPoint(end int64) error {
	// A running flush or compaction checks this counter. When the counter has changed, the flush
	// does not raise the recovery point, and the compaction stops.
	l.truncations++
	l.flush.lower(end)
	if l.compactedTo.Load() > end {
		l.compactedTo.Store(end)
	}
	return l.lowerCheckpoints()
}

// lowerEnd sets the log end offset, and caps the high watermark and the other offsets in memory at
// it. mu is held.
func (l *Log) lowerEnd(end int64) {
	l.next = end
	l.end.Store(min(l.end.Load(), end))
	l.unconfirmed.Store(min(l.unconfirmed.Load(), end))
	l.remote.copied.Store(min(l.remote.copied.Load(), end))
	l.flush.truncated(end)
	for {
		hw := l.highWatermark.Load()
		if hw <= end || l.highWatermark.CompareAndSwap(hw, end) {
			break
		}
	}
}

// positionOf finds the first batch that ends at or after offset. It returns:
//   - position, the byte position of that batch
//   - end, the log end offset after a truncation there
//   - last, the offset after the last remaining record, which differs from end if compaction has
//     left a gap
func (s *segment) positionOf(offset int64) (position, end, last int64, err error) {
	end, last = offset, s.base
	position, err = s.headersNear(offset-1, s.writtenBytes(), func(b record.Batch) bool {
		if b.LastOffset() >= offset {
			end = min(offset, b.BaseOffset())
			return false
		}
		last = b.NextOffset()
		return true
	})
	if err != nil {
		return 0, 0, 0, corruptBatch(s, err)
	}
	return position, end, last, nil
}

// TruncateFullyAndStartAt empties the log and continues at an offset. A follower uses it when its
// log ends before the leader's log starts.
func (l *Log) TruncateFullyAndStartAt(offset int64) error {
	l.structure.Lock()
	defer l.structure.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	if offset < 0 {
		return fmt.Errorf("%w: cannot start %s at %d", ErrOffsetOutOfRange, l.dir, offset)
	}
	if err := l.restartAt(offset, l.dropSegments); err != nil {
		return err
	}
	return l.saveLoweredStart()
}

// restartAt removes all segments by calling drop, and continues with an empty segment at offset. mu
// is held.
func (l *Log) restartAt(offset int64, drop func([]*segment) error) error {
	list := *l.segments.Load()
	// A power failure can undo some of the segment deletions and not others. Surviving segments
	// below the new start offset would be served again, possibly with a hole between them. If that
	// can happen, use replaceAll. It is slower, but deletes in an order that cannot leave a hole.
	mayLeaveHole := offset > list[0].base && len(list) > 1
	if l.remote.possible.Load() || mayLeaveHole {
		return l.replaceAll(RemoteState{Start: offset, End: offset}, nil, nil, drop)
	}
	end := min(offset, l.next)
	if err := l.lowerPoint(end); err != nil {
		return l.truncationNotBegun(err)
	}
	skipsAhead := offset > list[0].base && list[0].writtenBytes() == 0
	l.lowerEnd(end)
	if err := drop(list); err != nil {
		return l.truncateFailed(err)
	}
	s, err := createSegment(l.fs, l.o.Files, l.dir, offset, l.config.Load(), l.now())
	if err != nil {
		return l.truncateFailed(err)
	}
	l.setSegments([]*segment{s})
	err = errors.Join(l.epochs.store(nil), l.removeSnapshots(func(int64) bool { return true }))
	l.producers.Reset()
	l.publishTxns()
	l.next = offset
	l.truncations++
	l.start.Store(offset)
	l.highWatermark.Store(offset)
	l.end.Store(offset)
	// A new replica usually skips ahead to its leader's log start. That needs no sync, because the
	// log has never had anything durable. The recovery point stays at 0, and the first flush syncs
	// the names. A power failure before that flush may bring back the old, empty segment. Recovery
	// then sees a gap, and removes the unflushed records after it.
	//
	// The flag is read after the new segment was created. If a flush clears the flag from now on,
	// its sync of the directory covers that segment.
	if err != nil || skipsAhead && l.flush.neverFlushed.Load() && l.RecoveryPoint() == 0 {
		return l.truncateFailed(err)
	}
	err = l.syncNames()
	l.flush.reset(offset)
	return l.truncateFailed(err)
}

// truncateFailed takes the log offline after an error during a truncation: the state in memory and
// on disk may differ. If the disk works, the log can be opened again. mu is held.
func (l *Log) truncateFailed(err error) error {
	if err == nil {
		return nil
	}
	l.slog.Error("truncation failed; the partition is offline", "dir", l.dir, "error", err)
	l.Fail(err)
	return l.Err()
}

// reloadProducers rebuilds the producer state after a truncation to end. mu is held.
func (l *Log) reloadProducers(end int64) error {
	if err := l.removeSnapshots(func(offset int64) bool { return offset > end }); err != nil {
		return err
	}
	if err := l.restoreProducers(end, l.highWatermark.Load()); err != nil {
		return err
	}
	l.producers.MarkReplicated(l.highWatermark.Load())
	l.publishTxns()
	return nil
}

// restoreProducers rebuilds the producer state as of the given end offset, from the last snapshot
// and the batches after it.
//
// A transaction whose marker is above the high watermark still holds back the last stable offset.
// But a snapshot taken after the marker omits that transaction. To find it, the log is replayed
// from an earlier snapshot.
func (l *Log) restoreProducers(end, highWatermark int64) error {
	from, err := l.restoreSnapshot(end)
	if err != nil {
		return err
	}
	if highWatermark < from && l.producers.HasMarkers() {
		found, err := l.markersBetween(highWatermark, from)
		if err == nil && found {
			err = l.findUnreplicated(highWatermark, from)
		}
		if err != nil {
			return err
		}
	}
	return l.replayProducers(from, end)
}

// findUnreplicated finds the transactions whose markers lie in [highWatermark, end), by replaying
// the log from an earlier producer snapshot. It adds them to the producer state, because they still
// hold back the last stable offset.
func (l *Log) findUnreplicated(highWatermark, end int64) error {
	state := l.producers
	l.producers = producer.Table{}
	from, err := l.restoreSnapshot(highWatermark)
	if err == nil {
		err = l.replayProducers(from, end)
	}
	state.TakeUnreplicated(&l.producers)
	l.producers = state
	return err
}

// markersBetween reports whether a control batch starts between two offsets.
func (l *Log) markersBetween(from, end int64) (found bool, err error) {
	list := *l.segments.Load()
	for i := max(floor(list, from), 0); i < len(list) && list[i].base < end && !found && err == nil; i++ {
		err = walkBatches(list[i], list[i].writtenBytes(), from, end, func(b record.Batch, _ *record.Scanner, _, _ int64) error {
			found = found || b.IsControl()
			return nil
		})
	}
	return found, err
}

// replayProducers applies the batches between two offsets to the producers' state. It does not
// change the transaction indexes.
func (l *Log) replayProducers(from, end int64) error {
	list := *l.segments.Load()
	for i := max(floor(list, from), 0); i < len(list) && list[i].base < end && from < end; i++ {
		if err := walkBatches(list[i], list[i].writtenBytes(), from, end, l.stateReplayer(&l.producers, list[i])); err != nil {
			return err
		}
	}
	return nil
}

// positionNear uses the offset index to find the file position of a batch at or before offset. It
// returns 0 if the index is not in memory.
func (s *segment) positionNear(offset int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if offset <= s.base || !s.loaded {
		return 0
	}
	return s.idx.Lookup(offset - s.base)
}

// walkBatches calls do() with the header of each batch that overlaps the offsets [from, end). It
// reads only the first limit bytes of the segment. The caller need not hold Log.mu.
//
// The first batch may begin below the range. It is included because the log start offset may be
// inside a batch whose transaction is still open.
func walkBatches(s *segment, limit, from, end int64, do func(b record.Batch, w *record.Scanner, pos, limit int64) error) error {
	f, err := s.acquire()
	if err != nil {
		return err
	}
	defer f.release()
	w := record.NewScanner(f, logfile.ScanChunk)
	defer w.Close()
	own := s.trust.from.Load()
	for pos := s.positionNear(from); pos < limit; {
		b, bytes, err := w.Header(pos, limit)
		if err != nil {
			return corruptBatch(s, err)
		}
		if b.BaseOffset() >= end {
			return nil
		}
		if b.NextOffset() > from {
			// Check the CRC if the batch lies in the part of the segment that is not verified yet.
			if pos < own {
				if b, _, err = w.Check(pos, limit); err != nil {
					return corruptBatch(s, err)
				}
			}
			if err := do(b, w, pos, limit); err != nil {
				return err
			}
		}
		pos += bytes
	}
	return nil
}

// gap is a range of offsets without records.
type gap struct{ from, to int64 }

// noteGap records that a truncated log ends in the range [from, to), which compaction had emptied.
// It must be called before the truncation lowers the recovery point. mu is held.
func (l *Log) noteGap(from, to int64) {
	if g := l.gap.Load(); g != nil && l.RecoveryPoint() <= g.to {
		from = min(from, g.from)
	}
	l.gap.Store(&gap{from, to})
}

// beforeGap adjusts an offset, such as the recovery point, before it is saved to disk. Usually it
// returns the offset unchanged.
//
// The exception is a log that was truncated to an offset inside a gap left by compaction. For
// example, its records end at 80, but the log end offset is 100. After a restart, appends would
// continue at 80. With a recovery point of 100, the new records would wrongly count as flushed. So
// for an offset in the gap, beforeGap returns 80.
func (l *Log) beforeGap(offset int64) int64 {
	if g := l.gap.Load(); g != nil && offset <= g.to {
		return min(offset, g.from)
	}
	return offset
}
