package tasks

import (
	"context"
	"fmt"

	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered/layout"
)

// hasCopiesAfterGap reports whether the log has finished remote segments beyond a gap. copied is
// the offset at which the gapless uploaded range ends.
func hasCopiesAfterGap(f facts, copied int64) bool {
	for s := range f.view.From(f.lineage, copied) {
		return s.First > copied
	}
	return false
}

// closeGap tries to close a gap between finished copies, which blocks local retention. If the gap
// remains, it returns an error on a follower. A leader copies the missing records itself.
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

// adoptEpochs closes a gap that contains no records. Such a gap occurs in a formerly compacted log,
// if replicas assign different leader epochs to the removed offsets. The log adopts the epochs that
// are stored with the copy of the next record. Ignoring the gap is not enough, because this replica
// must serve reads of these offsets when it becomes the leader.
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
