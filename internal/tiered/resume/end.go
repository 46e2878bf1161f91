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

// settleEnd decides whether a new leader keeps its local log or continues after newer records in
// the store, and then lets the leader serve clients.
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
		a.o.Log.Warn(
			"a leader has given up remote segments that are missing or damaged, because remote.log.recovery.timeout.ms has passed; "+
				"new records may get the offsets of copied ones", "partition", a.name.String(), "error", givenUp)
	}
	return err
}

// continueAfterNewest makes the leader's log continue after the newest record in the remote store.
//
// If the newest segment is missing or damaged, the call fails, because somebody may still recover
// that segment. But once the configured timeout has passed, the log continues after the newest
// readable segment instead. The givenUp result then describes the newest segment that was skipped.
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

// winnersAmong returns the remote segments that take precedence over the local log, best first.
func (a *attempt) winnersAmong(ctx context.Context, segments []tiered.Segment) ([]tiered.Segment, error) {
	last, found := newestOf(segments)
	// If the partition has only one replica, no other leader can have written a conflicting
	// history.
	if !found || a.Sole || !contradicts(a.local, last) {
		return newerThan(segments, a.local), nil
	}
	later, err := a.laterEpochs(ctx, last)
	if err != nil && !layout.IsLost(err) {
		return nil, fmt.Errorf("the log and the last segment in the store have different records: %w", err)
	}
	// The remote segment and the local log have diverged, and isOverruled decides which one wins.
	//
	// But always keep the local log if the uploading broker had already reached the current leader
	// epoch. That means that the cluster metadata was restored from an older backup.
	if isOverruled(a.local, later) && slices.Max(later) < a.Epoch {
		return []tiered.Segment{last}, nil
	}
	return nil, nil
}

// storeShowsNoMore is used while __remote_log_metadata is unavailable. It examines the remote store
// directly, and returns true if the store has no records that are newer than the local log or
// conflict with it.
func (a *attempt) storeShowsNoMore(ctx context.Context) bool {
	isUnused := a.hasNeverCopied()
	if a.Restore || a.isLost() && !isUnused {
		return false
	}
	// A cluster that never had the topic __remote_log_metadata has written nothing to the store. So
	// this leader need not wait for an unreachable store, unless the local log was lost.
	if err := a.checkStore(ctx); err != nil && !(isUnused && errors.Is(err, objstore.ErrNotFound)) {
		return isUnused && !a.isLost()
	}
	latest, err := a.latestStored(ctx)
	return err == nil && !slices.ContainsFunc(latest, func(s tiered.Segment) bool {
		return isNewer(s, a.local) || contradicts(a.local, s) || len(a.Log.OpenTransactionsBelow(s.Last+1)) > 0
	})
}

// hasNeverCopied reports whether the cluster had certainly uploaded no segment when this leader was
// elected. The proof is that __remote_log_metadata does not exist: no broker uploads without that
// topic.
func (a *attempt) hasNeverCopied() bool {
	image := a.o.Image()
	topic := image.TopicByID(a.name.TopicID)
	hasElection := topic != nil && int(a.name.Index) < len(topic.Partitions) && topic.Partitions[a.name.Index].LeaderEpoch >= a.Epoch
	return hasElection && image.Topic(ident.RemoteLogTopic) == nil && !a.Log.HasRemotePart()
}

// isLost reports whether the partition's local log was lost, and has been recreated empty.
func (a *attempt) isLost() bool { return a.local.End == 0 && a.Log.StartInDoubt() }

// findCopies returns the remote segments of the partition. If the remote log metadata in view may
// be incomplete, it lists the objects in the remote store to find the rest.
func (a *attempt) findCopies(ctx context.Context, view catalog.View) (copies, error) {
	lists, err := a.needsListing(ctx, view)
	if !lists {
		return copies{view: view}, err
	}
	c, err := a.listCopies(ctx, view)
	// If the topic was restored from the remote store, the listing can include segments that are
	// not part of it. The restore may have left them out, or another cluster may own them.
	//
	// So ignore the listing, and use only the remote log metadata, if this cluster has uploaded
	// nothing for the partition. That is the case if this cluster's backup (c.saved) does not
	// mention the partition.
	topic := a.o.Image().TopicByID(a.name.TopicID)
	if topic != nil && topic.Restored && c.saved.At.IsZero() && (!a.isLost() || view.Len() > 0) {
		return copies{view: view, listed: true}, err
	}
	return c, err
}

// needsListing reports whether a new leader must list the objects in the remote store, because
// __remote_log_metadata may not know all segments. An unreachable store is an error only if the
// local log has certainly lost records. The leader then keeps waiting for the store.
//
// A partition with one replica does not list the store merely because the disks look as if the
// power had failed:
//   - After a real power failure a listing is unnecessary, because each record of
//     __remote_log_metadata is synced.
//   - Disks restored from an older backup look the same. A listing would then do harm, because the
//     store has different records under the same leader epochs.
func (a *attempt) needsListing(ctx context.Context, view catalog.View) (bool, error) {
	newest, hasCopies := Newest(view)
	catalogMayLack := CatalogLoss(a.o.Image(), a.name) > 0
	// If __remote_log_metadata lists no segments for the partition, that topic may have been
	// deleted and recreated. Trust the empty list only if the topic also shows that earlier
	// segments were deleted.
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

// continueAfter replaces the local log, so that it continues after the given remote segment, with
// that segment's leader epochs and producer state.
func (a *attempt) continueAfter(ctx context.Context, c copies, last tiered.Segment) error {
	// New records must get a higher leader epoch than all remote records. Otherwise the same epoch
	// and offset could identify two different records.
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
	// The leader epoch history stored with the segment gives a lower bound for the log start
	// offset: its first entry begins where the log started when the segment was uploaded.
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
	// If an earlier remote segment is unreadable, lower the log start offset to include it. Its
	// records would otherwise be discarded, although somebody may still recover the segment.
	if s := c.unreadableBelow(state.Start); s != nil {
		state.Start = max(s.First, history.Start)
	}
	// Replacing the log must not destroy the only copy of a record. Find the first local record
	// that is not known to be in the remote store. replaceLog keeps that record and all later ones
	// on disk.
	isStored := func(s tiered.Segment) bool { return a.isStored(ctx, s) }
	return a.replaceLog(state, firstUnsaved(view, history, a.local, max(history.Start, a.Log.LocalStartOffset()), isStored))
}

// beginAt replaces the local log with an empty log that begins at offset start. Call it only if all
// earlier records were deleted on purpose, not lost.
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

// askForLaterEpoch asks the controller to raise the partition's leader epoch above an epoch found
// in the remote store. It always returns an error, so that the leader does not serve clients yet.
//
// The store's epoch may be higher simply because another broker has become the leader. To rule that
// out, this broker first brings its metadata up to date.
func (a *attempt) askForLaterEpoch(ctx context.Context, remote int32) error {
	ctx, cancel := context.WithTimeout(ctx, lastAttempt)
	defer cancel()
	if err := a.o.AwaitMetadata(ctx); err != nil {
		return err
	}
	a.Replica.ReportRemoteEpoch(remote, a.Epoch)
	return fmt.Errorf("the controller has yet to raise the leader epoch from %d to above %d", a.Epoch, remote)
}

// keepLog lets a new leader serve clients from its local log, when the remote store has no newer
// records. If all local records lie below the partition's log start offset, it starts an empty log
// there instead.
func (a *attempt) keepLog(ctx context.Context, c copies) error {
	start, err := a.startAfterDeletions(ctx, c)
	if err != nil {
		return err
	}
	if start > a.local.End {
		return a.beginAt(start)
	}
	// The local log has all uploaded records, but may have lost the commit or abort markers that
	// followed them. If so, get the outcome of those transactions from the remote store.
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

// startAfterDeletions returns the log start offset that a partition had reached, if all its remote
// segments have been deleted.
//
// That offset is not always the end of the last deleted segment. A segment can be deleted before
// its records expire, because tiering was disabled or a damaged upload was replaced. The replica
// must then keep its local copy of the records.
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
