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

// Newest returns the finished segment with the newest record.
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

// isNewer reports whether a segment ends with a newer record than a log does. As when the
// controller compares replicas, the later leader epoch wins, so an abandoned history never replaces
// its successor. An empty log is compared by offset only.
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

// hasPassedDeletions reports whether the catalog records deleted segments, and the log has reached
// both the offset and the epoch of the newest deleted record.
func hasPassedDeletions(view catalog.View, local catalog.Lineage) bool {
	epoch, end := view.LastDeleted()
	return end > 0 && end <= local.End && !isNewerRecord(epoch, end-1, local)
}

// contradicts reports whether the log has a later leader epoch than s at the end of s, or at its
// own end if the log is shorter.
func contradicts(local catalog.Lineage, s tiered.Segment) bool {
	return local.Start < local.End && local.EpochAt(min(s.Last, local.End-1)) > LastEpoch(s)
}

// isOverruled reports whether a segment wins against a local log that contradicts it. laterEpochs
// are the epochs that followed the segment in the log from which it was copied.
//
// For example, broker A writes the segment in epoch 1. Broker B leads epoch 2 without these
// records, and appends records that are never committed. A leads epoch 3, and commits and copies
// the segment. B's last record has the higher epoch, but the partition continued with A's history.
// If laterEpochs includes B's epoch, there is only one history, and compaction has merely moved the
// start of that epoch.
func isOverruled(local catalog.Lineage, laterEpochs []int32) bool {
	last := local.EpochAt(local.End - 1)
	return len(laterEpochs) > 0 && slices.Max(laterEpochs) > last && !slices.Contains(laterEpochs, last)
}

// newerThan returns the segments that are newer than a log, the newest first.
func newerThan(segments []tiered.Segment, local catalog.Lineage) []tiered.Segment {
	newer := slices.DeleteFunc(slices.Clone(segments), func(s tiered.Segment) bool { return !isNewer(s, local) })
	slices.SortStableFunc(newer, func(a, b tiered.Segment) int { return CompareNewest(b, a) })
	return newer
}

// savedStartOf returns the highest log start offset in the backup files that applies to history. It
// ignores a saved start if history has records of a later leader epoch below that start. A leader
// cannot delete the records of a later leader, so such a start belongs to another history.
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

// localStartIn returns the local log's start offset if that start also applies to the history that
// replaces the log. Otherwise it returns 0.
func localStartIn(history, local catalog.Lineage) int64 {
	if local.Start < history.End && (local.Start == local.End || local.EpochAt(local.Start) == history.EpochAt(local.Start)) {
		return local.Start
	}
	return 0
}

// firstCopied returns the first offset of history that is in a finished segment, or history.End if
// there is none.
func firstCopied(view catalog.View, history catalog.Lineage) int64 {
	for s := range view.From(history, history.Start) {
		return max(s.First, history.Start)
	}
	return history.End
}

// firstUnsaved returns the first offset at or above from whose local record has no verified copy. A
// copy counts only if it belongs to history and passes isStored.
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

// segmentBefore returns the segment that contains the record just before the log start. If several
// histories qualify, the latest leader epoch wins.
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
