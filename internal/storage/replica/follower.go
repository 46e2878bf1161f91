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

// follower is a replica in one leader epoch of another broker. The fetcher of that broker calls its methods. Each method holds
// a read lock on the partition's role, so nothing is written after the next role has begun.
type follower struct {
	p      *Partition
	leader int32
	epoch  int32

	cleanSince int32 // see [metadata.Partition.CleanSince]
	staysOut   bool  // its disk is full: see full.go

	log *log.Log      // for which dir was looked up
	dir metadata.UUID // its directory

	joinSync   joinSync
	tierOffset int64 // the leader has local records from here on, and those before are remote; 0 unless the log was replaced

	skipsNothing atomic.Bool // see ErrCopyLost
}

// errRoleEnded: the partition has another role now. The fetcher will be told.
var errRoleEnded = errors.New("the replica no longer follows this leader")

// hold locks the role until release, and returns the log. release wakes the clients if the log has lost records at either end.
func (f *follower) hold() (l *log.Log, release func(), err error) {
	if f.p.diskHangs() {
		return nil, nil, errDiskHung
	}
	f.p.roleMu.RLock()
	if !f.IsCurrent() {
		f.p.roleMu.RUnlock()
		return nil, nil, errRoleEnded
	}
	l = f.p.log.Load()
	if l == nil {
		f.p.roleMu.RUnlock()
		return nil, nil, f.p.errorf(ErrStorage)
	}
	start := l.StartOffset()
	end := l.EndOffset()
	release = func() {
		f.p.roleMu.RUnlock()
		if l.StartOffset() != start || l.EndOffset() < end {
			f.p.wakeClients()
		}
	}
	return l, release, nil
}

// Position returns the position of the log. A log without epochs, from before Kafka 0.11, cannot be compared with the leader's:
// records that may not be committed are removed.
func (f *follower) Position() (fetcher.Position, error) {
	l, release, err := f.hold()
	if err != nil {
		return fetcher.Position{}, err
	}
	defer release()
	if l.LatestEpoch() < 0 && l.EndOffset() > l.HighWatermark() {
		if err := l.TruncateAndKeep(l.HighWatermark(), "the log has no leader epochs to compare with the leader's"); err != nil {
			return fetcher.Position{}, err
		}
	}
	if f.log != l {
		f.log, f.dir = l, f.p.manager.o.Dirs.DirOf(l)
	}
	if f.staysOut {
		f.dir = metadata.DirLost
	}
	if next, lastEpoch, found := l.NextMissing(); found {
		return fetcher.Position{Offset: next, LastEpoch: lastEpoch, Start: min(next, l.StartOffset()), Dir: f.dir, InHole: true}, nil
	}
	return fetcher.Position{Offset: l.EndOffset(), LastEpoch: l.LatestEpoch(), Start: l.StartOffset(), Dir: f.dir}, nil
}

// AppendFetched appends the records that the leader sent for the follower's position, if any, and takes over the leader's high
// watermark and log start. With flush.messages=1 the records are on disk when it returns, because the next fetch tells the
// leader that this replica has them.
func (f *follower) AppendFetched(records []byte, highWatermark, leaderStart int64) error {
	err := f.append(records, highWatermark, leaderStart)
	if err == nil {
		f.countFetched(len(records))
	}
	return err
}

func (f *follower) append(records []byte, highWatermark, leaderStart int64) error {
	l, release, err := f.hold()
	if err != nil {
		return err
	}
	defer release()
	records = wholeBatches(records)
	if _, found := l.Hole(); found {
		return f.fillHole(l, records, highWatermark, leaderStart)
	}
	if len(records) > 0 {
		_, err := l.AppendFetched(records, f.epoch)
		if errors.Is(err, log.ErrUnexpectedOffset) {
			if err = appendAcrossStart(l, records, f.epoch, err); errors.Is(err, log.ErrUnexpectedOffset) {
				err = f.cutOverlap(l, records, err)
			}
		}
		if errors.Is(err, log.ErrNoSpace) { // these offsets may free the space
			return errors.Join(err, f.followOffsets(l, highWatermark, leaderStart))
		}
		if err != nil {
			return err
		}
	}
	f.p.noteAppended(l, highWatermark)
	return f.followOffsets(l, highWatermark, leaderStart)
}

// followOffsets takes over the high watermark and the log start of a leader that has all records of this log.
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

// appendAcrossStart appends a batch that begins below the end of an empty log. The leader's log start is inside the batch,
// because records were deleted, and this log begins there.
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
	return l.SetStartOffset(end)
}

// cutOverlap truncates the log at the start of a leader's batch that spans the log's end. The logs have different batches in
// the same epoch, which a comparison of epochs does not show: the leader lost unflushed records in a power failure. The
// leader's batches are valid; the next fetch asks for them. Committed records are never removed.
func (f *follower) cutOverlap(l *log.Log, records []byte, cause error) error {
	if base := record.Batch(records).BaseOffset(); base >= l.HighWatermark() {
		return errors.Join(cause, f.truncate(l, base))
	}
	return cause
}

// wholeBatches removes an incomplete batch at the end.
func wholeBatches(records []byte) []byte {
	rest := records
	for len(rest) > 0 {
		_, next, err := record.Next(rest)
		if errors.Is(err, record.ErrTruncated) {
			return records[:len(records)-len(rest)]
		}
		if err != nil {
			return records // the append returns the error
		}
		rest = next
	}
	return records
}

// TruncateDiverged truncates the log where it differs from the leader's (KIP-101, KIP-279). The leader has answered with the largest
// epoch that is not above this log's last one, and where that epoch ends. If this log does not have the epoch, it is truncated
// to the end of the next lower one, and the next fetch compares again.
func (f *follower) TruncateDiverged(leaderEpoch int32, leaderEnd int64) error {
	l, release, err := f.hold()
	if err != nil {
		return err
	}
	defer release()
	if err := f.truncateAtHole(l); err != nil {
		return err
	}
	f.p.noteAnswer(l)
	to := leaderEnd
	epoch, end := l.EndOffsetForEpoch(leaderEpoch)
	switch {
	case leaderEpoch > l.LatestEpoch():
		// The leader's epoch is newer than all of this log, but its log ends below this one.
	case epoch < 0:
		to = min(to, l.HighWatermark())
	default:
		to = min(to, end)
	}
	return f.truncate(l, to)
}

// truncate truncates the log and logs that. After an unclean election this removes committed records, which are set aside.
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
		level("truncating the log where it differs from the leader's", "topic", f.p.topic, "partition", f.p.index, "to", to, "log_end", end, "high_watermark", hw,
			"leader", f.leader, "leader_epoch", f.epoch)
	}
	if f.neverCommitted(l, to) {
		return l.TruncateTo(to)
	}
	reason := fmt.Sprintf("broker %d, the leader in epoch %d, did not have these records", f.leader, f.epoch)
	if l.EpochForOffset(to) < f.cleanSince { // an election may have passed over hours of records with acks=1
		return l.TruncateAndKeepAll(to, reason)
	}
	return l.TruncateAndKeep(to, reason)
}

// TruncateToLeaderEnd truncates the log to the end of the leader's, which is shorter. done is false if it is not shorter.
func (f *follower) TruncateToLeaderEnd(leaderEnd int64) (done bool, err error) {
	l, release, err := f.hold()
	if err != nil {
		return false, err
	}
	defer release()
	if next, _, found := l.NextMissing(); leaderEnd >= l.EndOffset() || found && leaderEnd >= next {
		return false, nil
	}
	if err := f.truncateAtHole(l); err != nil {
		return false, err
	}
	// The leader was elected uncleanly, and the records that it does not have are lost.
	return true, f.truncate(l, leaderEnd)
}

// RestartAtLeaderStart continues at the leader's log start when this log ends before it: retention or DeleteRecords has deleted the missing
// records. Nothing is set aside: the records of this log are older than those, and the leader has deleted them on purpose.
func (f *follower) RestartAtLeaderStart(leaderStart int64) error {
	l, release, err := f.hold()
	if err != nil {
		return err
	}
	defer release()
	if err := l.SkipMissing(leaderStart); err != nil {
		return err
	}
	if leaderStart <= l.EndOffset() {
		return nil
	}
	f.p.manager.logger.Info("the leader has deleted the next records of this replica; continuing at the leader's log start", "topic", f.p.topic, "partition", f.p.index,
		"leader_start", leaderStart, "log_end", l.EndOffset())
	if err := l.TruncateFullyAndStartAt(leaderStart); err != nil {
		return fmt.Errorf("starting again at the leader's log start: %w", err)
	}
	return nil
}
