package resume

import (
	"cmp"
	"slices"

	"gregor/internal/tiered"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/catalog"
)

// CompareNewest orders segments by their last records. A record of a later leader is newer, even at
// a lower offset.
func CompareNewest(a, b tiered.Segment) int {
	return cmp.Or(cmp.Compare(LastEpoch(a), LastEpoch(b)), cmp.Compare(a.Last, b.Last))
}

// LastEpoch returns the leader epoch of the last record of a segment, or -1.
func LastEpoch(s tiered.Segment) int32 { return epochAt(s, s.Last) }

func epochAt(s tiered.Segment, offset int64) int32 {
	return catalog.Lineage{Epochs: s.Epochs}.EpochAt(offset)
}

// Newest returns the fully uploaded segment that has the newest record.
func Newest(view catalog.View) (tiered.Segment, bool) { return newestOf(finished(view)) }

func newestOf(segments []tiered.Segment) (tiered.Segment, bool) {
	if len(segments) == 0 {
		return tiered.Segment{}, false
	}
	return slices.MaxFunc(segments, CompareNewest), true
}

func finished(view catalog.View) []tiered.Segment {
	var segments []tiered.Segment
	for s := range view.All() {
		if s.State == tiered.CopyFinished {
			segments = append(segments, s)
		}
	}
	return segments
}

// isNewer reports whether the last record of the remote segment s is newer than the last record of
// the local log. The later leader epoch wins, even at a lower offset, as when the controller
// compares replicas. So records that an unclean election has discarded never replace those of the
// new leader. If the local log is empty, only the offsets are compared.
func isNewer(s tiered.Segment, local catalog.Lineage) bool {
	return isNewerRecord(LastEpoch(s), s.Last, local)
}

func isNewerRecord(epoch int32, offset int64, local catalog.Lineage) bool {
	last := local.EpochAt(local.End - 1)
	if last < 0 || last == epoch {
		return offset >= local.End
	}
	return epoch > last
}

// hasPassedDeletions reports whether the local log has reached the newest record that was deleted
// from the remote store, in both offset and leader epoch. It returns false if no remote segment is
// known to be deleted.
func hasPassedDeletions(view catalog.View, local catalog.Lineage) bool {
	epoch, end := view.LastDeleted()
	return end > 0 && end <= local.End && !isNewerRecord(epoch, end-1, local)
}

// contradicts reports whether the local log has diverged from the remote segment s. That is so if,
// at the segment's last offset, the log has a later leader epoch than the segment. If the log ends
// before that offset, the epoch of its last record is used.
func contradicts(local catalog.Lineage, s tiered.Segment) bool {
	return local.Start < local.End && local.EpochAt(min(s.Last, local.End-1)) > LastEpoch(s)
}

// isOverruled reports whether a remote segment should replace a local log that has diverged from
// it, although the local log ends with a higher leader epoch. laterEpochs are the epochs that
// followed the segment in the log of the broker that uploaded it. For example:
//
//  1. Broker A writes the segment in epoch 1.
//  2. Broker B leads epoch 2 without these records. It appends records that are never committed.
//  3. A leads epoch 3, and commits and uploads the segment. laterEpochs is [3].
//
// The partition has continued with A's records, so the segment replaces B's log. But if laterEpochs
// includes B's epoch, the logs have not diverged at all. Compaction has merely changed the first
// offset of that epoch.
func isOverruled(local catalog.Lineage, laterEpochs []int32) bool {
	last := local.EpochAt(local.End - 1)
	return len(laterEpochs) > 0 && slices.Max(laterEpochs) > last && !slices.Contains(laterEpochs, last)
}

// newerThan returns the remote segments that end with a newer record than the local log does, the
// newest first.
func newerThan(segments []tiered.Segment, local catalog.Lineage) []tiered.Segment {
	newer := slices.DeleteFunc(slices.Clone(segments), func(s tiered.Segment) bool { return !isNewer(s, local) })
	slices.SortStableFunc(newer, func(a, b tiered.Segment) int { return CompareNewest(b, a) })
	return newer
}

// savedStartOf returns the highest log start offset that the backup files record for p. It ignores
// an offset that contradicts the given leader epoch history, because that offset belongs to a
// diverged log.
//
// For example, the leader of epoch 3 saved the start offset 100, but the history says that offset
// 99 has epoch 5. That leader cannot have deleted a record of epoch 5, so it had a different log.
func savedStartOf(files []*backup.File, p tiered.Partition, history catalog.Lineage) int64 {
	var start int64
	for _, f := range files {
		for _, saved := range f.Logs {
			isOurs := saved.Topic == backup.ID(p.TopicID) && saved.Partition == p.Index
			if isOurs && saved.LeaderEpoch >= history.EpochAt(min(saved.Start, history.End)-1) {
				start = max(start, saved.Start)
			}
		}
	}
	return start
}

// localStartIn returns the log start offset to use when the local log is replaced by a log from the
// remote store. The first argument describes the remote log. The result is the local log's start
// offset if both of these hold, and otherwise 0:
//   - The offset is below the end of the remote log.
//   - Both logs have the same leader epoch at that offset, or the local log is empty.
func localStartIn(history, local catalog.Lineage) int64 {
	if local.Start < history.End && (local.Start == local.End || local.EpochAt(local.Start) == history.EpochAt(local.Start)) {
		return local.Start
	}
	return 0
}

// firstCopied returns the lowest offset of a log that is in a fully uploaded remote segment. The
// history argument gives the log's offsets and leader epochs. If no segment is uploaded, the result
// is history.End.
func firstCopied(view catalog.View, history catalog.Lineage) int64 {
	for s := range view.From(history, history.Start) {
		return max(s.First, history.Start)
	}
	return history.End
}

// firstUnsaved returns the first local offset, at or after the given one, that is not safely in the
// remote store. A record is safe if a remote segment contains it, and both of these hold:
//   - isStored returns true for the segment.
//   - Up to that record, the segment agrees with both of the given leader epoch histories.
func firstUnsaved(view catalog.View, history, local catalog.Lineage, from int64, isStored func(tiered.Segment) bool) int64 {
	end := from
	for s := range view.From(local, from) {
		if s.First > end {
			break
		}
		if isStored(s) {
			end = max(end, min(local.ValidEnd(s), history.ValidEnd(s)))
		}
	}
	return end
}

// segmentBefore returns the remote segment that contains the record just before the start of the
// local log. After an unclean election, several segments may have different records at that offset.
// segmentBefore chooses the record with the highest leader epoch that does not exceed the epoch of
// the first local record.
func segmentBefore(segments []tiered.Segment, local catalog.Lineage) (best tiered.Segment, found bool) {
	offset := local.Start - 1
	bestEpoch := int32(-1)
	for _, s := range segments {
		epoch := epochAt(s, offset)
		precedes := local.Start == local.End || epoch <= local.EpochAt(local.Start)
		if s.First <= offset && offset <= s.Last && precedes && epoch > bestEpoch {
			best = s
			bestEpoch = epoch
		}
	}
	return best, bestEpoch >= 0
}
