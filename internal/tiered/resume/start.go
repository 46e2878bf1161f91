package resume

import (
	"context"
	"slices"

	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/inventory"
)

// settleStart uses the remote segments to determine the start offset of a log whose local files
// leave that offset uncertain. See [log.Log.StartInDoubt].
func (a *attempt) settleStart(ctx context.Context) error {
	view, err := a.currentView(ctx)
	if err != nil {
		return err
	}
	if a.Log.StartInDoubt() {
		return a.lowerStart(ctx, view)
	}
	return a.raiseStart(ctx, view)
}

func (a *attempt) keepStart() error {
	return a.Replica.SettleStart(a.Log, a.local.Start, a.local.Start, nil)
}

// lowerStart lowers the log start offset, so that the log includes the remote segments directly
// below that offset.
//
// If the log start offset lies inside the oldest remote segment, it stays unchanged. Somebody has
// probably raised it on purpose, to delete the earlier records.
func (a *attempt) lowerStart(ctx context.Context, view catalog.View) error {
	segments := finished(view)
	before, found := segmentBefore(segments, a.local)
	if !found || !slices.ContainsFunc(segments, func(s tiered.Segment) bool { return s.Last < a.local.Start }) {
		return a.keepStart()
	}
	state, err := a.stateAt(ctx, before, a.local.Start-1)
	if err != nil {
		return err
	}
	history := catalog.Lineage{Epochs: state.Epochs, Start: state.Epochs[0].Start, End: a.local.Start}
	saved, err := a.savedStart(ctx, history)
	if err != nil {
		return err
	}
	// The backup in the remote store has a log start offset too. But it might have been taken from
	// this log, whose start offset is suspected to be too high. So use the backup's offset only if
	// it is below the log's.
	if saved < a.local.Start {
		history.Start = max(history.Start, saved)
	}
	start := min(firstCopied(view, history), a.local.Start)
	err = a.Replica.SettleStart(a.Log, a.local.Start, start, state.Epochs)
	if err == nil {
		a.o.Log.Info("a replica did not know of its remote records, and has them now", "partition", a.name.String(),
			"log_start", start, "start_before", a.local.Start)
	}
	return err
}

// raiseStart decides whether to raise the log start offset to the value in Kafka's checkpoint
// files. That value was ignored when the log was opened, because it might be wrong. Raising the
// offset must not delete any remote record, so both of these must hold:
//   - The remote log metadata records that segments were deleted.
//   - Neither that metadata nor the remote store has a segment below the new offset.
func (a *attempt) raiseStart(ctx context.Context, view catalog.View) error {
	start := a.Log.OverruledStart()
	hasSegments := slices.ContainsFunc(finished(view), func(s tiered.Segment) bool { return s.First < start })
	if start == 0 || hasSegments || view.LastDeletedEnd() < max(a.local.Start, 1) {
		return a.keepStart()
	}
	if err := a.checkStore(ctx); err != nil {
		return err
	}
	objects, err := a.list(ctx)
	if err != nil {
		return err
	}
	isUnknown := func(s *inventory.Stored) bool {
		_, isRecorded := view.Get(s.First, s.ID)
		return s.First < start && s.IsComplete() && !isRecorded
	}
	if slices.ContainsFunc(objects.Segments, isUnknown) {
		return a.keepStart()
	}
	return a.Replica.SettleStart(a.Log, a.local.Start, start, nil)
}
