package tasks

import (
	"context"
	"fmt"

	"gregor/internal/log"
	"gregor/internal/tiered/layout"
)

// hasCopiesAfterGap reports whether the catalog has copies of the log that do not count, because it lacks one before them.
func hasCopiesAfterGap(f facts, copied int64) bool {
	for s := range f.view.From(f.lineage, copied) {
		return s.First > copied
	}
	return false
}

// adoptEpochs closes such a gap if it has no records, and the replicas only differ in the leader epochs that they give its offsets. The copy
// of the next record has all epochs of the broker that made it. To pass over the gap would not do: this replica must read there when it leads.
func (t *Tasks) adoptEpochs(ctx context.Context, p *partition, l *log.Log, f facts, copied int64) error {
	if !hasCopiesAfterGap(f, copied) {
		return nil
	}
	next, err := l.NextBatchOffset(copied)
	if next <= copied {
		return err
	}
	s, found := f.view.Find(f.lineage, next)
	if !found {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	opened, indexes, err := t.o.Bucket.Open(ctx, s, layout.Epochs)
	if err != nil {
		return fmt.Errorf("cannot read the leader epochs of the copy at offset %d: %w", s.First, err)
	}
	epochs, err := log.ParseEpochs(layout.Epochs.String(), indexes.Epochs)
	if err != nil {
		return opened.BadIndex(err)
	}
	changed, err := l.AdoptEpochs(copied, epochs, s.Last+1)
	if changed {
		t.Changed(p.id)
	}
	return err
}
