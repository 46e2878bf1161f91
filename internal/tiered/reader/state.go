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

// concurrentStates limits how many calls of StateAt read from the remote store at once. The limit
// is separate from that for consumers' reads, so StateAt never queues behind them.
const concurrentStates = 16

// StateAt returns the leader epochs and the producer state at the end of a remote segment, so that
// a replica can start its local log there. It uses the completely uploaded segment that contains
// the given offset in the given leader epoch. The caller must set the result's Start field.
//
// StateAt also checks whether l has local records that the remote store lacks, and reports that in
// the result's LacksBelow field.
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
	// Bring the list of remote segments up to date. A stale list could contain a segment that is
	// being deleted, or lack the segment that the leader has just uploaded.
	view, err := r.currentView(ctx, tiered.PartitionOf(l))
	if err != nil {
		return log.RemoteState{}, err
	}
	finished, found := view.FindInEpoch(offset, epoch)
	if !found {
		return log.RemoteState{}, fmt.Errorf("%w at offset %d in leader epoch %d", ErrNoSegment, offset, epoch)
	}
	select {
	case r.stateSlots <- struct{}{}:
		defer func() { <-r.stateSlots }()
	case <-ctx.Done():
		return log.RemoteState{}, ctx.Err()
	}
	var state log.RemoteState
	_, err = r.useAnyCopy(finished, offset, copiesWithState(view, finished, offset), func(s tiered.Segment) (log.Pending, error) {
		// If the wanted segment is lost, s is a substitute: another remote segment that contains
		// the offset. The replica's local log will start after s. If s ends later than the wanted
		// segment, the replica will have no local copy of the records in between. So check first
		// that the remote store can serve s.
		if s.Last > finished.Last {
			if err := r.probe(ctx, s); err != nil {
				return nil, err
			}
		}
		return nil, retry(ctx, timeoutFor(2, maxRunBytes), func(ctx context.Context, _ func()) (err error) {
			state, err = r.loadState(ctx, s)
			return err
		})
	})
	state.LacksBelow = lastGapEnd(view, l)
	return state, err
}

// copiesWithState yields substitutes for the remote segment finished, in case it is lost. A replica
// that starts its local log after a remote segment must load the leader epochs and producer state
// from that segment, or from a substitute. A substitute meets two conditions:
//   - At the given offset, it has the same record as the lost segment.
//   - All its later records are in completely uploaded segments. The replica will not have them
//     locally.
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

// lastGapEnd finds the last local record that is not in any completely uploaded segment, and
// returns the offset after it. It returns 0 if there is none. It ignores records that were deleted
// from the remote store on purpose.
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
	// The leader epochs in the downloaded checkpoint must match those in the segment's metadata.
	// Otherwise the replica would conclude that its own remote segments belong to a diverged log.
	if lineage := (catalog.Lineage{Epochs: epochs, End: end}); !lineage.Has(s) {
		return log.RemoteState{}, opened.BadIndex(errors.New("its leader epochs are not those of the segment"))
	}
	return log.RemoteState{End: end, Epochs: epochs, Producers: indexes.Producers, Committed: opened.Committed()}, nil
}
