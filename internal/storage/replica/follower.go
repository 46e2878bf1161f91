package replica

import (
	"errors"
	"fmt"
	"sync/atomic"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica/fetcher"
)

// follower is a replica's state while it follows one leader in one leader epoch. It implements
// [fetcher.Follower]. Every method that changes the log first checks, in lockLog, that this is
// still the replica's role. So nothing is written after a leader change.
type follower struct {
	p      *Partition
	leader int32
	epoch  int32

	// cleanSince is the leader epoch since which all elections were clean. See
	// [metadata.Partition.CleanSince].
	cleanSince int32
	// staysOut is set if the replica keeps itself out of the ISR because its disk is full. See
	// mustStayOut.
	staysOut bool

	// log and dir cache the replica's log and the id of its log directory.
	log *log.Log
	dir metadata.UUID

	joinSync joinSync
	// A follower may empty its log and jump ahead, past the records that are in the remote store.
	// tierOffset is the offset that was requested for the last jump, or 0 if there was no jump.
	tierOffset int64

	// skipsNothing is set once a remote segment has turned out to be missing or damaged
	// (ErrCopyLost). The follower then fetches all records that the leader has on disk, even those
	// that were uploaded.
	skipsNothing atomic.Bool
	// pendingReverse is set while the log has failed to obey the reverse of a mirror.
	pendingReverse atomic.Pointer[pendingReverse]
}

// errRoleEnded is returned by the methods of a follower once the replica has another role.
var errRoleEnded = errors.New("the replica no longer follows this leader")

// lockLog returns the log, and prevents the replica's role from changing until held is released.
func (f *follower) lockLog() (l *log.Log, held heldRole, err error) {
	if f.p.diskHangs() {
		return nil, heldRole{}, errDiskHung
	}
	f.p.roleMu.RLock()
	// This replica may have become the leader, or begun to follow another broker. The fetcher
	// learns of that asynchronously, so it can still deliver a response from the old leader. Refuse
	// the response. It could append records that the new leader lacks, or truncate committed
	// records.
	if !f.IsCurrent() {
		f.p.roleMu.RUnlock()
		return nil, heldRole{}, errRoleEnded
	}
	l = f.p.log.Load()
	if l == nil {
		f.p.roleMu.RUnlock()
		return nil, heldRole{}, f.p.errorf(ErrStorage)
	}
	return l, heldRole{p: f.p, log: l, start: l.StartOffset(), end: l.EndOffset()}, nil
}

// heldRole is the lock that lockLog has taken, with the log's offsets at that time.
type heldRole struct {
	p          *Partition
	log        *log.Log
	start, end int64
}

// release unlocks the role. If the log has shrunk at either end, it also wakes the waiting clients.
func (h heldRole) release() {
	h.p.roleMu.RUnlock()
	if h.log.StartOffset() != h.start || h.log.EndOffset() < h.end {
		h.p.wakeClients()
	}
}

// lacksEpochs reports whether a log has uncommitted records, but no leader epochs by which to
// compare them with the leader's log. That is true of a log from before Kafka 0.11.
func lacksEpochs(l *log.Log) bool { return l.LatestEpoch() < 0 && l.EndOffset() > l.HighWatermark() }

// settle flushes the records that are hidden because they wait for their flush. It truncates a log
// without leader epochs to the high watermark, and that of a reversed topic to the cut.
func (f *follower) settle() error {
	l, held, err := f.lockLog()
	if err != nil {
		return err
	}
	defer held.release()
	if written := l.WrittenEnd(); written > l.EndOffset() {
		err = l.Flush(written)
	}
	if pending := f.pendingReverse.Load(); err == nil && pending != nil {
		err = f.prepareMirrored(l, pending.mp)
	}
	if err == nil && lacksEpochs(l) {
		err = l.TruncateAndKeep(l.HighWatermark(), "the log has no leader epochs to compare with the leader's")
	}
	return err
}

// Position returns where the next fetch begins.
func (f *follower) Position() (fetcher.Position, error) {
	l, held, err := f.lockLog()
	if err != nil {
		return fetcher.Position{}, err
	}
	defer held.release()
	if lacksEpochs(l) || f.pendingReverse.Load() != nil {
		return fetcher.Position{}, fetcher.ErrMustWait
	}
	if f.log != l {
		f.log, f.dir = l, f.p.manager.o.Dirs.DirOf(l)
	}
	if f.staysOut {
		f.dir = metadata.DirLost
	}
	if next, lastEpoch, found := l.NextMissing(); found {
		start := min(next, l.StartOffset())
		return fetcher.Position{Offset: next, LastEpoch: lastEpoch, Start: start, Dir: f.dir, Next: next, Steps: true}, nil
	}
	return fetcher.Position{
		Offset:    l.EndOffset(),
		LastEpoch: l.LatestEpoch(),
		Start:     l.StartOffset(),
		Dir:       f.dir,
		Next:      l.WrittenEnd(),
		Steps:     f.isTightlyThrottled(),
	}, nil
}

// AppendFetched appends the fetched records, if any, and adopts the leader's high watermark and log
// start offset. With flush.messages the log's end offset, which the next fetch confirms to the
// leader, moves only when the records are on the disk.
func (f *follower) AppendFetched(fetched fetcher.Fetched, patience fetcher.Patience) error {
	err := f.append(wholeBatches(fetched.Records), fetched.HighWatermark, fetched.LogStart, patience)
	if err == nil {
		f.countFetched(len(fetched.Records))
	}
	return err
}

func (f *follower) append(records []byte, highWatermark, leaderStart int64, patience fetcher.Patience) error {
	l, held, err := f.lockLog()
	if err != nil {
		return err
	}
	defer held.release()
	if _, found := l.Hole(); found {
		return f.fillHole(l, records, highWatermark, leaderStart, patience)
	}
	if len(records) > 0 {
		err := f.appendRecords(l, records, patience)
		// Adopt the leader's offsets even though the append failed, because they may let retention
		// free space on the disk.
		if errors.Is(err, log.ErrNoSpace) {
			return errors.Join(err, f.followOffsets(l, highWatermark, leaderStart))
		}
		if err != nil {
			return err
		}
	}
	f.p.noteAppended(l, highWatermark)
	return f.followOffsets(l, highWatermark, leaderStart)
}

// appendRecords appends batches to a log without a hole. If the first batch begins before the end
// of the log, the log must be restarted or cut first.
func (f *follower) appendRecords(l *log.Log, records []byte, patience fetcher.Patience) (err error) {
	if patience == fetcher.WaitForNothing {
		_, err = l.AppendStreamed(records, f.epoch)
	} else {
		_, err = l.AppendFetched(records, f.epoch)
	}
	switch {
	case !errors.Is(err, log.ErrUnexpectedOffset):
		return err
	case patience != fetcher.WaitForAll:
		return fetcher.ErrMustWait
	}
	err = appendAcrossStart(l, records, f.epoch, err)
	if errors.Is(err, log.ErrUnexpectedOffset) {
		return f.cutOverlap(l, records, err)
	}
	return err
}

// followOffsets adopts the leader's high watermark and log start offset. It may be called only
// after a response without a diverging epoch, which proves that this log is a prefix of the
// leader's log. Otherwise the high watermark could cover records that are about to be truncated,
// and consumers of this follower would read them.
func (f *follower) followOffsets(l *log.Log, highWatermark, leaderStart int64) error {
	moved := l.SetHighWatermark(highWatermark)
	if leaderStart > l.StartOffset() {
		if err := l.FollowStart(leaderStart); err != nil {
			return err
		}
	}
	if moved {
		f.p.advanced()
	}
	return nil
}

// appendAcrossStart retries an append that has failed with cause, if the log is empty and its start
// offset lies inside the first fetched batch. Otherwise it returns cause. This case arises when
// DeleteRecords has moved the leader's log start into the middle of a batch.
func appendAcrossStart(l *log.Log, records []byte, leaderEpoch int32, cause error) error {
	b := record.Batch(records)
	end := l.EndOffset()
	if l.StartOffset() != end || b.BaseOffset() >= end || b.LastOffset() < end {
		return cause
	}
	if err := l.TruncateFullyAndStartAt(b.BaseOffset()); err != nil {
		return err
	}
	if _, err := l.AppendFetched(records, leaderEpoch); err != nil {
		return err
	}
	return l.FollowStart(end)
}

// cutOverlap handles a fetched batch that begins before the end of this log and ends after it. This
// happens if the leader has lost unflushed records in a power failure, and has written other
// batches in the same epoch. Comparing leader epochs cannot detect that.
//
// cutOverlap truncates the log to the batch's base offset, so that the next fetch gets the leader's
// batches. It does nothing if that would remove committed records.
func (f *follower) cutOverlap(l *log.Log, records []byte, cause error) error {
	if base := record.Batch(records).BaseOffset(); base >= l.HighWatermark() {
		return errors.Join(cause, f.truncate(l, base))
	}
	return cause
}

// wholeBatches returns records without any incomplete batch at the end.
func wholeBatches(records []byte) []byte {
	rest := records
	for len(rest) > 0 {
		_, next, err := record.Next(rest)
		if errors.Is(err, record.ErrTruncated) {
			return records[:len(records)-len(rest)]
		}
		if err != nil {
			return records // The append will report the invalid batch.
		}
		rest = next
	}
	return records
}

// TruncateDiverged truncates the log where it differs from the leader's log (KIP-101, KIP-279).
// leaderEpoch is the leader's largest epoch that is not above this log's last epoch, and leaderEnd
// is where that epoch ends on the leader.
func (f *follower) TruncateDiverged(leaderEpoch int32, leaderEnd int64) error {
	l, held, err := f.lockLog()
	if err != nil {
		return err
	}
	defer held.release()
	if err := f.truncateAtHole(l); err != nil {
		return err
	}
	f.p.noteAnswer(l)
	// Only one broker writes in a leader epoch. So if both logs have leaderEpoch, they are equal up
	// to the point where that epoch ends in either log. Truncate there. If this log lacks
	// leaderEpoch, use the end of its next lower epoch, and let the next fetch compare again.
	//
	// Always truncating to the high watermark would be unsafe. A follower learns the high watermark
	// one fetch late, so it would drop committed records. It might then be elected before it has
	// fetched them again.
	to := leaderEnd
	epoch, end := l.EndOffsetForEpoch(leaderEpoch)
	switch {
	case leaderEpoch > l.LatestEpoch():
		// The leader's epoch is newer than every epoch in this log, so no local records follow that
		// epoch. Only the records beyond leaderEnd must go.
	case epoch < 0:
		// The log has no epoch to compare, so only its committed records are known to match.
		to = min(to, l.HighWatermark())
	default:
		to = min(to, end)
	}
	return f.truncate(l, to)
}

// truncate truncates the log at the given offset, because the leader lacks the records from there
// on.
func (f *follower) truncate(l *log.Log, to int64) error {
	if f.tierOffset > 0 && f.tierOffset <= to && isRemote(l, to) {
		return shortenRemotePart(l, to)
	}
	end, hw := l.EndOffset(), l.HighWatermark()
	level := f.p.manager.logger.Info
	if to < hw {
		level = f.p.manager.logger.Warn
	}
	if to < end {
		level("truncating the log where it differs from the leader's",
			"topic", f.p.topic, "partition", f.p.index, "to", to, "log_end", end, "high_watermark", hw,
			"leader", f.leader, "leader_epoch", f.epoch)
	}
	// After an unclean election, this replica may have the last copy of acknowledged records. So a
	// plain truncation is used only if the records are proven never to have been committed.
	// Otherwise the code below saves the possibly committed records in a separate directory.
	if f.neverCommitted(l, to) {
		return l.TruncateTo(to)
	}
	reason := fmt.Sprintf("broker %d, the leader in epoch %d, did not have these records", f.leader, f.epoch)
	// There may have been an unclean election since the diverging records were written. The new
	// leader may then lack hours of records that were acknowledged with acks=1. So save all
	// truncated records in a separate directory, even the uncommitted ones.
	if l.EpochForOffset(to) < f.cleanSince {
		return l.TruncateAndKeepAll(to, reason)
	}
	return l.TruncateAndKeep(to, reason)
}

// TruncateToLeaderEnd truncates the log to leaderEnd if the leader's log ends below the fetch
// position.
func (f *follower) TruncateToLeaderEnd(leaderEnd int64) error {
	l, held, err := f.lockLog()
	if err != nil {
		return err
	}
	defer held.release()
	if next, _, found := l.NextMissing(); leaderEnd >= l.EndOffset() || found && leaderEnd >= next {
		return nil
	}
	if err := f.truncateAtHole(l); err != nil {
		return err
	}
	// The leader was elected uncleanly, and the records that it does not have are lost.
	return f.truncate(l, leaderEnd)
}

// RestartAtLeaderStart empties the log and restarts it at leaderStart, if the log ends below that
// offset. It keeps no backup of the records, because the leader has deleted them on purpose, by
// retention or DeleteRecords.
func (f *follower) RestartAtLeaderStart(leaderStart int64) error {
	l, held, err := f.lockLog()
	if err != nil {
		return err
	}
	defer held.release()
	if err := l.SkipMissing(leaderStart); err != nil {
		return err
	}
	if leaderStart <= l.EndOffset() {
		return nil
	}
	f.p.manager.logger.Info("the leader has deleted the next records of this replica; continuing at the leader's log start",
		"topic", f.p.topic, "partition", f.p.index,
		"leader_start", leaderStart, "log_end", l.EndOffset())
	if err := l.TruncateFullyAndStartAt(leaderStart); err != nil {
		return fmt.Errorf("starting again at the leader's log start: %w", err)
	}
	return nil
}
