package log

import (
	"slices"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// A follower learns the leader epochs from the batches that it fetches. After a compaction it sees an epoch begin later than its leader
// does, or never. Such replicas have one history, but a copy that ends among the removed records looks like one of another.

// NextBatchOffset returns the first offset at or above from that a committed local batch has; -1 if there is none.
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

// AdoptEpochs takes over the leader epochs of another replica for the offsets without records, from an offset up to the next batch.
// theirEnd is where the other's epochs end. It does nothing unless both have the same epoch at that batch, which proves that they
// have one history up to there. No local record gets another epoch.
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
