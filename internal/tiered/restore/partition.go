package restore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/tiered"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/resume"
)

// partitionSource contains the inputs for planning the restore of one partition.
type partitionSource struct {
	name     tiered.Partition
	segments []tiered.Segment // the complete segments with a valid manifest
	unusable []error
	saved    *backup.Log  // nil if the partition is in no backup
	recorded catalog.View // segments that an earlier run added to __remote_log_metadata
	losses   []*backup.Loss
	// latest is the partition's entry in the latest backup, regardless of Options.At.
	latest backup.Log
	// restoredEpoch is the first leader epoch after the topic's previous restore, or 0 if there was
	// none. Segments of lower epochs that were left out then are left out again.
	restoredEpoch int32
	// isChosen is true if an earlier run of this restore has already created the topic. The choice
	// of segments can then no longer change.
	isChosen bool
}

func (s partitionSource) isRecorded(segment tiered.Segment) bool {
	_, found := s.recorded.Get(segment.First, segment.ID)
	return found
}

// wasShorterAfter reports whether the cluster lost the end of a segment after uploading it. The
// evidence is a later backup, with a higher leader epoch, in which the log ends before the segment
// does.
func (s partitionSource) wasShorterAfter(last tiered.Segment) bool {
	return s.saved != nil && s.saved.LeaderEpoch > resume.LastEpoch(last) &&
		s.saved.At.UnixMilli() > last.EventMs && s.saved.End <= last.Last
}

// replacingIn returns the number of offsets at the end of the log that were written after a
// truncation below the backup's log end offset, or 0 if there was none. Such a truncation shows as
// a newer leader epoch that starts below that offset.
func (s partitionSource) replacingIn(lineage catalog.Lineage) int64 {
	for _, e := range lineage.Epochs {
		if s.saved != nil && e.Epoch > s.saved.LeaderEpoch && e.Start < s.saved.End {
			return max(lineage.End-e.Start, 0)
		}
	}
	return 0
}

// knownEnd returns the offset up to which the restored log has the same records as at the time of
// the backup. Committed offsets from the backup are valid only up to there.
func (p *Partition) knownEnd() int64 { return max(p.End-p.replacing, p.Start) }

// isGivenUp reports whether the old cluster had discarded a segment's records, for example in an
// unclean election. Such a segment must not be restored, even if it has the highest leader epoch.
func (s partitionSource) isGivenUp(segment tiered.Segment) bool {
	isDisowned := slices.ContainsFunc(s.losses, func(l *backup.Loss) bool { return l.Disowns(segment) })
	if isDisowned || s.saved == nil || len(segment.Epochs) == 0 {
		return isDisowned
	}
	// Check whether an earlier restore omitted the whole segment. A restore may keep only the
	// beginning of a segment, so test the first offset.
	wasLeftOut := resume.LastEpoch(segment) < s.restoredEpoch && s.saved.HasGoneOnWithout(segment, segment.First)
	return wasLeftOut || s.saved.HasSkipped(segment.Epochs[0].Epoch)
}

// planHistory chooses the segments to restore, and passes them to planPartition. A choice is needed
// because an unclean election can leave diverging versions of a log in the store.
func (r *restorer) planHistory(ctx context.Context, source partitionSource) (p *Partition, notes []string, err error) {
	if source.isChosen {
		return planPartition(ctx, r.bucket, source, r.WithGaps)
	}
	all := source.segments
	source.segments = slices.DeleteFunc(slices.Clone(all), source.isGivenUp)
	if !r.At.IsZero() {
		source.segments, err = r.segmentsOfTime(ctx, source)
	}
	if err == nil {
		p, notes, err = planPartition(ctx, r.bucket, source, r.WithGaps)
	}
	if err != nil {
		return nil, nil, err
	}
	if leftOut := len(all) - len(source.segments); leftOut > 0 {
		p.leavesOut = true
		notes = append(notes, fmt.Sprintf("The restore of %s leaves out %s of another history, or from after a gap or a deletion. "+
			"They stay in the store, and a restore with another --at into another cluster reads them.",
			p.name, words.Count(leftOut, "segment")))
	}
	// The restored partition must continue with a leader epoch above that of every segment in the
	// store, including the segments that the restore omits. Otherwise an omitted segment could
	// later be mistaken for part of the new log.
	p.lastEpoch = max(p.lastEpoch, source.latest.LeaderEpoch)
	for _, s := range all {
		p.lastEpoch = max(p.lastEpoch, resume.LastEpoch(s))
	}
	return p, notes, nil
}

// isOverruled reports whether __remote_log_metadata already lists a segment that is newer than all
// segments in p. The leader would continue the log after that segment, so p cannot be restored as
// planned.
func (p *Partition) isOverruled(source partitionSource) bool {
	return !source.isChosen && slices.ContainsFunc(source.segments, func(s tiered.Segment) bool {
		isNewer := len(p.segments) == 0 || resume.CompareNewest(s, p.segments[len(p.segments)-1]) > 0
		return isNewer && s.Last >= p.Start && source.isRecorded(s)
	})
}

// planPartition plans the restore of one partition from its usable segments. It also returns notes
// for the user.
func planPartition(ctx context.Context, bucket *layout.Bucket, source partitionSource, withGaps bool) (*Partition, []string, error) {
	p := &Partition{Index: source.name.Index, Missing: Unknown, name: source.name, lastEpoch: -1, lastProducer: -1}
	if source.saved != nil {
		p.lastEpoch = max(p.lastEpoch, source.saved.LeaderEpoch)
		p.Start = max(source.saved.Start, 0)
	}
	p.End = p.Start

	var notes []string
	// After an unclean election, the store may hold diverging versions of the log. Restore the
	// version with the highest leader epoch, because its leader was elected last.
	slices.SortStableFunc(source.segments, resume.CompareNewest)
	for len(source.segments) > 0 {
		last := source.segments[len(source.segments)-1]
		if last.Last < p.Start {
			break
		}
		e, err := readEnding(ctx, bucket, last)
		if err == nil {
			notes = p.fill(source, e, withGaps)
			break
		}
		if !isUnusable(err) {
			return nil, nil, fmt.Errorf("cannot read the last segment of %s: %w", source.name, err)
		}
		source.unusable = append(source.unusable, err)
		source.segments = source.segments[:len(source.segments)-1]
	}
	if len(source.unusable) > 0 {
		notes = append(notes, fmt.Sprintf("%s has %s that cannot be used. The first reason: %v.",
			p.name, words.Count(len(source.unusable), "segment"), source.unusable[0]))
	}
	if p.Segments == 0 {
		// There are no segments to restore, perhaps because all have expired. Start the empty log
		// at the latest known log start offset, so that new records do not reuse old offsets.
		p.Start = max(p.Start, source.latest.Start)
		p.End = p.Start
	}
	if source.saved != nil {
		p.Missing = max(source.saved.End-p.knownEnd(), 0)
		p.MissingBefore = max(p.Start-source.saved.Start, 0)
	}
	return p, notes, nil
}

// fill chooses the segments, offsets and transactions to restore for p. It starts from the last
// segment, described by e, and takes the earlier segments that match its leader epoch history.
func (p *Partition) fill(source partitionSource, e ending, withGaps bool) (notes []string) {
	lineage := catalog.Lineage{Epochs: e.epochs, Start: max(p.Start, e.epochs[0].Start), End: e.last.Last + 1}
	c := chainOf(source.segments, e.last, lineage)
	if rest, before := c.afterLastGap(); len(before) > 0 {
		// Segments before a gap in the offsets are normally left out. But include them if an
		// earlier run of this restore has added them to __remote_log_metadata. If they were left
		// out now, they would lie below the log start offset, and the brokers would delete them.
		if withGaps || slices.ContainsFunc(before, source.isRecorded) {
			notes = append(notes, fmt.Sprintf("%s lacks the offsets %s. A consumer waits at a gap until its offset is moved past it.",
				p.name, words.Some(c.gaps, 5)))
		} else {
			notes = append(notes, fmt.Sprintf("%s lacks the offsets %s, so it starts after them. --with-gaps also restores the %s before.",
				p.name, c.gaps[len(c.gaps)-1], words.Count(len(before), "segment")))
			c = rest
			p.startsAfterGap = true
		}
	}
	if c.foreign > 0 && c.foreignEpoch >= source.restoredEpoch {
		p.otherHistory = time.UnixMilli(c.foreignMs)
	}
	if c.foreign > 0 {
		notes = append(notes, fmt.Sprintf("%s had lost %s in an unclean election. The store still has them, but they are not restored.",
			p.name, words.Count(c.foreign, "offset")))
	}
	if source.wasShorterAfter(e.last) {
		notes = append(notes, fmt.Sprintf("%s ended at offset %d after an unclean election, and its new leader had copied nothing. "+
			"The restore has the records from before that election, so the offsets of groups may name other records than they did.",
			p.name, source.saved.End))
	}

	p.segments = c.segments
	p.committed = e.committed
	p.Segments = len(c.segments)
	p.Gaps = c.gaps
	p.naturalStart = max(c.segments[0].First, e.epochs[0].Start)
	p.Start = max(p.naturalStart, lineage.Start)
	if source.recorded.Len() > 0 {
		p.naturalStart = min(p.naturalStart, max(source.recorded.At(0).First, e.epochs[0].Start))
	}
	p.End = lineage.End
	p.replacing = source.replacingIn(lineage)
	if e.last.MaxTimestamp >= 0 && e.last.MaxTimestamp < maxTimestampMs {
		p.Newest = time.UnixMilli(e.last.MaxTimestamp).UTC()
	}
	for _, s := range c.segments {
		p.Bytes += s.Size
	}
	for _, producer := range e.producers {
		p.lastProducer = max(p.lastProducer, producer.ProducerID)
		if producer.CurrentTxnStartOffset < 0 {
			continue
		}
		cut := producer.CutAt(p.End, slices.Contains(e.committed, producer.ProducerID))
		p.CutTransactions = append(p.CutTransactions, cut)
		if cut.Committed {
			p.CommittedTransactions++
		} else {
			p.OpenTransactions++
		}
	}
	return notes
}

// maxTimestampMs is the start of the year 10000. Producers can set any timestamp, but later times
// cannot be encoded as JSON.
const maxTimestampMs = 253402300800000
