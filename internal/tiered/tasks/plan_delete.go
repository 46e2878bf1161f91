package tasks

import (
	"iter"

	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// deletionBatch is the maximum number of remote segments that are deleted at once. Each segment has
// three objects, and S3 deletes up to 1,000 objects per request.
const deletionBatch = 300

// deletionPlan contains the deletions that a leader must perform, and the problems found during
// planning.
type deletionPlan struct {
	// start is the offset to which the log start must be raised. The segments below it are deleted
	// only by a later plan, after the log start has moved. So a consumer is never directed to a
	// segment that this leader has deleted.
	start    int64
	segments []tiered.Segment // the next batch of segments to delete
	due      amount           // total of all segments to delete, including later batches
	// needsNotice is true if the leader must first announce the deletion in __remote_log_metadata.
	// The announcement tells the replicas to keep their local segments, whose remote copies are
	// about to disappear (see notice.go).
	needsNotice bool

	// laterEpoch is normally -1. If remote segments have a later leader epoch than this leader, it
	// is the highest such epoch.
	laterEpoch int32
	// gap is the first range of offsets above the log start whose records are neither on disk nor
	// in the remote store.
	gap        offsets
	foreign    amount // kept segments whose leader epochs do not match the log
	totalBytes int64  // log size as counted by retention.bytes; 0 without that limit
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
	// A remote segment with a later leader epoch proves that another broker has become the leader.
	// Delete nothing. That leader's segments would look obsolete here, because their epochs do not
	// match this log, or because they lie below its start.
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

// piece is the part of a fully uploaded remote segment that counts toward a log. It leaves out the
// offsets that an earlier segment already covers, and those whose leader epochs do not match the
// log.
type piece struct {
	offsets
	segment tiered.Segment
}

// bytesBelow estimates how many bytes of p's records lie below offset. The result is exact if these
// records make up a whole segment.
func (p piece) bytesBelow(offset int64) int64 {
	records := max(min(p.end, offset)-p.first, 0)
	all := p.segment.Last - p.segment.First + 1
	if records == all {
		return p.segment.Size
	}
	return int64(float64(p.segment.Size) * float64(records) / float64(all))
}

// pieces yields the offset ranges of a log's remote segments, from the log start to the first gap.
// Segments may overlap after a leader change, but the ranges do not, so no record counts twice
// towards the log's size. Below the offset mergeBelow, one range may cover many segments.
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
				// Count the whole first segment, including records below the log start offset.
				// Local retention does the same.
				p.first = s.First
			}
			end = p.end
			if !yield(p) {
				return
			}
		}
	}
}

// totalBytes returns the log's size as counted by retention.bytes: the local segments plus the
// remote records before them. It returns 0 if that setting is unlimited.
func totalBytes(f facts) int64 {
	if f.config.RetentionBytes < 0 {
		return 0
	}
	if f.localStart == f.lineage.Start {
		return f.localBytes
	}
	return f.localBytes + remoteBytesFrom(f, 0)
}

// RemoteBytes returns the size of the records between a log's start and its local start. Unlike
// retention, it leaves out the deleted records of the first segment.
func RemoteBytes(view catalog.View, lineage catalog.Lineage, localStart int64) int64 {
	return remoteBytesFrom(facts{view: view, lineage: lineage, localStart: localStart}, lineage.Start)
}

// remoteBytesFrom returns the size of the remote records between an offset and the local start.
func remoteBytesFrom(f facts, from int64) (bytes int64) {
	for p := range pieces(f, f.localStart) {
		if p.first >= f.localStart {
			break
		}
		bytes += p.bytesBelow(f.localStart) - p.bytesBelow(from)
	}
	return bytes
}

// startAfterRetention returns the log start offset that retention.ms and retention.bytes require.
// The result never lies beyond a missing remote segment, which may still be recovered.
//
// Local records expire even if they are not uploaded yet. That lets retention free the disk during
// an outage of the remote store.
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

// startAfterDeletions returns the log start offset, corrected for the remote segments that an
// earlier leader has deleted. This replica may have been elected before it learned that leader's
// last log start offset.
//
// An offset is skipped only if its record exists nowhere, and __remote_log_metadata records the
// deletion. Kafka simply starts at the first remote segment, which silently truncates the log if
// __remote_log_metadata is incomplete.
func startAfterDeletions(f facts) int64 {
	start := f.lineage.Start
	gap := firstGap(f, start)
	if gap.isEmpty() || gap.first > start {
		return start
	}
	return max(start, min(gap.end, f.view.DeletedEnd(f.lineage)))
}

// firstGap returns the first range of missing records, starting at the given offset. A record is
// missing if it is neither in the local log nor in a fully uploaded segment with matching leader
// epochs.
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

// chooseSegments adds the remote segments that are no longer needed to the plan. It goes by the
// current log start offset, not by the planned one.
func (p *deletionPlan) chooseSegments(f facts) {
	start := f.lineage.Start
	// coveredEnd caches the last result of CopiedEnd: the offset up to which fully uploaded
	// segments follow each other without a gap.
	coveredEnd := int64(-1)
	for s := range f.view.OutsideRuns(f.lineage) {
		switch {
		case isNotice(s):
			if isSpent(f, s) {
				p.delete(s)
			}
		case s.State == tiered.DeleteStarted || s.Last < start:
			p.delete(s)
		case s.State == tiered.CopyStarted:
			// This upload looks unfinished, but it may still complete. A follower could then rely
			// on it, and delete its local segment. So delete this remote segment only if other,
			// fully uploaded segments contain all its records.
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

// isLeftBehind decides about a remote segment whose leader epochs do not match the log. It returns
// true if the segment can be deleted, which requires three conditions:
//   - All epochs of the segment precede the log's first epoch.
//   - The log lacks earlier epochs because its start offset was raised.
//   - The log's high watermark is past the end of the segment.
//
// Kafka checks only the first condition. That is unsafe if an unclean election has chosen an empty
// replica, or if the replica has lost its epochs. The first condition then holds, although the
// segment is the only copy of its records.
func isLeftBehind(f facts, s tiered.Segment) bool {
	l := f.lineage
	if len(l.Epochs) == 0 || l.Start == 0 || l.Epochs[0].Start > l.Start {
		return false
	}
	return lastEpochOf(s) < l.EpochAt(l.Start) && s.Last < f.highWatermark
}
