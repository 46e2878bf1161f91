package resume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
)

// requestsAtOnce limits the concurrent manifest reads and catalog writes of one partition.
const requestsAtOnce = 8

// findClaim checks that the remote store contains the object that names its owner; see
// [owner.Claim]. Without that object this may be the wrong bucket, so finding no segments in it
// would not prove that none exist.
func (r *Resumer) findClaim(ctx context.Context) (none struct{}, err error) {
	store := r.o.Bucket.Store()
	key := r.o.Bucket.Prefix() + owner.ClaimName
	var cause error
	err = inventory.Retry(ctx, func() error {
		_, _, cause = store.Load(ctx, key)
		return cause
	})
	if err != nil {
		return none, fmt.Errorf("cannot read %s in %s: %w", key, store, cause)
	}
	return none, nil
}

func (a *attempt) checkStore(ctx context.Context) error {
	_, err := a.claim.get(ctx, a.began)
	return err
}

// readBackup reads this cluster's metadata backup from the remote store. It ignores the backups of
// earlier clusters that used the same store. Their backups may say that records are deleted,
// although this cluster has restored those records.
func (r *Resumer) readBackup(ctx context.Context) (backup.Cluster, error) {
	own := r.o.Image().Topic(ident.RemoteLogTopic)
	if own == nil {
		return backup.Cluster{}, nil
	}
	return backup.ReadCluster(ctx, r.o.Bucket.Store(), r.o.Bucket.Prefix(), own.ID)
}

// list lists the partition's objects in the remote store.
func (a *attempt) list(ctx context.Context) (*inventory.Inventory, error) {
	if err := a.takeSlot(ctx); err != nil {
		return nil, err
	}
	names := []string{a.name.Topic}
	image := a.o.Image()
	if topic := image.TopicByID(a.name.TopicID); topic != nil {
		names = append(names, topic.Name) // segments may be stored under any name that the topic has had
		names = append(names, topic.Comeback.Names()...)
	}
	slices.Sort(names)
	return inventory.OfPartition(ctx, a.o.Bucket, a.name, slices.Compact(names))
}

// isStored reports whether a segment can be read from the remote store.
func (a *attempt) isStored(ctx context.Context, s tiered.Segment) bool {
	return inventory.Retry(ctx, func() error { return a.o.Bucket.Probe(ctx, s) }) == nil
}

// laterEpochs downloads a list that is stored with the remote segment s: the leader epochs that
// came after s in the uploading broker's log.
func (a *attempt) laterEpochs(ctx context.Context, s tiered.Segment) (epochs []int32, err error) {
	err = inventory.Retry(ctx, func() error {
		opened, _, err := a.o.Bucket.Open(ctx, s)
		if err == nil {
			epochs = opened.LaterEpochs()
		}
		return err
	})
	return epochs, err
}

func (a *attempt) unreadableError(s *inventory.Stored) error {
	return fmt.Errorf("a segment in the store cannot be read; put back %s and the other objects of that name",
		a.o.Bucket.Keys(s.Segment()).Manifest)
}

// describe reads the manifests of the stored segments, and returns the segments' metadata. It omits
// a segment that is incomplete or has no usable manifest.
func (a *attempt) describe(ctx context.Context, stored []*inventory.Stored) ([]tiered.Segment, error) {
	err := inventory.InParallel(ctx, len(stored), requestsAtOnce, func(ctx context.Context, i int) error {
		if _, known := a.manifests.Load(stored[i].Key); known || !stored[i].IsComplete() {
			return nil
		}
		m, err := inventory.ReadManifest(ctx, a.o.Bucket, stored[i].Segment())
		if err == nil && m.Described {
			a.manifests.Store(stored[i].Key, m.Segment)
		}
		if layout.IsLost(err) {
			return nil
		}
		return err
	})
	var segments []tiered.Segment
	for _, s := range stored {
		if described, known := a.manifests.Load(s.Key); known {
			segments = append(segments, described.(tiered.Segment))
		}
	}
	return segments, err
}

// listCopies lists the partition's segments in the remote store, to find those whose upload is not
// recorded as finished. The view argument is a snapshot of __remote_log_metadata.
func (a *attempt) listCopies(ctx context.Context, view catalog.View) (copies, error) {
	c := copies{view: view, listed: true}
	objects, err := a.list(ctx)
	if err != nil {
		return c, err
	}
	stored := slices.DeleteFunc(objects.Segments, func(s *inventory.Stored) bool {
		recorded, found := view.Get(s.First, s.ID)
		return found && (recorded.State != tiered.CopyStarted || !s.IsComplete())
	})
	segments, err := a.describe(ctx, stored)
	if err != nil || len(stored) == 0 {
		return c, err
	}
	saved, err := a.backup.get(ctx, a.began)
	c.saved = saved.LogOf(a.name.TopicID, a.name.Index)
	c.unreadable = a.unreadableOf(c, stored)
	kept := finished(view)
	c.found = slices.DeleteFunc(segments, func(s tiered.Segment) bool {
		// A delayed upload can put a deleted segment back into the store. So ignore s if the remote
		// log metadata says that its offsets were deleted.
		//
		// This applies only if s begins before all segments that the metadata lists as uploaded. A
		// deletion at higher offsets has only removed a duplicate upload, and the records are still
		// part of the log.
		isFirst := len(kept) == 0 || s.First < kept[0].First
		wasDeleted := isFirst && view.DeletedEnd(catalog.Lineage{Epochs: s.Epochs, Start: s.First, End: s.Last + 1}) > s.Last
		return wasDeleted || slices.ContainsFunc(saved.Losses, func(l *backup.Loss) bool { return l.Disowns(s) })
	})
	return c, err
}

// unreadableOf returns the stored segments that have neither an entry in __remote_log_metadata nor
// a readable manifest. It logs a warning that names the first of them.
//
// A segment with missing objects is usually a failed upload or an unfinished deletion. It is
// returned only if the cluster's backup says that its offsets should be in the remote store.
func (a *attempt) unreadableOf(c copies, stored []*inventory.Stored) (unreadable []*inventory.Stored) {
	for _, s := range stored {
		_, isRead := a.manifests.Load(s.Key)
		_, isBegun := c.view.Get(s.First, s.ID)
		if !isRead && !isBegun && (s.IsComplete() || c.saved.Start <= s.First && s.First < c.saved.Copied) {
			unreadable = append(unreadable, s)
		}
	}
	if len(unreadable) > 0 && !a.hasNamedUnreadable {
		a.hasNamedUnreadable = true
		a.o.Log.Warn("a remote segment that the catalog has lost cannot be read, so its records are not served; put its objects back",
			"partition", a.name.String(), "manifest", a.o.Bucket.Keys(unreadable[0].Segment()).Manifest, "segments", len(unreadable))
	}
	return unreadable
}

// latestStored returns the stored segment with the highest offset, and the most recently uploaded
// segment. One of the two contains the partition's newest record.
func (a *attempt) latestStored(ctx context.Context) ([]tiered.Segment, error) {
	objects, err := a.list(ctx)
	if err != nil {
		return nil, err
	}
	complete := slices.DeleteFunc(objects.Segments, func(s *inventory.Stored) bool { return !s.IsComplete() })
	if len(complete) == 0 {
		return nil, nil
	}
	highest := slices.MaxFunc(complete, func(a, b *inventory.Stored) int { return cmp.Compare(a.First, b.First) })
	latest := slices.MaxFunc(complete, func(a, b *inventory.Stored) int { return a.Modified.Compare(b.Modified) })
	segments, err := a.describe(ctx, []*inventory.Stored{highest, latest})
	if err == nil && len(segments) < 2 {
		err = errors.New("the manifest of the last segment cannot be used")
	}
	return segments, err
}

// record adds segments that were found in the remote store to the remote log metadata, marked as
// completely uploaded. It skips those that are already marked so.
func (a *attempt) record(ctx context.Context, segments ...tiered.Segment) error {
	view, err := a.o.Catalog.View(a.name)
	if err != nil {
		return err
	}
	return inventory.InParallel(ctx, len(segments), requestsAtOnce, func(ctx context.Context, i int) error {
		s := segments[i]
		recorded, found := view.Get(s.First, s.ID)
		if found && recorded.State == tiered.CopyFinished {
			return nil
		}
		if !found {
			s.State = tiered.CopyStarted
			if err := a.o.Catalog.Add(ctx, s); err != nil {
				return err
			}
		}
		s.State = tiered.CopyFinished
		return a.o.Catalog.Update(ctx, s)
	})
}

// recordMissing adds segments that were found in the remote store to __remote_log_metadata, where
// they fill gaps. It returns the updated metadata.
//
// A segment whose leader epochs do not match the given history comes from a diverged replica. It is
// not added, because retention would then delete it from the store.
func (a *attempt) recordMissing(
	ctx context.Context, view catalog.View, history catalog.Lineage, found []tiered.Segment,
) (catalog.View, error) {
	missing := slices.DeleteFunc(slices.Clone(found), func(s tiered.Segment) bool {
		end, _ := view.CopiedEnd(history, max(s.First, history.Start))
		return end >= history.ValidEnd(s)
	})
	if err := a.record(ctx, missing...); err != nil {
		return view, err
	}
	if len(missing) > 0 {
		a.o.Log.Info("recorded remote segments that the catalog had lost", "partition", a.name.String(), "segments", len(missing))
	}
	return a.o.Catalog.View(a.name)
}

// stateAt downloads the leader epochs and the producer state for an offset in the remote segment s.
// Remote segments can overlap, so the download may use another segment that contains the same
// record.
func (a *attempt) stateAt(ctx context.Context, s tiered.Segment, offset int64) (log.RemoteState, error) {
	if err := a.takeSlot(ctx); err != nil {
		return log.RemoteState{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return a.o.StateAt(ctx, a.Log, offset, epochAt(s, offset))
}

// savedStart returns the partition's log start offset according to the backup in the remote store.
// While the topic is being restored, it returns the offset that the restore has chosen.
//
// After an unclean election, the backup can describe diverging logs of one partition. The leader
// epochs in the history argument select the right one.
func (a *attempt) savedStart(ctx context.Context, history catalog.Lineage) (int64, error) {
	if a.Restore {
		return a.RestoreStart, nil
	}
	saved, err := a.backup.get(ctx, a.began)
	return savedStartOf(saved.Files, a.name, history), err
}
