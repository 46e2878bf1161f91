package log

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// recover prepares a loaded log for use. After a clean shutdown, it checks only the end of the last
// segment. After a crash, it reads every segment from the recovery point on, verifies the
// checksums, and rebuilds the indexes, the producer state and the leader epochs. If lostEpochs is
// true, it rebuilds the epochs of all segments.
//
// Recovery cuts off an invalid batch only if a crash can explain it. The batch must be at or above
// the recovery point, and one of the following must be true:
//
//   - It is at the end of the log, so it is a torn write.
//   - Intact batches follow it, but the power or a sync may have failed.
//
// For any other invalid batch, recover returns ErrCorrupt, and leaves the records as they are.
func (l *Log) recover(list []*segment, lostEpochs bool) error {
	if n := len(list); n > 0 {
		l.segments.Store(&list)
	}
	// Do not recreate a log that had records as an empty log. If that replica became the leader,
	// its followers would truncate their copies.
	if len(list) == 0 && l.o.HadRecords {
		return ErrNoLog
	}
	if len(list) == 0 {
		return l.startEmpty(l.o.LogStartOffset)
	}
	// If the log's oldest records may be in tiered storage, loadRemotePart has already set the
	// start offset.
	if !l.remote.possible.Load() {
		l.start.Store(l.startAfter(l.o.LogStartOffset, list[0].base))
	}

	clean := l.o.CleanShutdown
	last := lastWritten{epoch: -1}
	if clean {
		next, found, err := l.findEnd(list[len(list)-1])
		if record.IsBadBatch(err) {
			l.slog.Warn("log damaged at its end although it was closed; recovering it", "dir", l.dir, "error", err)
			clean = false
		} else if err != nil {
			return err
		}
		l.next, last = next, found
	}
	var err error
	if clean {
		err = l.loadClean(list)
	} else {
		err = l.o.RecoveryThreads.Do(context.Background(), func() (err error) {
			list, err = l.recoverSegments(list)
			return err
		})
	}
	if err != nil {
		return err
	}
	if err := l.recoverEpochs(list, lostEpochs, last); err != nil {
		return err
	}
	if l.next < l.start.Load() {
		// The last segments were removed by hand, or were lost in a power failure.
		l.slog.Warn("log ends before its start offset; emptying it", "dir", l.dir, "end", l.next, "log_start", l.start.Load())
		return l.emptyBelowStart(list)
	}
	return l.enterService(list, clean)
}

// emptyBelowStart replaces the segments of a log whose end offset is below its checkpointed start
// offset with an empty segment there.
//   - After a crash, it deletes the segments. Their records were being deleted anyway.
//   - After a clean shutdown, it moves them to a -stray directory. A clean shutdown never leaves a
//     log that ends before its start, so the checkpoint must belong to other segment files, and the
//     records may still be needed.
func (l *Log) emptyBelowStart(list []*segment) error {
	start := l.start.Load()
	if l.o.CleanShutdown && l.Size() > 0 {
		if err := l.setAsideAtStart(list, fmt.Sprintf("the log ended before its start offset %d", start)); err != nil {
			return err
		}
		return l.startEmpty(start)
	}
	// Create the new segment first. A crash in between would otherwise leave a directory without
	// segments, which counts as a lost log.
	if err := l.startEmpty(start); err != nil {
		return err
	}
	if err := l.dropSegments(list); err != nil {
		return err
	}
	return l.syncNames()
}

// setAsideAtStart moves segments of a log that is being opened to a -stray directory, where they
// are kept but not served.
func (l *Log) setAsideAtStart(list []*segment, reason string) error {
	aside := l.newAsideDir()
	if err := aside.create(logfile.AsideNote{Reason: reason}, list); err != nil {
		aside.discard()
		return err
	}
	l.slog.Warn("log set aside; it is kept but not served",
		"dir", aside.path, "reason", reason, "remove_with", logfile.RemoveSetAsideCommand)
	return aside.take(list)
}

// startEmpty initializes the log with one empty segment at offset.
func (l *Log) startEmpty(offset int64) error {
	s, err := createSegment(l.fs, l.o.Files, l.dir, offset, l.config.Load(), l.now())
	if err != nil {
		return err
	}
	l.segments.Store(&[]*segment{s})
	l.producers.Reset()
	if err := l.removeSnapshots(func(int64) bool { return true }); err != nil {
		return err
	}
	if err := l.epochs.store(nil); err != nil {
		return err
	}
	l.next = offset
	l.start.Store(offset)
	l.highWatermark.Store(offset)
	l.end.Store(offset)
	l.flush.reset(offset)
	l.flush.lastMs.Store(l.now().UnixMilli())
	s.closeFile() // The first append reopens the file.
	// A brand-new log at offset 0 needs no sync, because losing it is harmless. For any other empty
	// log, the segment's file name is what preserves the end offset, so the name must be durable.
	if offset == 0 && l.flush.neverFlushed.Load() {
		return nil
	}
	return l.syncNames()
}

// findEnd returns the end offset and the last batch of a segment, by reading the headers after the
// last index entry. If they are invalid, the error satisfies record.IsBadBatch.
func (l *Log) findEnd(s *segment) (next int64, last lastWritten, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last.epoch = -1
	if err := s.load(); err != nil {
		return 0, last, err
	}
	pos, size := int64(0), s.size.Load()
	next = s.base
	if size == 0 {
		return next, last, nil
	}
	f, err := s.acquireLocked()
	if err != nil {
		return 0, last, err
	}
	defer f.release()
	w := record.NewScanner(f, logfile.ScanChunk)
	defer w.Close()
	if n := len(s.idx.Entries); n > 0 {
		pos = int64(s.idx.Entries[n-1].Position)
	}
	indexed := pos
	for pos < size {
		b, bytes, err := w.Header(pos, size)
		if err != nil {
			return 0, last, err
		}
		if b.BaseOffset() < next || !s.fits(b.LastOffset()) {
			return 0, last, logio.Corruptf(s.path(logfile.LogSuffix), "position %d: offset %d after offset %d", pos, b.BaseOffset(), next-1)
		}
		next, last = b.NextOffset(), lastWritten{b.BaseOffset(), b.LeaderEpoch()}
		s.hasProducers = s.hasProducers || b.HasProducerID()
		if pos == 0 {
			s.firstTs = b.MaxTimestamp()
		}
		pos += bytes
	}
	s.SinceIndex = int(size - indexed)
	if s.firstTs < 0 && size > 0 {
		if b, _, err := w.Header(0, size); err == nil {
			s.firstTs = b.MaxTimestamp()
		}
	}
	return next, last, nil
}

// loadClean restores the producer state after a clean shutdown. It uses the snapshot that Close
// wrote, or else an earlier snapshot and the batches after it.
func (l *Log) loadClean(list []*segment) error {
	if !l.needsLastSnapshot() {
		l.producers.Reset()
		return nil
	}
	if n := len(l.snapshots); l.next > l.LocalStartOffset() && (n == 0 || l.snapshots[n-1] < l.next) {
		l.slog.Warn("producer snapshot of the last shutdown is missing; rebuilding it from the records", "dir", l.dir, "end", l.next)
	}
	return l.restoreProducers(l.next, max(l.o.HighWatermark, l.start.Load()))
}

// recoverSegments recovers the segments from the recovery point on, and returns the segments that
// remain.
//
// Recovery can itself be interrupted at any step, and the next attempt must reach the same result.
// So if a repair is based on the content of a file, that content is kept until the repair is
// durable.
func (l *Log) recoverSegments(list []*segment) ([]*segment, error) {
	first := max(floor(list, l.o.RecoveryPoint), 0)
	// Restore the producer state at the base offset of the first segment to recover.
	base := list[first].base
	if err := l.restoreProducers(base, max(l.o.HighWatermark, l.start.Load())); err != nil {
		return nil, err
	}
	// Forget the producer snapshots above base, but keep their files, in case this recovery is
	// interrupted and starts over. A snapshot file at a segment's base offset proves that a gap
	// before the segment comes from compaction. Without the file, recovery would assume that
	// records were lost, and delete the segments after the gap.
	old := l.forgetSnapshots(func(offset int64) bool { return offset > base })
	l.next = base
	epoch := int32(-1)
	for i := first; i < len(list); i++ {
		r := recovery{l: l, s: list[i], next: l.next, later: list[i+1:], epoch: epoch}
		if err := r.run(); err != nil {
			top := int64(math.MaxInt64)
			if i+1 < len(list) {
				top = list[i+1].base
			}
			return nil, l.locate(list[first:i+1], top, err)
		}
		l.next, epoch = r.next, r.epoch
		list = list[:i+1+len(r.later)]
	}
	l.segments.Store(&list)
	old = slices.DeleteFunc(old, func(offset int64) bool { return slices.Contains(l.snapshots, offset) })
	if err := l.removeSnapshotFiles(old); err != nil {
		return nil, err
	}
	// If a producer snapshot above the log end was removed, make the removal durable. Otherwise the
	// snapshot could reappear after a power failure. Recovery assumes that all records below a
	// snapshot were synced, so it would wrongly trust the records that are appended from now on.
	if n := len(old); n > 0 && old[n-1] > l.next {
		return list, l.fs.SyncDir(l.dir)
	}
	return list, nil
}

// lostBefore reports whether a power failure has lost the records in [next, s.base), the gap
// between the previous segment and s. If so, the caller removes s and all later segments, so that
// the log remains a prefix of what was written.
//
// Not every gap is a loss: a follower of a compacted topic has gaps too. A producer snapshot at
// s.base proves that nothing was lost, because a snapshot appears only after all earlier records
// are durable.
func (l *Log) lostBefore(s *segment, next int64) (bool, error) {
	if l.o.SameBoot || s.base <= max(next, l.o.RecoveryPoint, l.start.Load()) {
		return false, nil
	}
	_, err := l.readSnapshot(s.base)
	if logio.IsNotExist(err) || errors.Is(err, ErrCorrupt) {
		return true, nil
	}
	return false, err
}

// dropLater durably removes the segments that follow lost records.
func (r *recovery) dropLater() error {
	l := r.l
	l.slog.Warn("removing segments after a gap: a power failure lost unflushed records before them",
		"dir", l.dir, "segments", len(r.later), "end_offset", r.next)
	l.noteCut()
	later := slices.Clone(r.later)
	r.later = nil
	// Remove the last segment first. If the process is killed halfway, the remaining segments then
	// have no new gap between them.
	slices.Reverse(later)
	var err error
	if l.wasSettingAside() {
		err = l.setAsideAtStart(later, "a power failure interrupted the truncation that was setting these records aside")
	} else {
		err = l.dropSegments(later)
	}
	if err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

// recovery holds the state of recovering one segment after a crash.
type recovery struct {
	l     *Log
	s     *segment
	next  int64 // next is the lowest valid offset for the next batch.
	later []*segment
	cut   int64 // bytes removed from the end
	epoch int32 // epoch is the highest leader epoch seen so far.
	txns  []logfile.AbortedTxn
}

func (r *recovery) run() error {
	l, s := r.l, r.s
	s.mu.Lock()
	defer s.mu.Unlock()
	f, err := s.acquireLocked()
	if err != nil {
		return err
	}
	defer f.release()
	r.next = max(r.next, s.base)
	if r.next > s.base {
		return logio.Corruptf(s.path(logfile.LogSuffix), "the segment starts at offset %d, the one before reaches to %d", s.base, r.next-1)
	}
	s.idx, s.tidx, s.MaxTs, s.SinceIndex, s.firstTs = logfile.OffsetIndex{}, logfile.TimeIndex{}, logfile.TimeEntry{TimestampMs: -1}, 0, -1
	w := record.NewScanner(f, logfile.ScanChunk)
	defer w.Close()
	pos, size := int64(0), s.size.Load()
	flushed := int64(0) // the position of the recovery point
	for pos < size {
		// Also verify the batches of this segment that are below the recovery point. They must be
		// read anyway to rebuild the producer state, and damage in them must not go unnoticed.
		b, bytes, err := w.Check(pos, size)
		if err == nil && b.IsControl() {
			b, err = w.Batch(pos, size) // The producer state needs the marker inside the batch.
		}
		if err != nil {
			if !record.IsBadBatch(err) {
				return err
			}
			if err := r.tornTail(f, pos, size, err); err != nil {
				return err
			}
			break
		}
		if err := r.follows(b, pos); err != nil {
			if !r.lostHead(b, pos) {
				return err
			}
			if err := r.tornTail(f, pos, size, err); err != nil {
				return err
			}
			break
		}
		if err := r.apply(b); err != nil {
			return err
		}
		s.hasProducers = s.hasProducers || b.HasProducerID()
		r.epoch = max(r.epoch, b.LeaderEpoch())
		l.epochs.found(b.LeaderEpoch(), b.BaseOffset())
		s.indexBatchLocked(b, int(bytes), pos, l.config.Load().IndexIntervalBytes)
		if pos == 0 {
			s.firstTs = b.MaxTimestamp()
		}
		r.next = b.NextOffset()
		pos += bytes
		if r.next <= l.o.RecoveryPoint {
			flushed = pos
		}
	}
	lost := r.cut > 0
	if !lost && len(r.later) > 0 {
		if lost, err = l.lostBefore(r.later[0], r.next); err != nil {
			return err
		}
	}
	// Remove the later segments before cutting off the torn write, because the torn write is the
	// evidence that records were lost. If it were cut first and the process were then killed, the
	// next recovery would see only a gap in the offsets, and might consider the gap harmless.
	if lost && len(r.later) > 0 {
		if err := r.dropLater(); err != nil {
			return err
		}
	}
	if r.cut > 0 {
		if err := f.Truncate(pos); err != nil {
			return err
		}
		s.tooLong = true
	}
	// After a failed fsync, the page cache may hold records that the kernel considers clean but
	// never wrote. Write them again, or the next fsync would succeed without them.
	if l.o.PagesLost && pos > flushed {
		if err := vfs.Rewrite(f, flushed, pos); err != nil {
			return err
		}
	}
	if pos == 0 {
		if err := r.syncEmptied(f); err != nil {
			return err
		}
	}
	return r.save(pos)
}

// follows returns a corruption error if the base offset or the leader epoch of b is inconsistent
// with the previous batch. The checksum does not cover these two fields.
//
// A power failure causes the same error if it zeroes the first bytes of the batch. lostHead
// recognizes that case as a torn write.
func (r *recovery) follows(b record.Batch, pos int64) error {
	e := b.LeaderEpoch()
	switch {
	case b.BaseOffset() < r.next || b.LastOffsetDelta() < 0 || !r.s.fits(b.LastOffset()):
		return logio.Corruptf(r.s.path(logfile.LogSuffix), "position %d: offsets %d to %d after offset %d",
			pos, b.BaseOffset(), b.LastOffset(), r.next-1)
	case e >= 0 && e < r.epoch:
		return logio.Corruptf(r.s.path(logfile.LogSuffix), "position %d, offset %d: leader epoch %d after epoch %d",
			pos, b.BaseOffset(), e, r.epoch)
	}
	return nil
}

func (r *recovery) apply(b record.Batch) error {
	r.l.producers.EnterEpoch(b.LeaderEpoch(), r.l.openEpoch())
	return r.l.producers.Replay(b, func(txn logfile.AbortedTxn) error {
		r.txns = append(r.txns, txn)
		return nil
	})
}

// save writes the indexes of the segment, and a producer snapshot at its end. s.mu is held.
func (r *recovery) save(size int64) error {
	l, s := r.l, r.s
	s.written = size
	s.size.Store(size)
	s.trust.from.Store(0) // Recovery has verified the whole segment.
	s.loaded, s.dirtyIndex = true, size > 0 || r.cut > 0
	s.tidx.Add(s.MaxTs.TimestampMs, s.MaxTs.Offset)
	err := s.writeIndexes(false)
	// On a full disk the indexes stay in memory, and are written later.
	if err != nil && !logio.IsNoSpace(err) {
		return err
	}
	path := s.path(logfile.TxnIndexSuffix)
	s.txn = txnIndex{list: r.txns, loaded: true, verified: true, dirty: len(r.txns) > 0}
	if len(r.txns) == 0 {
		if err := logio.RemoveFile(l.fs, path); err != nil {
			return err
		}
	} else if err := vfs.WriteFile(l.fs, path, logfile.EncodeTxnIndex(r.txns), vfs.Unsynced); err != nil {
		return err
	}
	if len(r.later) == 0 {
		return nil
	}
	if err := l.takeSnapshotAgain(r.later[0].base); err != nil && !logio.IsNoSpace(err) {
		return err
	}
	return nil
}

// enterService is the last step of opening a log. It makes the last segment the active one, and
// sets the log's start offset, end offset and recovery point.
func (l *Log) enterService(list []*segment, clean bool) error {
	// Raise the recovery point only after a clean shutdown, which syncs everything. After a kill,
	// the records that recovery has read may exist only in the page cache.
	point := min(l.o.RecoveryPoint, l.next)
	if clean {
		point = l.next
	}
	active := list[len(list)-1]
	for i, s := range list {
		s.flushed = i < len(list)-1 && list[i+1].base <= point
	}
	active.mu.Lock()
	err := active.load()
	active.closeFile() // The first read or append reopens the file.
	active.mu.Unlock()
	if err != nil {
		return err
	}
	active.jitterMs = jitter(l.config.Load())

	// After a crash, the file may list the epochs of records that were truncated or lost. Other
	// records will get these offsets, so save the list now.
	if l.epochs.forgetFromEnd(l.next) && !clean {
		if err := l.epochs.save(); err != nil && !logio.Retriable(err) {
			return err
		}
	}
	start := min(l.start.Load(), l.next)
	l.start.Store(start)
	l.epochs.truncateFromStart(start)
	if err := l.dropStraySnapshots(list); err != nil {
		return err
	}
	l.segments.Store(&list)
	l.highWatermark.Store(min(max(l.o.HighWatermark, l.LocalStartOffset()), l.next))
	// After a crash the checkpointed high watermark may be too low. Remember that any record up to
	// the log end may have been committed.
	if !clean || l.o.Unconfirmed {
		l.unconfirmed.Store(l.next)
	}
	l.end.Store(l.next)
	// The recovery point may be below the log start offset, because records can be deleted before
	// they were ever flushed.
	l.flush.reset(point)
	empty := len(list) == 1 && active.written == 0 && !active.dirtyIndex
	l.flush.dirty.Store(!clean && !empty || point < l.next)
	l.recovered.Store(!clean && !empty && l.needsSync())
	l.flush.lastMs.Store(l.now().UnixMilli())
	l.saveTxnChecksums(list[:len(list)-1]...)
	l.producers.MarkReplicated(l.highWatermark.Load())
	l.publishTxns()
	return nil
}

// dropStraySnapshots removes the producer snapshots that are neither at a segment's base offset nor
// at the log end.
func (l *Log) dropStraySnapshots(list []*segment) error {
	return l.removeSnapshots(func(offset int64) bool {
		i := sort.Search(len(list), func(i int) bool { return list[i].base >= offset })
		belongs := i < len(list) && list[i].base == offset
		return !belongs && offset != l.next
	})
}

// noteCut records that Open has found records missing, and calls Options.FoundLoss. It must be
// called before the files are repaired, because the loss cannot be detected afterwards.
func (l *Log) noteCut() {
	l.cut = true
	if l.o.FoundLoss != nil {
		l.o.FoundLoss()
	}
}
