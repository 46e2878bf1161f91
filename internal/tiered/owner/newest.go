package owner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/storage/objstore"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// listedSegments limits the cost of searching the remote store for unknown segments. If a partition
// has more segments than this, the search looks only for a segment that starts right after the last
// known one.
const listedSegments = 1000

// compareOnce returns ErrBehind if the remote store has newer segments than this cluster knows of.
// A result of nil or ErrBehind is cached.
func (e *Evidence) compareOnce(ctx context.Context) error {
	if e.compared {
		return e.behind
	}
	views, err := e.views(ctx)
	if err != nil {
		return err
	}
	err = checkNewestSegments(ctx, e.Bucket, views, func(ctx context.Context, p tiered.Partition) (catalog.View, error) {
		if err := e.Catalog.Sync(ctx, p); err != nil {
			return catalog.View{}, err
		}
		return e.Catalog.View(p)
	})
	if err == nil || errors.Is(err, ErrBehind) {
		e.compared, e.behind = true, err
	}
	return err
}

// modified returns an object's modification time according to the store, or zero if the object does
// not exist.
func modified(ctx context.Context, store objstore.Store, key string) (time.Time, error) {
	object, err := objstore.Find(ctx, store, key)
	if err != nil && !errors.Is(err, objstore.ErrNotFound) {
		return time.Time{}, fmt.Errorf("listing %s: %w", store, err)
	}
	return object.Modified, nil
}

// checkNewestSegments returns ErrBehind if the remote store has a newer segment than this cluster
// knows of. Each view lists the known segments of one partition. Only the partitions with the most
// recent uploads are checked.
//
// The last argument is a function that refreshes a partition's view. Its result must reflect
// everything that was committed to __remote_log_metadata before it was called.
func checkNewestSegments(ctx context.Context, bucket *layout.Bucket, views []catalog.View,
	current func(context.Context, tiered.Partition) (catalog.View, error),
) error {
	last := func(v catalog.View) tiered.Segment { return v.At(v.Len() - 1) }
	// Skip partitions whose last segment was recorded by a restore (broker id -1). A restore may
	// omit later segments on purpose, so finding them in the store would not prove that another
	// cluster is writing.
	views = slices.DeleteFunc(slices.Clone(views), func(v catalog.View) bool { return v.Len() == 0 || last(v).Broker < 0 })
	slices.SortFunc(views, func(a, b catalog.View) int { return cmp.Compare(last(b).EventMs, last(a).EventMs) })
	for _, view := range views[:min(len(views), sampledSegments)] {
		p := view.Partition()
		folder := fmt.Sprintf("%s%d/", bucket.TopicPrefix(p.Topic, p.TopicID), p.Index)
		if view.Len() > listedSegments {
			folder += fmt.Sprintf("%020d", last(view).Last+1)
		}
		newest, err := newestSegment(ctx, bucket, folder)
		if err != nil {
			return err
		}
		if newest.First <= last(view).Last {
			continue
		}
		// Refresh the view: another broker of this cluster may have uploaded the segment in the
		// meantime, and even deleted it again.
		view, err = current(ctx, p)
		if err != nil {
			return err
		}
		if view.Len() > 0 && newest.First > last(view).Last {
			return fmt.Errorf("%w: %s has a segment of %s at offset %d, which is newer than all that this cluster knows",
				ErrBehind, bucket.Store(), p, newest.First)
		}
	}
	return nil
}

// newestSegment returns the most recently uploaded segment under a key prefix, or the zero value if
// there is none. It compares the modification times of the segments' manifests.
func newestSegment(ctx context.Context, bucket *layout.Bucket, prefix string) (newest tiered.Segment, err error) {
	var written time.Time
	for object, err := range objstore.List(ctx, bucket.Store(), prefix) {
		if err != nil {
			return newest, fmt.Errorf("listing %s: %w", bucket.Store(), err)
		}
		s, kind, isSegment := bucket.ParseKey(object.Key)
		if isSegment && kind == layout.ManifestObject && !object.Modified.Before(written) {
			newest = s
			written = object.Modified
		}
	}
	return newest, nil
}
