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

// concurrentProbes is how many remote segments probeAll checks at a time for loss or damage.
const concurrentProbes = 4

// probeRetryPeriod is how long to retry when checking that a remote segment is readable. It can be
// long, because no client request waits for this check.
const probeRetryPeriod = 10 * time.Second

// LostEnd checks all uploaded segments that match a log's leader epoch history, given as lineage.
// It returns the end offset of the last segment that is missing or damaged in the store, or 0 if
// there is none. It has no overall timeout, but fails if the store stops responding.
func (r *Reader) LostEnd(ctx context.Context, p tiered.Partition, lineage catalog.Lineage) (int64, error) {
	view, err := r.o.Catalog.View(p)
	if err != nil {
		return 0, err
	}
	copies := slices.Collect(view.From(lineage, lineage.Start))
	slices.Reverse(copies)
	failed, err := r.probeAll(ctx, copies)
	if layout.IsLost(err) {
		return lineage.ValidEnd(failed), r.checkStillListed(ctx, failed, err)
	}
	return 0, err
}

// CheckCopies returns nil if the store contains all uploaded segments that have records in [from,
// end), whatever their leader epochs.
func (r *Reader) CheckCopies(ctx context.Context, p tiered.Partition, from, end int64) error {
	view, err := r.currentView(ctx, p)
	if err != nil {
		return err
	}
	isNeedless := func(s tiered.Segment) bool { return s.State != tiered.CopyFinished || s.First >= end }
	_, err = r.probeAll(ctx, slices.DeleteFunc(slices.Collect(view.Reaching(from)), isNeedless))
	return err
}

// probeAll checks that the given segments can be read from the remote store. It returns the first
// one that cannot, with its error.
func (r *Reader) probeAll(ctx context.Context, copies []tiered.Segment) (tiered.Segment, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()
	for group := range slices.Chunk(copies, concurrentProbes) {
		errs := make([]error, len(group))
		var probes sync.WaitGroup
		for i, s := range group {
			probes.Go(func() { errs[i] = r.probe(ctx, s) })
		}
		probes.Wait()
		if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
			return group[i], errs[i]
		}
	}
	return tiered.Segment{}, nil
}

// probe checks that a segment can be read from the remote store. It retries for longer than a
// normal read, because one failure makes the caller check all its segments again. With an
// unreliable store, the caller might otherwise never finish.
func (r *Reader) probe(ctx context.Context, s tiered.Segment) error {
	return retryFor(ctx, probeRetryPeriod, timeoutFor(3, layout.DefaultChunkSize), func(ctx context.Context, _ func()) error {
		return r.o.Bucket.Probe(ctx, s)
	})
}

// checkStillListed is called when reading segment s from the remote store has failed with the given
// error. It returns nil if __remote_log_metadata still lists s as uploaded, which confirms that s
// is lost.
//
// Otherwise s was deleted on purpose. checkStillListed then returns the given error, and the caller
// starts over with the new log start offset.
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
