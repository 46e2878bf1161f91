package tasks

import (
	"gregor/internal/storage/log"
	"gregor/internal/tiered"
)

// copiedEnd returns the offset below which all local records are recorded as uploaded to the remote
// store.
//
// Local retention deletes only below this offset, so three restrictions apply:
//   - Only finished uploads count, because a new leader may delete an unfinished one.
//   - Only segments that match the replica's leader epochs count, because different records may
//     have the same offsets after an unclean election.
//   - Counting stops at the first gap, because an uploaded offset proves nothing about lower ones.
func copiedEnd(f facts) int64 {
	committed := f.lineage
	committed.End = min(committed.End, f.highWatermark)
	end, _ := f.view.CopiedEnd(committed, f.localStart)
	return end
}

// copyIsDue reports whether a leader must copy a segment now. newerBytes is the size of the local
// segments after it.
func copyIsDue(f facts, next log.SealedSegment, newerBytes int64) bool {
	// Copy only below the last stable offset. An open transaction may still be aborted, and a
	// remote segment cannot be updated.
	if f.mode != copying || !f.role.Leads || next.End > f.stable {
		return false
	}
	// Delay the upload until the segment is old enough, or until enough newer data follows it
	// (KIP-1241).
	settings := f.config.Tiering
	lagMs := orLocalRetention(settings.CopyLagMs, settings.LocalRetentionMs)
	lagBytes := orLocalRetention(settings.CopyLagBytes, settings.LocalRetentionBytes)
	ageMs := f.nowMs - next.MaxTimestamp
	// A segment with a timestamp in the future counts as old enough. Segments are uploaded in
	// order, so it would otherwise hold up all later segments.
	oldEnough := lagMs >= 0 && (ageMs >= lagMs || ageMs < 0)
	return oldEnough || lagBytes >= 0 && newerBytes >= lagBytes
}

func orLocalRetention(lag, localRetention int64) int64 {
	if lag == -1 {
		return localRetention
	}
	return lag
}

func lastEpochOf(s tiered.Segment) int32 {
	if len(s.Epochs) == 0 {
		return -1
	}
	return s.Epochs[len(s.Epochs)-1].Epoch
}
