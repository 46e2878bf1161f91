package tasks

import (
	"bytes"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// When tiering is disabled, the leader deletes the remote segments, including those that still
// exist locally. It writes a deletion record for each to __remote_log_metadata. If a deletion
// record is delayed, data could be lost:
//
//  1. The write of the deletion record times out.
//  2. Tiering is enabled again, and a replica deletes its local segment, relying on the remote one.
//  3. The record arrives after all, and the remote segment is deleted.
//
// Kafka's record format cannot fence the delayed record. So the leader first commits a notice: a
// record that tells the replicas to keep their local segments, which prevents step 2. A notice
// deletes nothing, so it is harmless if it is delayed itself.
//
// A notice is written as the metadata of a segment. It copies the first remote segment that still
// exists locally, but has a special id and no objects in the store. Apache Kafka treats it as a
// failed upload.
//
// The notice is open (CopyStarted) while replicas must keep their segments. The last record of the
// deletion closes it (DeleteStarted).
//
// A closed notice stays until all remote segments are gone, or until the start of the log has been
// uploaded again. It stays for the sake of Apache Kafka. A new Kafka leader takes its log start
// offset from the first segment in the remote log metadata. Without the notice, that offset could
// be too high, and hide local records.

// noticeSuffix is the end of a deletion notice's segment id, which is otherwise random. A notice is
// a dummy segment in the remote log metadata. It announces that the partition's remote segments
// will be deleted.
const noticeSuffix = "tier-off"

func isNotice(s tiered.Segment) bool { return bytes.HasSuffix(s.ID[:], []byte(noticeSuffix)) }

// needsNotice is called when tiering has been disabled for a partition. It reports whether the
// leader has yet to announce, in the remote log metadata, that the remote segments will be deleted.
//
// The announcement tells the replicas to keep their local copies of these segments. So it is needed
// only if the remote segments overlap the local log.
func needsNotice(f facts) bool {
	// If there is no notice yet, write one even if the deletion has begun. Apache Kafka begins
	// deletions without a notice.
	hasNone := len(noticesOf(f.view)) == 0
	for s := range f.view.Reaching(f.lineage.Start) {
		if hasNone || s.State != tiered.DeleteStarted && !isNotice(s) {
			return true
		}
	}
	return false
}

// describeNotice builds the entry in the remote log metadata that announces the deletion of a
// partition's remote segments. The entry looks like a segment, but has a special id. Its other
// fields are copied from an existing remote segment that overlaps the local log, preferably the
// first one whose leader epochs match the log.
func describeNotice(f facts, random metadata.UUID) tiered.Segment {
	var notice tiered.Segment
	for s := range f.view.Reaching(f.lineage.Start) {
		notice = s
		if hasRecordsOfLog(f, s) {
			break
		}
	}
	notice.ID = random
	copy(notice.ID[len(notice.ID)-len(noticeSuffix):], noticeSuffix)
	notice.State = tiered.CopyStarted
	notice.Custom = nil
	notice.EventMs = f.nowMs
	return notice
}

func noticesOf(view catalog.View) []tiered.Segment {
	var notices []tiered.Segment
	for s := range view.Unfinished() {
		if isNotice(s) {
			notices = append(notices, s)
		}
	}
	return notices
}

// openNotices returns the partition's unfinished deletion notices. A notice is an entry in
// __remote_log_metadata with which a leader announces that it will delete the remote segments.
// While a notice is unfinished, that leader's deletion records may still reach the topic.
func openNotices(view catalog.View) []tiered.Segment {
	return slices.DeleteFunc(noticesOf(view), func(s tiered.Segment) bool { return s.State != tiered.CopyStarted })
}

// isSpent reports whether a deletion notice is no longer needed, now that tiering is enabled again.
// A notice is an entry in the remote log metadata. The leader wrote it when tiering was disabled,
// to announce that the remote segments would be deleted.
func isSpent(f facts, notice tiered.Segment) bool {
	if notice.State == tiered.CopyStarted {
		return false
	}
	_, isCopied := f.view.Find(f.lineage, max(notice.First, f.lineage.Start))
	return isCopied || !hasRecordsOfLog(f, notice)
}

// withLastNotices appends the partition's deletion notices to a batch of remote segments to delete,
// if no other segments remain. A notice is an entry in the remote log metadata that has announced
// the deletion. It must be deleted after the last segment.
func withLastNotices(batch []tiered.Segment, view catalog.View) []tiered.Segment {
	notices := noticesOf(view)
	if len(batch)+len(notices) < view.Len() {
		return batch
	}
	return append(batch, notices...)
}
