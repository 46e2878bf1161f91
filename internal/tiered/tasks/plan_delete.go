package tasks

import (
	"iter"

	"gregor/internal/tiered"
)

// deletionBatch is how many copies one plan deletes at most. Each has three objects, and S3 deletes 1,000 with one request.
const deletionBatch = 300

// deletionPlan is what a leader must do, and what it has found.
type deletionPlan struct {
	// start is where the log must start. The segments below it are deleted by a later plan, when the log has taken that start.
	// So no consumer is ever sent to a segment that this leader has deleted.
	start    int64
	segments []tiered.Segment // the first of those that must be deleted now
	due      amount           // all of them
	// needsNotice says that the segments must wait until their deletion is recorded under a notice.
	needsNotice bool

	laterEpoch int32   // of a segment, if that is above the leader's epoch; else -1
	gap        offsets // the first records above start that are neither local nor remote
	foreign    amount  // finished segments of other lineages that are kept
	totalBytes int64   // of the whole log, as retention.bytes counts it; 0 without that limit
}

type amount struct {
	segments int
	bytes    int64
}

func (a *amount) add(s tiered.Segment) {
	a.segments++
	a.bytes += s.Size
}

// offsets is a range without its end.
type offsets struct{ first, end int64 }

func (o offsets) isEmpty() bool { return o.end <= o.first }

// planDeletion decides what the leader of a partition deletes.
func planDeletion(f facts) deletionPlan {
	nothing := deletionPlan{start: f.lineage.Start, laterEpoch: -1}
	if !f.role.Leads || f.mode == keeping {
		return nothing
	}
	// A segment with a later epoch proves that another broker has led since. All of that leader's segments would look foreign
	// here, and its offsets may be below this log's start.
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

// deleteAll is for a topic whose tiering is switched off.
func (p *deletionPlan) deleteAll(f facts) {
	for s := range f.view.All() {
		if !isNotice(s) {
			p.delete(s)
		}
	}
	p.segments = withLastNotices(p.segments, f.view)
	p.needsNotice = needsNotice(f)
}

// piece is the part of a finished segment that belongs to the log, and that no earlier segment has.
type piece struct {
	offsets
	segment tiered.Segment
}

// bytesBelow estimates the size of the records of a piece below an offset. It is exact for a whole segment.
func (p piece) bytesBelow(offset int64) int64 {
	records := max(min(p.end, offset)-p.first, 0)
	all := p.segment.Last - p.segment.First + 1
	if records == all {
		return p.segment.Size
	}
	return int64(float64(p.segment.Size) * float64(records) / float64(all))
}

// pieces yields the remote part of a log from its start to the first gap. Overlapping segments count once, so that a change of
// the leader does not make a log look larger than it is.
// Below the offset mergeBelow, one piece may stand for many segments.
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
				p.first = s.First // as a local segment does, it counts in full until the start has passed it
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

// startAfterRetention returns the log start that retention.ms and retention.bytes ask for. It goes from the start of the log, and
// stops at a gap, because what is missing may be found again. Records that are not copied expire too: else no limit could free a disk
// while the store is down.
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

// startAfterDeletions returns the log start that an earlier leader had. That leader raised its start and deleted segments, and this
// replica may not have learned of it before it was elected.
//
// Kafka takes the first remote segment for the start, so a catalog that lacks records silently cuts the log. Here the start passes
// only offsets that are nowhere any more, and that the catalog knows to have been deleted.
func startAfterDeletions(f facts) int64 {
	start := f.lineage.Start
	gap := firstGap(f, start)
	if gap.isEmpty() || gap.first > start {
		return start
	}
	return max(start, min(gap.end, f.view.DeletedEnd(f.lineage)))
}

// firstGap returns the first offsets from an offset on that are neither local nor in a finished segment of the lineage.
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

// chooseSegments finds the segments that the log does not need with the start that it has now.
func (p *deletionPlan) chooseSegments(f facts) {
	start := f.lineage.Start
	coveredEnd := int64(-1) // finished segments have all records from the last unfinished one up to here
	for s := range f.view.OutsideRuns(f.lineage) {
		switch {
		case isNotice(s):
			if isSpent(f, s) {
				p.delete(s)
			}
		case s.State == tiered.DeleteStarted || s.Last < start:
			p.delete(s)
		case s.State == tiered.CopyStarted:
			// Its broker may still run, or its last record may still be on the way to the catalog. Then a follower deletes its local
			// segment on the strength of this copy. So it goes only when others have all of its records.
			from := max(s.First, start)
			if from > coveredEnd {
				coveredEnd, _ = f.view.CopiedEnd(f.lineage, from)
			}
			if s.Last < coveredEnd {
				p.delete(s)
			}
		case hasRecordsOfLog(f, s):
			// The segment stays.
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

// isLeftBehind reports whether the log has moved on from the time of a segment of another lineage: all epochs of the segment are
// older than the first one of the log.
//
// That alone is Kafka's rule, and it also holds for an empty replica that was elected uncleanly, or one that has lost its epochs.
// Then the store has the only copy of the records. So the log must have lost its earlier epochs because its start has risen, and it
// must have records of its own in the place of the segment.
func isLeftBehind(f facts, s tiered.Segment) bool {
	l := f.lineage
	if len(l.Epochs) == 0 || l.Start == 0 || l.Epochs[0].Start > l.Start {
		return false
	}
	return lastEpochOf(s) < l.EpochAt(l.Start) && s.Last < f.highWatermark
}
