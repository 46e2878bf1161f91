package tasks

import (
	"context"
	"fmt"

	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered/layout"
)

// hasCopiesAfterGap reports whether the catalog has copies of the log that do not count, because it lacks one before them.
func hasCopiesAfterGap(f facts, copied int64) bool {
	for s := range f.view.From(f.lineage, copied) {
		return s.First > copied
	}
	return false
}

// closeGap returns an error for a follower whose local retention stays stuck at such a gap. A leader copies what is missing.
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
	return fmt.Errorf("later records are copied, but no copy has offset %d in this replica's leader epoch %d; as the leader it would make one",
		copied, f.lineage.EpochAt(copied))
}

// adoptEpochs closes such a gap if it has no records, and the replicas only differ in the leader epochs that they give its offsets. The copy
// of the next record has all epochs of the broker that made it. To pass over the gap would not do: this replica must read there when it leads.
func (t *Tasks) adoptEpochs(ctx context.Context, l *log.Log, f facts, copied int64) (changed bool, err error) {
	next, err := l.NextBatchOffset(copied)
	if next <= copied {
		return false, err
	}
	s, found := f.view.Find(f.lineage, next)
	if !found {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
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
