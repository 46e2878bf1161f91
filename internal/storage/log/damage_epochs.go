package log

import (
	"errors"
	"fmt"
	"math"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// leader-epoch-checkpoint duplicates the leader epochs of the batches, and has no checksum. If the
// file is missing or cannot be parsed, it is rebuilt from the batches. Otherwise Open compares it
// with the last batch. The first query for an older epoch also compares it with the batches around
// the start of each epoch.

// openEpochs reads leader-epoch-checkpoint. lost is true if the file is missing, empty or damaged.
func (l *Log) openEpochs() (lost bool, err error) {
	l.epochs, err = loadEpochs(l.fs, l.dir)
	if errors.Is(err, ErrCorrupt) {
		l.slog.Warn("leader-epoch-checkpoint is damaged; rebuilding it from the records", "error", err)
		l.epochs, err = newEpochs(l.fs, l.dir), nil
		return true, nil
	}
	return err == nil && len(l.epochs.entries()) == 0, err
}

// lastWritten identifies the last batch that Open has read. epoch is -1 if no batch was read, or if
// the batch has no leader epoch.
type lastWritten struct {
	offset int64
	epoch  int32
}

// recoverEpochs rebuilds the leader epoch history by scanning the log. It does so if
// leader-epoch-checkpoint is lost, disagrees with the epoch of the last batch, or begins after it.
func (l *Log) recoverEpochs(list []*segment, lost bool, last lastWritten) error {
	fits := last.epoch < 0 || l.epochs.forOffset(last.offset) == last.epoch
	// If leader-epoch-checkpoint is lost, and Open has not read the last batch's epoch, the file
	// can be rebuilt later. A log with tiered storage cannot wait, because it needs the epochs to
	// validate remote segments.
	mayWait := last.epoch < 0 && list[len(list)-1].size.Load() > 0 && !l.remote.possible.Load()
	// The epochs are trimmed before the log start offset is saved. So a crash can bring back
	// records that all lie before the first epoch. A replica must still know whose they are.
	beginsTooLate := !lost && l.next > max(l.start.Load(), list[0].base) && l.epochs.forOffset(l.next-1) < 0
	isUsable := fits && (!lost || l.next == list[0].base || mayWait)
	if isUsable && !beginsTooLate {
		return nil
	}
	if !fits {
		l.slog.Warn("leader epochs do not match the records; rebuilding them",
			"dir", l.dir, "offset", last.offset, "epoch", l.epochs.forOffset(last.offset), "record_epoch", last.epoch)
	}
	found, err := l.epochsOf(list, l.next)
	// If the file is usable, the records were deleted. Their damage takes the log offline only if
	// no header tells an epoch, because a replica could then keep records that its leader lacks.
	// Records in an old format have no epoch to tell.
	isOldFormat := errors.Is(err, record.ErrOldMagic)
	if isUsable && (isOldFormat || record.IsBadBatch(err)) {
		found = l.epochsOfHeaders(list)
		if len(found) > 0 {
			err = nil
		} else if isOldFormat {
			return nil
		}
	}
	if err != nil {
		return l.locate(list, math.MaxInt64, err)
	}
	l.epochs.publish(found) // The next flush writes leader-epoch-checkpoint.
	return nil
}

// epochsOf rebuilds the leader epoch history from the batches below the given end offset. It omits
// epochs that end before the log start offset. For records that exist only in the remote store, it
// keeps the current entries.
func (l *Log) epochsOf(list []*segment, end int64) (found []logfile.EpochStart, err error) {
	if l.remote.possible.Load() {
		found = before(l.epochs.entries(), list[0].base)
	}
	for _, s := range list {
		err := walkBatches(s, s.size.Load(), s.base, end, func(b record.Batch, _ *record.Scanner, _, _ int64) error {
			found = withEpoch(found, b.LeaderEpoch(), b.BaseOffset())
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return epochsFrom(found, l.start.Load()), nil
}

// epochsOfHeaders returns the epochs of deleted records, from the headers that can still be read.
// The records precede the first entry of leader-epoch-checkpoint, so a higher epoch is damage. A
// batch that is left out counts to the epoch before it, or has none at the start of the log. That
// errs on the safe side: a follower truncates such records, and fetches them again.
func (l *Log) epochsOfHeaders(list []*segment) (found []logfile.EpochStart) {
	highest := l.epochs.entries()[0].Epoch
	for _, s := range list {
		// After an error, the rest of the segment is left out.
		_, _ = s.headersNear(s.base, s.size.Load(), func(b record.Batch) bool {
			if b.LeaderEpoch() <= highest && b.BaseOffset() >= s.base && b.BaseOffset() < l.next {
				found = withEpoch(found, b.LeaderEpoch(), b.BaseOffset())
			}
			return true
		})
	}
	return epochsFrom(found, l.start.Load())
}

// startAfter returns the log start offset, given the value in log-start-offset-checkpoint and the
// base offset of the first segment.
//
// That file has no checksum, and a value that is too high would delete records. So startAfter
// rejects a value above the first offset in leader-epoch-checkpoint. A correct value is not higher,
// because leader-epoch-checkpoint is updated first; see start.go.
func (l *Log) startAfter(checkpointed, base int64) int64 {
	if l.o.StartFromMemory && checkpointed > base {
		l.saver.changes.Add(1) // The leader epochs may not have been saved for this offset yet.
		return checkpointed
	}
	if known := l.epochs.entries(); len(known) > 0 && checkpointed > known[0].Start && checkpointed > base {
		start := max(known[0].Start, base)
		l.slog.Warn("log start offset in the checkpoint is too high; keeping the records below it",
			"dir", l.dir, "checkpoint", checkpointed, "start", start)
		return start
	}
	return max(checkpointed, base)
}

// compareEpochs verifies the entries of leader-epoch-checkpoint against the batches around the
// start of each epoch, and rebuilds the entries if they do not match. If it meets a damaged batch,
// it gives up and returns nil. The periodic check for corruption deals with that batch.
func (l *Log) compareEpochs() error {
	seen := l.revision()
	list, known, end := *l.segments.Load(), l.epochs.entries(), l.end.Load()
	fit := true
	for i, e := range known {
		before, at, err := epochsAround(list, e.Start, end)
		if record.IsBadBatch(err) || err != nil && l.rewrittenSince(seen) {
			return nil
		}
		if err != nil {
			return err
		}
		// The batch before an epoch's start must normally have a lower epoch. The first epoch is an
		// exception, because its start may have been raised to the log start offset.
		deleted := i == 0 && e.Start <= l.start.Load()
		fit = fit && (before < e.Epoch || deleted) && (at < 0 || at >= e.Epoch)
	}
	if fit {
		l.epochs.compared.Store(true)
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	// The comparison above ran without the lock. If the log has been truncated or repaired since,
	// ignore the mismatch. The next call compares the epochs again.
	if err := l.usable(); err != nil || l.revision() != seen {
		return err
	}
	found, err := l.epochsOf(*l.segments.Load(), l.next)
	if record.IsBadBatch(err) {
		return nil
	}
	if err != nil {
		return err
	}
	// The latest leader epoch may have no records yet, so the scan cannot find it. Keep its entry.
	if latest := l.epochs.entries(); len(latest) > 0 && latest[len(latest)-1].Start >= l.next {
		found = withEpoch(found, latest[len(latest)-1].Epoch, latest[len(latest)-1].Start)
	}
	l.slog.Warn("leader epochs do not match the records; rebuilding them",
		"dir", l.dir, "epochs", fmt.Sprint(known), "records", fmt.Sprint(found))
	if err := l.epochs.store(found); err != nil {
		return l.writeFailed(err)
	}
	l.epochs.compared.Store(true)
	return nil
}

// epochsAround returns the leader epochs of the last batch that begins before offset, and of the
// first batch that begins at or after it. Each is -1 if there is no such batch below end.
func epochsAround(list []*segment, offset, end int64) (before, at int32, err error) {
	before, at = -1, -1
	for i := max(floor(list, offset-1), 0); i < len(list) && at < 0 && err == nil; i++ {
		_, err = list[i].headersNear(offset-1, list[i].size.Load(), func(b record.Batch) bool {
			switch {
			case b.BaseOffset() >= end:
				return false
			case b.BaseOffset() >= offset:
				at = b.LeaderEpoch()
				return false
			}
			before = b.LeaderEpoch()
			return true
		})
	}
	return before, at, err
}
