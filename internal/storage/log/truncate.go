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

// TruncateTo truncates the log so that it ends at an offset: a follower has records that its leader does not have. It removes
// nothing if the log ends there or before, except leader epochs without records. If the offset is inside a batch, the whole
// batch is removed, and the follower fetches it again. Below the local start the log becomes empty at its log start.
func (l *Log) TruncateTo(offset int64) error {
	return l.truncateTo(offset, func(list []*segment) error { return l.truncateAndDrop(list, offset) })
}

// truncateTo locks the log, and calls remove with its segments if it has records from an offset on.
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
		// A leader without appends in its epoch left an entry at the end. The epoch may belong to another leader, or to no
		// other log.
		return l.writeFailed(l.epochs.truncateFromEnd(l.next))
	}
	return remove(*l.segments.Load())
}

func (l *Log) truncateAndDrop(list []*segment, offset int64) error {
	if offset < list[0].base {
		return l.truncateAll(offset, l.dropSegments)
	}
	return l.truncate(list, floor(list, offset), offset, l.dropSegments)
}

// truncateAll is a truncation that removes all segments. mu is held.
//
// The log cannot end inside its remote part, because the producers' state there is unknown. Nor may it start there: if it became the
// leader, it would delete the remote records below. So it ends at its start, and its leader tells it where to continue.
func (l *Log) truncateAll(offset int64, drop func([]*segment) error) error {
	if l.HasRemotePart() {
		offset = min(offset, l.start.Load())
	}
	return l.restartAt(offset, drop)
}

// truncate begins with the steps that can fail with a temporary error. Until the checkpoint is lowered, the log is unchanged.
// The i-th segment becomes the last one, and drop gets those after it. mu is held.
func (l *Log) truncate(list []*segment, i int, offset int64, drop func([]*segment) error) error {
	position, end, last, err := list[i].positionOf(offset)
	if err == nil {
		end = max(end, min(offset, l.start.Load()))
		l.noteGap(last, end)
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

// truncationNotBegun handles an error before a truncation has changed the log. After a temporary one the log stays in use.
func (l *Log) truncationNotBegun(err error) error {
	if logio.Retriable(err) {
		return l.writeFailed(err)
	}
	return l.truncateFailed(err)
}

// truncateSegments truncates the i-th segment at a position, and removes the segments after it. The log then ends at end.
func (l *Log) truncateSegments(list []*segment, i int, position, end int64, drop func([]*segment) error) error {
	defer l.damage.rewrites.Add(1)
	l.lowerEnd(end)
	l.start.Store(min(l.start.Load(), end))
	l.setSegments(list[:i+1])
	// A snapshot proves that the records below it are on disk, see lostBefore. It is removed first: after a power failure it
	// would prove that for segments that are removed here, and later for records that are not yet appended.
	snapshots := l.forgetSnapshots(func(offset int64) bool { return offset > end })
	if err := l.removeSnapshotFiles(snapshots); err != nil {
		return err
	}
	if len(snapshots) > 0 {
		if err := l.fs.SyncDir(l.dir); err != nil {
			return err
		}
	}
	// The last first: a crash must not leave a hole.
	later := slices.Clone(list[i+1:])
	slices.Reverse(later)
	if err := drop(later); err != nil {
		return err
	}
	if len(later) > 0 {
		if err := l.fs.SyncDir(l.dir); err != nil {
			return err
		}
	}
	if err := list[i].truncate(position, end, l.now()); err != nil {
		return err
	}
	l.unmarkTruncation()
	if err := l.epochs.truncateFromEnd(end); err != nil {
		return err
	}
	if err := l.reloadProducers(end); err != nil {
		return err
	}
	l.flush.dirty.Store(true)
	return l.lowerRemoteNote()
}

// lowerPoint lowers the recovery point, also in the checkpoint: otherwise, after a crash, the next appended records would count
// as flushed. A recovery point that is too low is harmless. mu is held.
func (l *Log) lowerPoint(end int64) error {
	l.truncations++
	l.flush.lower(end)
	if l.compactedTo.Load() > end {
		l.compactedTo.Store(end)
	}
	if l.o.Lowered != nil {
		return l.o.Lowered(l)
	}
	return nil
}

// lowerEnd lowers all other offsets that lie after the new end. mu is held.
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

// positionOf finds the batch that holds an offset, or the first one after it. It returns its position, where the log ends after
// a truncation there, and the offset after the last remaining record of the segment. The last two differ in a compacted log.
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

// TruncateFullyAndStartAt empties the log and continues at an offset. A follower uses it when its log ends before the leader's
// log starts.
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
	return l.restartAt(offset, l.dropSegments)
}

// restartAt gives all segments to drop, and replaces them with an empty one. mu is held.
func (l *Log) restartAt(offset int64, drop func([]*segment) error) error {
	list := *l.segments.Load()
	// Records below the offset are valid, so what a power failure leaves of them must have no hole. That takes the order of replaceAll.
	mayLeaveHole := offset > list[0].base && len(list) > 1
	if l.remote.possible.Load() || mayLeaveHole {
		return l.replaceAll(RemoteState{Start: offset, End: offset}, nil, nil, drop)
	}
	end := min(offset, l.next)
	if err := l.lowerPoint(end); err != nil {
		return l.truncationNotBegun(err)
	}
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
	if err == nil {
		err = l.syncNames()
	}
	l.flush.reset(offset)
	return l.truncateFailed(err)
}

// truncateFailed takes the log offline after an error during a truncation: the state in memory and on disk may differ. If the
// disk works, the log can be opened again. mu is held.
func (l *Log) truncateFailed(err error) error {
	if err == nil {
		return nil
	}
	l.slog.Error("truncation failed; the partition is offline", "dir", l.dir, "error", err)
	l.Fail(err)
	return l.Err()
}

// reloadProducers restores the producers' state at a lower end of the log. mu is held.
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

// restoreProducers restores the producers' state at an offset, from the last snapshot and the batches after it. A snapshot does
// not contain transactions that ended above the high watermark, which still limit the last stable offset. These are found from
// an earlier snapshot.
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

// findUnreplicated finds the transactions that ended between two offsets.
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

// replayProducers applies the batches between two offsets to the producers' state. It does not change the transaction indexes.
func (l *Log) replayProducers(from, end int64) error {
	list := *l.segments.Load()
	for i := max(floor(list, from), 0); i < len(list) && list[i].base < end && from < end; i++ {
		if err := walkBatches(list[i], list[i].writtenBytes(), from, end, replayer(&l.producers, list[i], ignoreAborted)); err != nil {
			return err
		}
	}
	return nil
}

// positionNear returns the position of a batch at or before an offset; 0 if the index is not in memory.
func (s *segment) positionNear(offset int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if offset <= s.base || !s.loaded {
		return 0
	}
	return s.idx.Lookup(offset - s.base)
}

// walkBatches is walkHeaders for the bytes below limit. It needs no lock.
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
			if pos < own { // written by an earlier process: it may be damaged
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

// noteGap stores the gap at the end of a truncated log. It is called before the truncation lowers the recovery point. mu is
// held.
func (l *Log) noteGap(from, to int64) {
	if g := l.gap.Load(); g != nil && l.RecoveryPoint() <= g.to {
		from = min(from, g.from)
	}
	l.gap.Store(&gap{from, to})
}

// beforeGap lowers an offset in the gap that a truncation left to the end of the last record.
//
// After a truncation inside a gap of a compacted log, the records end before the log end offset,
// and a restart would continue at the end of the records. If the checkpointed recovery point lay
// above that, records appended later would wrongly count as flushed.
func (l *Log) beforeGap(offset int64) int64 {
	if g := l.gap.Load(); g != nil && offset <= g.to {
		return min(offset, g.from)
	}
	return offset
}
