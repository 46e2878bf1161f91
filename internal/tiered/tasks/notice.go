package tasks

import (
	"bytes"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// Switching tiering off deletes the copies of local segments too. The record of that deletion can reach the catalog after its write has
// timed out, and after tiering was switched on again. Kafka's format has no way to fence that record. So the leader first commits a
// notice, which is harmless if it is late itself.
//
// A notice is a segment without objects. It repeats the first copy of a local segment under a special id, so Apache Kafka and older
// releases take it for a copy that has failed. A notice has two effects:
//   - A replica that sees an open notice (CopyStarted) keeps its local segments. The last record of the deletion closes the notice.
//   - This release keeps a closed notice (DeleteStarted) until all copies are gone, or until the log start is copied anew. A new
//     leader of Apache Kafka takes the first segment of the catalog for the log start, and would else skip records that are local.

// noticeSuffix ends the id of a notice. The rest of the id is random.
const noticeSuffix = "tier-off"

func isNotice(s tiered.Segment) bool { return bytes.HasSuffix(s.ID[:], []byte(noticeSuffix)) }

// needsNotice reports whether switching off would delete a copy of local records that no notice covers yet.
func needsNotice(f facts) bool {
	hasNone := len(noticesOf(f.view)) == 0 // Apache Kafka and older releases begin deletions without a notice
	for s := range f.view.Reaching(f.lineage.Start) {
		if hasNone || s.State != tiered.DeleteStarted && !isNotice(s) {
			return true
		}
	}
	return false
}

// describeNotice returns the notice for a partition that needs one. It prefers to repeat a copy of the log's own lineage.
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

// openNotices returns the notices whose deletions may still arrive.
func openNotices(view catalog.View) []tiered.Segment {
	return slices.DeleteFunc(noticesOf(view), func(s tiered.Segment) bool { return s.State != tiered.CopyStarted })
}

// isSpent reports whether a topic whose tiering is on again has no more use for a notice.
func isSpent(f facts, notice tiered.Segment) bool {
	if notice.State == tiered.CopyStarted {
		return false
	}
	_, isCopied := f.view.Find(f.lineage, max(notice.First, f.lineage.Start))
	return isCopied || !hasRecordsOfLog(f, notice)
}

// withLastNotices appends the notices to a batch of deletions, if that batch has all other segments of the partition.
func withLastNotices(batch []tiered.Segment, view catalog.View) []tiered.Segment {
	notices := noticesOf(view)
	if len(batch)+len(notices) < view.Len() {
		return batch
	}
	return append(batch, notices...)
}
