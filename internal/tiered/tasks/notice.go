package tasks

import (
	"bytes"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// Disabling tiering also deletes the copies of segments that are still local. The deletion record
// can reach the catalog after its write has timed out and tiering was enabled again. A replica may
// by then have deleted its local segment, so the late record would destroy the last copy. Kafka's
// record format cannot fence such a record. So the leader first commits a notice, which announces
// the deletion and is harmless if it is late itself.
//
// A notice is a catalog segment without objects. It duplicates the first copy of a local segment
// under a special id, so Apache Kafka and older releases treat it as a failed copy. It has two
// effects:
//   - While a notice is open (CopyStarted), replicas keep their local segments. The last record of
//     the deletion closes the notice.
//   - A closed notice (DeleteStarted) is kept until all copies are gone, or until the log start has
//     been copied again. A new Apache Kafka leader uses the catalog's first segment as its log
//     start, and would otherwise skip local records.

// noticeSuffix marks a catalog entry as a deletion notice and not a real segment. It ends the
// entry's segment id, whose other bytes are random.
const noticeSuffix = "tier-off"

func isNotice(s tiered.Segment) bool { return bytes.HasSuffix(s.ID[:], []byte(noticeSuffix)) }

// needsNotice reports whether disabling tiering would delete remote copies of local records, and
// that deletion has yet to be announced in the catalog.
func needsNotice(f facts) bool {
	hasNone := len(noticesOf(f.view)) == 0 // Apache Kafka and older releases begin deletions without a notice
	for s := range f.view.Reaching(f.lineage.Start) {
		if hasNone || s.State != tiered.DeleteStarted && !isNotice(s) {
			return true
		}
	}
	return false
}

// describeNotice builds the catalog entry that announces the deletion of a partition's remote
// segments. The entry duplicates the first remote segment whose records are also local, preferably
// a segment whose leader epochs match the log.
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

// openNotices returns the catalog entries that announce an unfinished deletion of the partition's
// remote segments. While such an entry exists, the records that carry out the deletion may still
// reach the catalog.
func openNotices(view catalog.View) []tiered.Segment {
	return slices.DeleteFunc(noticesOf(view), func(s tiered.Segment) bool { return s.State != tiered.CopyStarted })
}

// isSpent reports whether a notice can be removed, now that tiering is enabled again. A notice is
// the catalog entry that announced the deletion of the remote segments when tiering was disabled.
func isSpent(f facts, notice tiered.Segment) bool {
	if notice.State == tiered.CopyStarted {
		return false
	}
	_, isCopied := f.view.Find(f.lineage, max(notice.First, f.lineage.Start))
	return isCopied || !hasRecordsOfLog(f, notice)
}

// withLastNotices extends a batch of remote segments to delete. If the batch contains all of the
// partition's remaining segments, it appends the notices: the catalog entries that announced this
// deletion. They must be deleted last.
func withLastNotices(batch []tiered.Segment, view catalog.View) []tiered.Segment {
	notices := noticesOf(view)
	if len(batch)+len(notices) < view.Len() {
		return batch
	}
	return append(batch, notices...)
}
