package reader

import (
	"context"
	"slices"
	"sync"
	"time"

	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// concurrentLooks is how many copies one call looks at together.
const concurrentLooks = 4

// lookPatience is how long the look at one copy is repeated. No request of a client waits for it.
const lookPatience = 10 * time.Second

// LostEnd looks at the copies of the records of a lineage. It returns the offset after the last record whose copy the catalog lists and
// the store has lost; 0 if there is none. It takes as long as the store needs, but fails if that stops answering.
func (r *Reader) LostEnd(ctx context.Context, p tiered.Partition, lineage catalog.Lineage) (int64, error) {
	view, err := r.o.Catalog.View(p)
	if err != nil {
		return 0, err
	}
	copies := slices.Collect(view.From(lineage, lineage.Start))
	slices.Reverse(copies)
	failed, err := r.lookAt(ctx, copies)
	if layout.IsLost(err) {
		return lineage.ValidEnd(failed), r.checkStillListed(ctx, failed, err)
	}
	return 0, err
}

// CheckCopies returns nil if the store has all finished segments with records between two offsets, of whatever lineage.
func (r *Reader) CheckCopies(ctx context.Context, p tiered.Partition, from, end int64) error {
	view, err := r.currentView(ctx, p)
	if err != nil {
		return err
	}
	isNeedless := func(s tiered.Segment) bool { return s.State != tiered.CopyFinished || s.First >= end }
	_, err = r.lookAt(ctx, slices.DeleteFunc(slices.Collect(view.Reaching(from)), isNeedless))
	return err
}

// lookAt returns the first of some copies that the store does not show, and why.
func (r *Reader) lookAt(ctx context.Context, copies []tiered.Segment) (tiered.Segment, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()
	for group := range slices.Chunk(copies, concurrentLooks) {
		errs := make([]error, len(group))
		var looks sync.WaitGroup
		for i, s := range group {
			looks.Go(func() { errs[i] = r.look(ctx, s) })
		}
		looks.Wait()
		if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
			return group[i], errs[i]
		}
	}
	return tiered.Segment{}, nil
}

// look outlasts a store that fails some requests. One failure makes the caller begin again with all its copies, which might never end.
func (r *Reader) look(ctx context.Context, s tiered.Segment) error {
	return retryFor(ctx, lookPatience, patienceFor(3, layout.DefaultChunkSize), func(ctx context.Context, _ func()) error {
		return r.o.Bucket.Look(ctx, s)
	})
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
