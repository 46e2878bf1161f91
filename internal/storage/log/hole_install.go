package log

import (
	"fmt"
	"math"
	"slices"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// installPatch fills a gap in the log, once all missing records have been fetched into a temporary
// log. It moves the segments of the temporary log into this log. Log.structure is held.
//
// After a crash at any step, Open finds either a complete log, or a gap whose first offset is
// unchanged. Two rules ensure that:
//   - The new segment with the lowest offsets is moved last. The file that records the gap refers
//     only to that segment.
//   - Each segment's indexes and leader epochs are durable before its records are moved in.
func (l *Log) installPatch(missing Hole) error {
	patch := l.refill.patch
	if err := l.compareOpenTxns(patch, missing.To); err != nil {
		return err
	}
	if err := patch.Close(); err != nil {
		return err
	}
	replaced, err := l.setReplacedAside(patch, missing.To)
	if err != nil {
		return err
	}
	segments := *patch.segments.Load()
	ranges := slices.Clone(l.refill.ranges)
	ranges[0].From = segments[0].base
	if err := l.saveMissing(ranges); err != nil {
		return l.writeFailed(err)
	}
	if err := l.prepareForPatch(patch, missing.From); err != nil {
		return l.writeFailed(err)
	}
	for _, s := range slices.Backward(segments) {
		if err := l.moveIn(s); err != nil {
			return l.patchFailed(err)
		}
	}
	l.publishPatch(patch, missing.From)
	replaced.removeCopied()
	l.slog.Info("removed segments were copied from the leader", "from", missing.From, "to", missing.To)
	if err := l.missNothingBelow(missing.To); err != nil {
		return err
	}
	return l.writeFailed(l.trySaveRemoteNote())
}

// compareOpenTxns checks that a gap in the log can safely be filled with the refetched records in
// patch. Every transaction that is open at the end of patch must appear in the log's producer
// snapshot at the end of the gap. Otherwise compareOpenTxns returns ErrNoFit.
//
// The snapshot lacks a transaction if log recovery rebuilt it while the gap existed. In that case
// the transaction indexes after the gap lack the transaction too. If it was aborted, consumers
// would not know, and would read its records.
func (l *Log) compareOpenTxns(patch *Log, end int64) error {
	entries, err := l.readSnapshot(end)
	if logio.Retriable(err) {
		return l.writeFailed(err)
	}
	for _, txn := range patch.producers.OpenBelow(math.MaxInt64) {
		isKnown := func(e logfile.SnapshotEntry) bool {
			return e.ProducerID == txn.ProducerID && e.TxnFirstOffset >= 0 && e.TxnFirstOffset <= txn.CurrentTxnStartOffset
		}
		if !slices.ContainsFunc(entries, isKnown) {
			return fmt.Errorf("%w: the later segments do not know of the transaction at offset %d", ErrNoFit, txn.CurrentTxnStartOffset)
		}
	}
	return nil
}

// prepareForPatch prepares the log to take over the segments of patch, a temporary log with records
// that were fetched again from the leader. It durably merges the leader epochs of the two logs. It
// also marks all records at or above the given offset as not compacted.
func (l *Log) prepareForPatch(patch *Log, from int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.compactedTo.Load() > from {
		l.compactedTo.Store(from)
	}
	if err := l.o.Lowered(l); err != nil {
		return err
	}
	merged := patch.epochs.entries()
	for _, e := range l.epochs.entries() {
		merged = withEpoch(merged, e.Epoch, e.Start)
	}
	return l.epochs.store(epochsFrom(merged, min(from, l.start.Load())))
}

// moveIn durably moves the files of a refetched segment from the temporary log's directory into
// this log's directory.
func (l *Log) moveIn(s *segment) error {
	for _, suffix := range [...]string{logfile.IndexSuffix, logfile.TimeIndexSuffix, logfile.TxnIndexSuffix, logfile.SnapshotSuffix} {
		if err := l.fs.Rename(s.path(suffix), logfile.SegmentPath(l.dir, s.base, suffix)); err != nil && !logio.IsNotExist(err) {
			return err
		}
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return err
	}
	if err := l.fs.Rename(s.path(logfile.LogSuffix), logfile.SegmentPath(l.dir, s.base, logfile.LogSuffix)); err != nil {
		return err
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return err
	}
	// Sync the directory that the segment came from, which belongs to a temporary log. Otherwise
	// the file could appear in both directories after a power failure. Cleaning up the temporary
	// log could then truncate a file that this log uses.
	return l.fs.SyncDir(s.dir)
}

// publishPatch lets readers see the segments that fill a gap in the log. Their files must already
// be in the log's directory. Each is verified before its first read, as after Open.
func (l *Log) publishPatch(patch *Log, from int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var added []*segment
	for _, moved := range *patch.segments.Load() {
		s := newSegment(l.fs, l.o.Files, l.dir, moved.base, l.Config())
		s.written = moved.written
		s.size.Store(moved.written)
		s.trust.from.Store(moved.written)
		s.flushed = true
		added = append(added, s)
		if slices.Contains(patch.snapshots, s.base) {
			l.addSnapshot(s.base)
		}
	}
	list := *l.segments.Load()
	at := floor(list, from) + 1
	l.setSegments(slices.Concat(list[:at], added, list[at:]))
	if at == 0 {
		l.start.Store(min(l.start.Load(), from))
		l.publishTxns()
	}
}

// patchFailed handles an error from installing segments that were fetched again from the leader. It
// takes the log offline, because memory and disk may now disagree. It does nothing if err is nil.
func (l *Log) patchFailed(err error) error {
	if err == nil {
		return nil
	}
	l.Fail(fmt.Errorf("replacing removed segments: %w", err))
	return l.Err()
}
