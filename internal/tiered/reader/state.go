package reader

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// concurrentStates is how many calls of StateAt read from the store at once. They do not wait behind the jobs of consumers.
const concurrentStates = 16

// StateAt returns what a replica needs to continue after the finished segment that has an offset in a leader epoch. The caller sets
// Start. The records of l count only for LacksBelow.
func (r *Reader) StateAt(ctx context.Context, l tiered.Log, offset int64, epoch int32) (log.RemoteState, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()

	state, err := r.stateAt(ctx, l, offset, epoch)
	r.mu.Lock()
	defer r.mu.Unlock()
	counts := r.counters.of(l.RemoteTopic())
	counts.StateRequests++
	if err != nil {
		counts.StateErrors++
	}
	return state, err
}

func (r *Reader) stateAt(ctx context.Context, l tiered.Log, offset int64, epoch int32) (log.RemoteState, error) {
	// A view that is behind may have a segment that is being deleted, or lack the one that the leader has just copied.
	view, err := r.currentView(ctx, tiered.PartitionOf(l))
	if err != nil {
		return log.RemoteState{}, err
	}
	finished, found := view.FindInEpoch(offset, epoch)
	if !found {
		return log.RemoteState{}, fmt.Errorf("%w at offset %d in leader epoch %d", ErrNoSegment, offset, epoch)
	}
	select {
	case r.stateRoom <- struct{}{}:
		defer func() { <-r.stateRoom }()
	case <-ctx.Done():
		return log.RemoteState{}, ctx.Err()
	}
	var state log.RemoteState
	_, err = r.useAnyCopy(finished, offset, copiesWithState(view, finished, offset), func(s tiered.Segment) (log.Pending, error) {
		if s.Last > finished.Last { // the replica will skip more records than it has looked at
			if err := r.look(ctx, s); err != nil {
				return nil, err
			}
		}
		return nil, retry(ctx, patienceFor(2, maxRunBytes), func(ctx context.Context, _ func()) (err error) {
			state, err = r.loadState(ctx, s)
			return err
		})
	})
	state.LacksBelow = lastGapEnd(view, l)
	return state, err
}

// copiesWithState yields the segments that have the same record as a finished one at an offset, and after which a replica may continue.
// The catalog must list their later records as copied, because the replica will not have those.
func copiesWithState(view catalog.View, finished tiered.Segment, offset int64) iter.Seq[tiered.Segment] {
	rest := func(s tiered.Segment) catalog.Lineage {
		return catalog.Lineage{Epochs: s.Epochs, Start: offset, End: s.Last + 1}
	}
	return func(yield func(tiered.Segment) bool) {
		for s := range copiesOf(view, rest(finished), offset, offset+1) {
			if end, _ := view.CopiedEnd(rest(s), offset); end > s.Last && !yield(s) {
				return
			}
		}
	}
}

// lastGapEnd returns the offset after the last local record that no finished segment has, and that was not deleted on purpose; 0 if
// there is none.
func lastGapEnd(view catalog.View, l tiered.Log) int64 {
	lineage := catalog.LineageOf(l)
	covered := max(l.LocalStartOffset(), view.DeletedEnd(lineage))
	gapEnd := int64(0)
	for s := range view.From(lineage, covered) {
		if s.First > covered {
			gapEnd = s.First
		}
		covered = max(covered, lineage.ValidEnd(s))
	}
	if covered < lineage.End {
		return lineage.End
	}
	return gapEnd
}

func (r *Reader) loadState(ctx context.Context, s tiered.Segment) (log.RemoteState, error) {
	opened, indexes, err := r.o.Bucket.Open(ctx, s, layout.Producers, layout.Epochs)
	if err != nil {
		return log.RemoteState{}, err
	}
	if err := r.confirm(ctx, s, opened, indexes, layout.Epochs); err != nil {
		return log.RemoteState{}, err
	}
	epochs, epochsErr := logfile.DecodeEpochCheckpoint(layout.Epochs.String(), indexes.Epochs)
	producersErr := log.CheckProducers(layout.Producers.String(), indexes.Producers)
	if err := errors.Join(epochsErr, producersErr); err != nil {
		return log.RemoteState{}, opened.BadIndex(err)
	}
	end := s.Last + 1
	epochs = slices.DeleteFunc(epochs, func(e logfile.EpochStart) bool { return e.Start >= end })
	// With other epochs the replica would not recognize its own remote segments.
	if lineage := (catalog.Lineage{Epochs: epochs, End: end}); !lineage.Has(s) {
		return log.RemoteState{}, opened.BadIndex(errors.New("its leader epochs are not those of the segment"))
	}
	return log.RemoteState{End: end, Epochs: epochs, Producers: indexes.Producers, Committed: opened.Committed()}, nil
}
