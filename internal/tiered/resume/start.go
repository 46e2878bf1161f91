package resume

import (
	"context"
	"slices"

	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/inventory"
)

// settleStart finds the start of a log whose files cannot tell: see storage/log/remote_doubt.go.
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

// lowerStart gives a log the remote records that lead up to its start. A leader that raises the start on purpose soon deletes the
// segments below it, so a start inside the first segment stays.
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
	if saved < a.local.Start { // otherwise a leader may have saved the very start that is in doubt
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

// raiseStart takes the start from Kafka's files after all, if the catalog shows a deletion, and neither it nor the store has a segment
// below that start. So it never deletes a remote record.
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
