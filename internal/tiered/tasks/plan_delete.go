package tasks

import (
	"iter"

	"gregor/internal/tiered"
)

// deletionBatch is the maximum number of segments that one step deletes. Each segment has three
// objects, and S3 deletes up to 1,000 objects per request.
const deletionBatch = 300

// deletionPlan contains the deletions that a leader must perform, and the problems found during
// planning.
type deletionPlan struct {
	// start is the required log start. The segments below it are deleted by a later plan, after the
	// log has adopted this start. So a consumer is never directed to a segment that this leader has
	// deleted.
	start    int64
	segments []tiered.Segment // the next batch of segments to delete
	due      amount           // total of all segments to delete, including later batches
	// needsNotice is true if the deletion must first be announced in the catalog, so that replicas
	// keep their local segments (see notice.go).
	needsNotice bool

	laterEpoch int32   // highest epoch in the store if it exceeds the leader's epoch, or -1
	gap        offsets // the first records above start that are neither local nor remote
	foreign    amount  // kept segments whose leader epochs do not match the log
	totalBytes int64   // log size as counted by retention.bytes; 0 without that limit
}

type amount struct {
	segments int
	bytes    int64
}

func (a *amount) add(s tiered.Segment) {
	a.segments++
	a.bytes += s.Size
}

// offsets is the half-open range [first, end).
type offsets struct{ first, end int64 }

func (o offsets) isEmpty() bool { return o.end <= o.first }

// planDeletion decides what the leader of a partition deletes.
func planDeletion(f facts) deletionPlan {
	nothing := deletionPlan{start: f.lineage.Start, laterEpoch: -1}
	if !f.role.Leads || f.mode == keeping {
		return nothing
	}
	// A segment with a later epoch proves that another broker has been the leader since. Delete
	// nothing: that leader's segments would appear to belong to another lineage, or to lie below
	// this log's start.
	if highest := f.view.HighestEpoch(); highest > f.role.Epoch {
		nothing.laterEpoch = highest
		return nothing
	}
	plan := nothing
	if f.mode == switchedOff {
		plan.start = f.localStart
		if plan.start == f.lineage.Start {
			plan.deleteAll(f)
		}
		return plan
	}
	plan.totalBytes = totalBytes(f)
	plan.start = max(startAfterRetention(f, plan.totalBytes), startAfterDeletions(f))
	plan.gap = firstGap(f, plan.start)
	plan.chooseSegments(f)
	return plan
}

func (p *deletionPlan) delete(s tiered.Segment) {
	p.due.add(s)
	if len(p.segments) < deletionBatch {
		p.segments = append(p.segments, s)
	}
}

// deleteAll plans the deletion of all segments, after tiering was disabled.
func (p *deletionPlan) deleteAll(f facts) {
	for s := range f.view.All() {
		if !isNotice(s) {
			p.delete(s)
		}
	}
	p.segments = withLastNotices(p.segments, f.view)
	p.needsNotice = needsNotice(f)
}

// piece is the offset range of a finished remote segment that belongs to the log, and does not
// overlap an earlier segment.
type piece struct {
	offsets
	segment tiered.Segment
}

// bytesBelow estimates the size of the records of a piece below an offset. It is exact for a whole
// segment.
func (p piece) bytesBelow(offset int64) int64 {
	records := max(min(p.end, offset)-p.first, 0)
	all := p.segment.Last - p.segment.First + 1
	if records == all {
		return p.segment.Size
	}
	return int64(float64(p.segment.Size) * float64(records) / float64(all))
}

// pieces yields the copied part of a log, from the log start to the first gap. Overlaps count once,
// so that a leader change does not inflate the log's size. Below the offset mergeBelow, one piece
// may summarize many segments.
func pieces(f facts, mergeBelow int64) iter.Seq[piece] {
	return func(yield func(piece) bool) {
		end := f.lineage.Start
		merges := func(run tiered.Segment) bool { return run.First == end && run.Last < mergeBelow }
		for s := range f.view.Skim(f.lineage, end, merges) {
			if s.First > end {
				return
			}
			p := piece{offsets{end, f.lineage.ValidEnd(s)}, s}
			if p.isEmpty() {
				continue
			}
			if end == f.lineage.Start {
				p.first = s.First // like a local segment, the first segment counts in full
			}
			end = p.end
			if !yield(p) {
				return
			}
		}
	}
}

// totalBytes returns the size of the local segments and of the remote records before them.
func totalBytes(f facts) int64 {
	if f.config.RetentionBytes < 0 {
		return 0
	}
	total := f.localBytes
	if f.localStart == f.lineage.Start {
		return total
	}
	for p := range pieces(f, f.localStart) {
		if p.first >= f.localStart {
			break
		}
		total += p.bytesBelow(f.localStart)
	}
	return total
}

// startAfterRetention returns the log start that retention.ms and retention.bytes require. It never
// passes a gap, because the missing segments may be recovered. Records that are not yet copied also
// expire. Otherwise retention could not free the disk during a store outage.
func startAfterRetention(f facts, totalBytes int64) int64 {
	start := f.lineage.Start
	if !f.config.CleanupDelete {
		return start
	}
	excess := int64(0)
	if f.config.RetentionBytes >= 0 {
		excess = totalBytes - f.config.RetentionBytes
	}
	for p := range pieces(f, 0) {
		size := p.bytesBelow(p.end)
		tooLarge := excess > 0 && excess >= size
		if p.end > f.highWatermark || !tooLarge && !isExpired(f, p.segment) {
			return start
		}
		excess -= size
		start = p.end
	}
	if start < f.localStart {
		return start
	}
	return f.expiredEnd(f.config, start, f.nowMs)
}

func isExpired(f facts, s tiered.Segment) bool {
	retentionMs := f.config.RetentionMsAt(f.nowMs)
	return f.config.CleanupDelete && retentionMs >= 0 && s.MaxTimestamp < f.nowMs-retentionMs
}

// startAfterDeletions recovers the log start of an earlier leader. That leader may have raised its
// start and deleted segments without this replica learning the new start before its election.
//
// Kafka uses the first remote segment as the start, so an incomplete catalog silently truncates the
// log. This function skips only offsets that no longer exist anywhere, and whose deletion the
// catalog records.
func startAfterDeletions(f facts) int64 {
	start := f.lineage.Start
	gap := firstGap(f, start)
	if gap.isEmpty() || gap.first > start {
		return start
	}
	return max(start, min(gap.end, f.view.DeletedEnd(f.lineage)))
}

// firstGap returns the first range at or above from that is neither local nor in a finished segment
// of the lineage.
func firstGap(f facts, from int64) offsets {
	if from >= f.localStart {
		return offsets{}
	}
	first, _ := f.view.CopiedEnd(f.lineage, from)
	if first >= f.localStart {
		return offsets{}
	}
	for s := range f.view.From(f.lineage, first) {
		return offsets{first, min(s.First, f.localStart)}
	}
	return offsets{first, f.localStart}
}

// chooseSegments adds the segments to the plan that the log no longer needs, given its current
// start.
func (p *deletionPlan) chooseSegments(f facts) {
	start := f.lineage.Start
	coveredEnd := int64(-1) // cached end of the finished segments around the last unfinished copy
	for s := range f.view.OutsideRuns(f.lineage) {
		switch {
		case isNotice(s):
			if isSpent(f, s) {
				p.delete(s)
			}
		case s.State == tiered.DeleteStarted || s.Last < start:
			p.delete(s)
		case s.State == tiered.CopyStarted:
			// The upload may still be running, or its CopyFinished record may be in flight. A
			// follower could then delete its local segment because of this copy. So delete the copy
			// only if finished segments contain all its records.
			from := max(s.First, start)
			if from > coveredEnd {
				coveredEnd, _ = f.view.CopiedEnd(f.lineage, from)
			}
			if s.Last < coveredEnd {
				p.delete(s)
			}
		case hasRecordsOfLog(f, s):
			// Keep the segment, because it contains records of this log.
		case isExpired(f, s) || isLeftBehind(f, s):
			p.delete(s)
		default:
			p.foreign.add(s)
		}
	}
}

func hasRecordsOfLog(f facts, s tiered.Segment) bool {
	return f.lineage.ValidEnd(s) > max(s.First, f.lineage.Start)
}

// isLeftBehind reports whether a segment of another lineage can be deleted because all its epochs
// precede the log's first epoch.
//
// Kafka applies only that rule. But the rule also matches on an empty replica after an unclean
// election, and on a replica that has lost its epochs, where the store holds the only copy of the
// records. So two more conditions apply: the log must have dropped its earlier epochs because its
// start was raised, and it must have committed its own records at the segment's offsets.
func isLeftBehind(f facts, s tiered.Segment) bool {
	l := f.lineage
	if len(l.Epochs) == 0 || l.Start == 0 || l.Epochs[0].Start > l.Start {
		return false
	}
	return lastEpochOf(s) < l.EpochAt(l.Start) && s.Last < f.highWatermark
}
