package reader

import (
	"context"
	"errors"
	"slices"
	"sync"

	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// concurrentLooks is how many copies one call looks at together.
const concurrentLooks = 4

// LostEnd looks at the copies of the records of a lineage. It returns the offset after the last record whose copy the catalog lists and
// the store has lost; 0 if there is none. It takes as long as the store needs, but fails if that stops answering.
func (r *Reader) LostEnd(ctx context.Context, p tiered.Partition, lineage catalog.Lineage) (int64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()

	view, err := r.o.Catalog.View(p)
	if err != nil {
		return 0, err
	}
	copies := slices.Collect(view.From(lineage, lineage.Start))
	slices.Reverse(copies)
	for group := range slices.Chunk(copies, concurrentLooks) {
		for i, err := range r.lookAt(ctx, group) {
			if layout.IsLost(err) {
				return lineage.ValidEnd(group[i]), r.checkStillListed(ctx, group[i], err)
			}
			if err != nil {
				return 0, err
			}
		}
	}
	return 0, nil
}

// CheckCopies returns nil if the store has all finished segments with records between two offsets, of whatever lineage.
func (r *Reader) CheckCopies(ctx context.Context, p tiered.Partition, from, end int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()

	view, err := r.currentView(ctx, p)
	if err != nil {
		return err
	}
	isNeedless := func(s tiered.Segment) bool { return s.State != tiered.CopyFinished || s.First >= end }
	copies := slices.DeleteFunc(slices.Collect(view.Reaching(from)), isNeedless)
	for group := range slices.Chunk(copies, concurrentLooks) {
		if err := errors.Join(r.lookAt(ctx, group)...); err != nil {
			return err
		}
	}
	return nil
}

func (r *Reader) lookAt(ctx context.Context, copies []tiered.Segment) []error {
	errs := make([]error, len(copies))
	var looks sync.WaitGroup
	for i, s := range copies {
		looks.Go(func() {
			errs[i] = retry(ctx, patienceFor(3, layout.DefaultChunkSize), func(ctx context.Context, _ func()) error {
				return r.o.Bucket.Look(ctx, s)
			})
		})
	}
	looks.Wait()
	return errs
}

// checkStillListed returns cause if a copy was not lost but deleted. The caller then begins again, with the new log start.
func (r *Reader) checkStillListed(ctx context.Context, s tiered.Segment, cause error) error {
	view, err := r.currentView(ctx, s.Partition)
	if err != nil {
		return err
	}
	if now, found := view.Get(s.First, s.ID); !found || now.State != tiered.CopyFinished {
		return cause
	}
	return nil
}
