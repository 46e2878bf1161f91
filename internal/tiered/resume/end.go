package resume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// settleEnd ends the wait of a leader.
func (a *attempt) settleEnd(ctx context.Context) error {
	view, err := a.currentView(ctx)
	if err != nil {
		if a.storeShowsNoMore(ctx) {
			return a.Replica.Resume(log.Resumption{}, a.Epoch)
		}
		return err
	}
	c, err := a.findCopies(ctx, view)
	if err != nil {
		return err
	}
	givenUp, err := a.continueAfterNewest(ctx, c)
	if err == nil && givenUp != nil {
		a.o.Log.Warn("a leader has given up remote segments that are missing or damaged, because remote.log.recovery.timeout.ms has passed; "+
			"new records may get the offsets of copied ones", "partition", a.name.String(), "error", givenUp)
	}
	return err
}

// continueAfterNewest lets the leader go on after the newest record that can be read. A missing or damaged object may be put back, so
// only the operator gives it up, with the timeout. givenUp describes the newest such object.
func (a *attempt) continueAfterNewest(ctx context.Context, c copies) (givenUp, err error) {
	if s := c.unreadableEnd(); s != nil {
		if !a.isOverdue() {
			return nil, a.unreadableError(s)
		}
		givenUp = fmt.Errorf("%s cannot be read", a.o.Bucket.Keys(s.Segment()).Manifest)
	}
	winners, err := a.winnersAmong(ctx, c.usable())
	if err != nil {
		return nil, err
	}
	for _, last := range winners {
		err := a.continueAfter(ctx, c, last)
		if err == nil {
			return givenUp, nil
		}
		err = fmt.Errorf("the store has the records before offset %d, and the log ends at %d: %w", last.Last+1, a.local.End, err)
		if !layout.IsLost(err) || !a.isOverdue() {
			return nil, err
		}
		givenUp = cmp.Or(givenUp, err)
	}
	return givenUp, a.keepLog(ctx, c)
}

// winnersAmong returns the segments that should replace the log, the best first.
func (a *attempt) winnersAmong(ctx context.Context, segments []tiered.Segment) ([]tiered.Segment, error) {
	last, found := newestOf(segments)
	// No other broker can have led in the place of a sole replica.
	if !found || a.Sole || !contradicts(a.local, last) {
		return newerThan(segments, a.local), nil
	}
	later, err := a.laterEpochs(ctx, last)
	if err != nil && !layout.IsLost(err) {
		return nil, fmt.Errorf("the log and the last segment in the store have different records: %w", err)
	}
	// If older metadata was put back, the store has epochs that did not come before this one.
	if isOverruled(a.local, later) && slices.Max(later) < a.Epoch {
		return []tiered.Segment{last}, nil
	}
	return nil, nil
}

// storeShowsNoMore reports whether the store alone proves that the catalog, which is not available, could not change the answer.
func (a *attempt) storeShowsNoMore(ctx context.Context) bool {
	isUnused := a.hasNeverCopied()
	if a.Restore || a.isLost() && !isUnused {
		return false
	}
	// A cluster without a catalog has made no claim, and an outage of the store does not concern it unless a log is gone.
	if err := a.checkStore(ctx); err != nil && !(isUnused && errors.Is(err, objstore.ErrNotFound)) {
		return isUnused && !a.isLost()
	}
	latest, err := a.latestStored(ctx)
	return err == nil && !slices.ContainsFunc(latest, func(s tiered.Segment) bool {
		return isNewer(s, a.local) || contradicts(a.local, s) || len(a.Log.OpenTransactionsBelow(s.Last+1)) > 0
	})
}

// hasNeverCopied reports whether the cluster had no catalog when this leader was elected. No broker copies without one.
func (a *attempt) hasNeverCopied() bool {
	image := a.o.Image()
	topic := image.TopicByID(a.name.TopicID)
	hasElection := topic != nil && int(a.name.Index) < len(topic.Partitions) && topic.Partitions[a.name.Index].LeaderEpoch >= a.Epoch
	return hasElection && image.Topic(ident.RemoteLogTopic) == nil && !a.Log.HasRemotePart()
}

// isLost reports whether the log is an empty one in the place of a lost log.
func (a *attempt) isLost() bool { return a.local.End == 0 && a.Log.StartInDoubt() }

// findCopies also lists the store if the catalog may have lost records too.
func (a *attempt) findCopies(ctx context.Context, view catalog.View) (copies, error) {
	lists, err := a.needsListing(ctx, view)
	if !lists {
		return copies{view: view}, err
	}
	c, err := a.listCopies(ctx, view)
	// A cluster that has never saved a restored log has not added to it either. So the store's other segments were left out by the
	// restore, or are those of an owner that has gone on beside a drill.
	topic := a.o.Image().TopicByID(a.name.TopicID)
	if topic != nil && topic.Restored && c.saved.At.IsZero() && (!a.isLost() || view.Len() > 0) {
		return copies{view: view, listed: true}, err
	}
	return c, err
}

// needsListing reports whether the store must be listed. It returns an error if the leader must wait for the store, which is so only
// if the log has certainly lost records. After a mere power failure the catalog is complete, because each of its records is synced.
// A sole replica must not list then: if all directories of its cluster were put back, the store has other records under the same epochs.
func (a *attempt) needsListing(ctx context.Context, view catalog.View) (bool, error) {
	newest, hasCopies := Newest(view)
	catalogMayLack := CatalogLoss(a.o.Image(), a.name) > 0
	// A catalog without copies may be a new one. One that has deleted them knows the partition, and is trusted like one that has kept them.
	isKnown := hasCopies || hasPassedDeletions(view, a.local)
	switch {
	case a.Restore:
		return false, nil
	case hasCopies && isNewer(newest, a.local):
		return true, nil
	case catalogMayLack && (a.isLost() || a.Log.IsOlderCopy()):
		err := a.checkStore(ctx)
		return err == nil, err
	case !isKnown, hasGap(view, a.remotePart()), !a.Sole && catalogMayLack:
		return a.checkStore(ctx) == nil, nil
	}
	return false, nil
}

// continueAfter replaces the log with the history that ends with a segment.
func (a *attempt) continueAfter(ctx context.Context, c copies, last tiered.Segment) error {
	if LastEpoch(last) >= a.Epoch {
		return a.askForLaterEpoch(ctx, LastEpoch(last))
	}
	if err := a.record(ctx, last); err != nil {
		return err
	}
	state, err := a.stateAt(ctx, last, last.Last)
	if err != nil {
		return err
	}
	// The epochs of a segment begin where the log started when it was copied.
	history := catalog.Lineage{Epochs: state.Epochs, End: state.End}
	saved, err := a.savedStart(ctx, history)
	if err != nil {
		return err
	}
	history.Start = max(saved, state.Epochs[0].Start)
	if !a.Log.StartInDoubt() {
		history.Start = max(history.Start, localStartIn(history, a.local))
	}
	if history.Start >= history.End {
		return a.beginAt(history.Start)
	}
	view, err := a.recordMissing(ctx, c.view, history, c.found)
	if err != nil {
		return err
	}
	state.Start = firstCopied(view, history)
	// A higher start would give up the records of objects that may be put back.
	if s := c.unreadableBelow(state.Start); s != nil {
		state.Start = max(s.First, history.Start)
	}
	isStored := func(s tiered.Segment) bool { return a.isStored(ctx, s) }
	return a.replaceLog(state, firstUnsaved(view, history, a.local, max(history.Start, a.Log.LocalStartOffset()), isStored))
}

// beginAt lets the log go on after records that were all deleted on purpose.
func (a *attempt) beginAt(start int64) error {
	return a.replaceLog(log.RemoteState{Start: start, End: start}, start)
}

func (a *attempt) replaceLog(state log.RemoteState, keepFrom int64) error {
	err := a.Replica.Resume(log.Resumption{After: &state, KeepFrom: keepFrom, DecidedBelow: state.End, Committed: state.Committed}, a.Epoch)
	if err == nil {
		a.o.Log.Info("restored a partition from the remote store", "partition", a.name.String(),
			"start", state.Start, "end", state.End, "end_before", a.local.End)
	}
	return err
}

// askForLaterEpoch is for a store that is newer than the metadata. It looks the same to a leader that was replaced without knowing
// it, so the metadata must be newer than the view.
func (a *attempt) askForLaterEpoch(ctx context.Context, remote int32) error {
	ctx, cancel := context.WithTimeout(ctx, lastAttempt)
	defer cancel()
	if err := a.o.AwaitMetadata(ctx); err != nil {
		return err
	}
	a.Replica.ReportRemoteEpoch(remote, a.Epoch)
	return fmt.Errorf("the controller has yet to raise the leader epoch from %d to above %d", a.Epoch, remote)
}

// keepLog is for a log that has the newest record.
func (a *attempt) keepLog(ctx context.Context, c copies) error {
	start, err := a.startAfterDeletions(ctx, c)
	if err != nil {
		return err
	}
	if start > a.local.End {
		return a.beginAt(start)
	}
	// The log may have lost the markers of copied transactions all the same.
	var how log.Resumption
	if last, found := Newest(c.view); found && a.local.Has(last) && len(a.Log.OpenTransactionsBelow(last.Last+1)) > 0 {
		state, err := a.stateAt(ctx, last, last.Last)
		if err != nil {
			return fmt.Errorf("the log lacks the end of a transaction in the store: %w", err)
		}
		how = log.Resumption{DecidedBelow: last.Last + 1, Committed: state.Committed}
	}
	return a.Replica.Resume(how, a.Epoch)
}

// startAfterDeletions returns how far the partition had come, if its segments have all been deleted. The catalog alone costs no replica any
// records, because copies of kept records are deleted too: when tiered storage is switched off, and when a damaged one is replaced.
func (a *attempt) startAfterDeletions(ctx context.Context, c copies) (int64, error) {
	if a.Restore {
		return a.RestoreStart, nil
	}
	if _, hasCopies := Newest(c.view); hasCopies {
		return 0, nil
	}
	var start int64
	if a.local.End == 0 && a.Sole {
		start = c.view.LastDeletedEnd()
	}
	isBehind := a.isLost() || c.view.LastDeletedEnd() > a.local.End
	if !isBehind || !c.listed {
		return start, nil
	}
	saved, err := a.savedStart(ctx, a.local)
	return max(start, saved), err
}
