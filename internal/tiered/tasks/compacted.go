package tasks

import (
	"context"
	"fmt"

	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered/layout"
)

// hasCopiesAfterGap reports whether some offsets are missing from the remote store while later ones
// are there. The copied argument is the offset up to which the log has been uploaded without a gap.
func hasCopiesAfterGap(f facts, copied int64) bool {
	for s := range f.view.From(f.lineage, copied) {
		return s.First > copied
	}
	return false
}

// closeGap handles offsets that no remote segment covers, although later offsets are uploaded. Such
// a gap keeps local segments from being deleted.
//
// It first tries adoptEpochs, which helps if compaction has removed the gap's records. If the gap
// remains, a follower returns an error. A leader returns nil, because it will upload the missing
// records.
func (t *Tasks) closeGap(ctx context.Context, p *partition, l *log.Log, f facts, copied int64) error {
	if !hasCopiesAfterGap(f, copied) {
		return nil
	}
	changed, err := t.adoptEpochs(ctx, l, f, copied)
	if changed {
		t.Changed(p.id)
	}
	if changed || err != nil || f.role.Leads {
		return err
	}
	return fmt.Errorf(
		"later records are copied, but no copy has offset %d in this replica's leader epoch %d; as the leader it would make one",
		copied, f.lineage.EpochAt(copied))
}

// adoptEpochs closes an apparent gap between the remote segments of a compacted topic.
//
// A replica uses a remote segment only where the segment's leader epochs match its own. But where
// compaction has removed all records, two replicas may assign different epochs to the same offsets.
// If the other replica uploaded the segment, this replica sees a gap there.
//
// adoptEpochs makes the local log use the epochs of the remote segment that holds the next record.
// The gap cannot just be ignored, because this replica must serve reads of these offsets when it
// becomes the leader.
func (t *Tasks) adoptEpochs(ctx context.Context, l *log.Log, f facts, copied int64) (changed bool, err error) {
	next, err := l.NextBatchOffset(copied)
	if next <= copied {
		return false, err
	}
	s, found := f.view.Find(f.lineage, next)
	if !found {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	opened, indexes, err := t.o.Bucket.Open(ctx, s, layout.Epochs)
	if err != nil {
		return false, fmt.Errorf("cannot read the leader epochs of the copy at offset %d: %w", s.First, err)
	}
	epochs, err := logfile.DecodeEpochCheckpoint(layout.Epochs.String(), indexes.Epochs)
	if err != nil {
		return false, opened.BadIndex(err)
	}
	return l.AdoptEpochs(copied, epochs, s.Last+1)
}
