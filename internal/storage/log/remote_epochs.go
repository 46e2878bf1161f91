package log

import (
	"slices"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// A follower learns the leader epochs from the batches that it fetches. If compaction has removed
// the first batches of an epoch, the follower sees that epoch begin later than its leader does, or
// not at all. The two then disagree about the epoch of the removed offsets. If a remote segment
// ends at one of these offsets, the follower would wrongly conclude that the segment comes from a
// diverged log. AdoptEpochs corrects the follower's epochs.

// NextBatchOffset returns the first offset at or above from that lies in a committed local batch,
// or -1 if there is none.
func (l *Log) NextBatchOffset(from int64) (int64, error) {
	slice, err := l.Read(from, l.HighWatermark(), 1, true)
	if err != nil || slice.Len() == 0 {
		return -1, err
	}
	defer slice.Close()
	batches, err := slice.Bytes()
	if err != nil {
		return -1, err
	}
	return max(from, record.Batch(batches).BaseOffset()), nil
}

// AdoptEpochs copies leader epochs from another replica, for a range of offsets in which this log
// has no local records. The range starts at the from argument, and ends at the next local batch.
// The last two arguments are the other replica's epochs, and the offset at which they end.
//
// AdoptEpochs does nothing unless both replicas have the same epoch at the next local batch, which
// proves that their histories agree up to there. It never changes the epoch of a local record.
func (l *Log) AdoptEpochs(from int64, theirs []logfile.EpochStart, theirEnd int64) (changed bool, err error) {
	seen := l.revision()
	next, err := l.NextBatchOffset(from)
	if next <= from || next >= theirEnd {
		return false, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	_, hasHole := l.Hole()
	if err := l.usable(); err != nil || hasHole || l.revision() != seen || from < l.start.Load() {
		return false, err
	}
	ours := l.epochs.entries()
	if epochAt(theirs, next) != epochAt(ours, next) || epochAt(theirs, from) < epochAt(ours, from-1) {
		return false, nil
	}
	merged := before(ours, from)
	for _, e := range slices.Concat(before(epochsFrom(theirs, from), next), epochsFrom(ours, next)) {
		merged = withEpoch(merged, e.Epoch, e.Start)
	}
	l.epochs.publish(merged)
	return !slices.Equal(merged, ours), l.writeFailed(l.trySaveEpochs())
}
