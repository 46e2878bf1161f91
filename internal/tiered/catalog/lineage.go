package catalog

import (
	"math"
	"sort"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
)

// Lineage is the history of a log: the leader epoch of each of its offsets.
//
// One leader writes all records of an epoch, and a follower appends a record only after all
// preceding records. So two logs with the same epoch at an offset have the same records up to that
// offset. After an unclean election, the store may contain segments of an abandoned history. The
// first part of such a segment can still belong to the lineage.
type Lineage struct {
	Epochs     []logfile.EpochStart // sorted by epoch
	Start, End int64                // the log start, and the offset after the last record
}

// LineageOf returns a snapshot of a log's offset range and leader epochs.
func LineageOf(l tiered.Log) Lineage {
	// The end is read first, so that the epochs cover all records below it, even if a new epoch
	// begins meanwhile.
	end := l.EndOffset()
	epochs := l.Epochs()
	return Lineage{Epochs: epochs, Start: l.StartOffset(), End: end}
}

// EpochAt returns the epoch of an offset, or -1 if it is before the first epoch.
func (l Lineage) EpochAt(offset int64) int32 {
	epoch, _ := epochAt(l.Epochs, offset)
	return epoch
}

// Has reports whether the log that l describes includes the remote segment s up to its last record.
// It returns false if s ends below l.Start. It ignores s.State.
func (l Lineage) Has(s tiered.Segment) bool { return l.ValidEnd(s) > s.Last }

// ValidEnd compares the remote segment s with the log that l describes. It returns the offset after
// the last record that both have. If they share no record at or above l.Start, it returns s.First.
// The segment's state is ignored.
func (l Lineage) ValidEnd(s tiered.Segment) int64 { return l.validEnd(s.First, s.Last, s.Epochs) }

func (l Lineage) validEndOf(e *entry) int64 {
	var room [1]logfile.EpochStart
	return l.validEnd(e.first, e.last, e.epochs(&room))
}

func (l Lineage) validEnd(first, last int64, epochs []logfile.EpochStart) int64 {
	if len(epochs) == 0 || len(l.Epochs) == 0 {
		return first
	}
	// Either list of epochs may have been truncated at a log start, so begin at the first offset
	// that both lists cover.
	offset := max(first, l.Start, epochs[0].Start, l.Epochs[0].Start)
	limit := min(last, l.End-1) + 1
	valid := first
	for offset < limit {
		ours, ourEnd := epochAt(l.Epochs, offset)
		theirs, theirEnd := epochAt(epochs, offset)
		offset = min(ourEnd, theirEnd, limit)
		// Continue even if the epochs differ at this offset, because compaction can cause that: on
		// a replica that fetched a compacted log, an epoch seems to begin only at its first
		// surviving record. Equal epochs at a later offset still prove that the histories are the
		// same.
		if ours == theirs {
			valid = offset
		}
	}
	return valid
}

// epochAt returns the leader epoch of an offset, or -1 if the offset precedes all epochs. end is
// the offset at which the next epoch starts. Epochs without records are skipped.
func epochAt(epochs []logfile.EpochStart, offset int64) (epoch int32, end int64) {
	next := sort.Search(len(epochs), func(i int) bool { return epochs[i].Start > offset })
	end = math.MaxInt64
	if next < len(epochs) {
		end = epochs[next].Start
	}
	if next == 0 {
		return -1, end
	}
	return epochs[next-1].Epoch, end
}

// rangeOf returns the offset range [start, end) of an epoch in the lineage. The range is empty if
// the epoch has no records.
func (l Lineage) rangeOf(epoch int32) (start, end int64) {
	i := sort.Search(len(l.Epochs), func(i int) bool { return l.Epochs[i].Epoch >= epoch })
	if i == len(l.Epochs) || l.Epochs[i].Epoch != epoch {
		return 0, 0
	}
	end = l.End
	if i+1 < len(l.Epochs) {
		end = min(end, l.Epochs[i+1].Start)
	}
	return l.Epochs[i].Start, end
}
