package owner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/objstore"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// Older releases write no token and answer no applicant. People try an upgrade on a copy, so a copy of such a cluster is recognized by
// what the original does write: segments and backups.

const (
	// listedSegments is the size up to which a whole partition is listed.
	listedSegments = 1000
	// longestBackupWait limits the wait for the next backup of an older release.
	longestBackupWait = 2 * time.Minute
)

// olderWatch is what a process has seen of an older release while the claim had one version.
type olderWatch struct {
	version  string
	compared bool  // the store has no newer segments
	behind   error // it lasts until a tool replaces the claim
	backup   time.Time
	backups  int // how many different ones it has seen
	until    time.Time
}

func (e *Evidence) watchOf(version string) *olderWatch {
	if e.older.version != version {
		e.older = olderWatch{version: version}
	}
	return &e.older
}

// compareOnce lists segments only once for a version of the claim.
func (e *Evidence) compareOnce(ctx context.Context, version string) error {
	w := e.watchOf(version)
	if w.compared || w.behind != nil {
		return w.behind
	}
	views, err := e.views(ctx)
	if err != nil {
		return err
	}
	err = CheckNewestSegments(ctx, e.Bucket, views, func(ctx context.Context, p tiered.Partition) (catalog.View, error) {
		if err := e.Catalog.Sync(ctx, p); err != nil {
			return catalog.View{}, err
		}
		return e.Catalog.View(p)
	})
	w.compared = err == nil
	if errors.Is(err, ErrBehind) {
		w.behind = err
	}
	return err
}

// checkOlderRelease returns nil unless an older release has gone on in the store without this cluster, or still writes the backup of this
// broker. This process writes none before it is a writer.
func (e *Evidence) checkOlderRelease(ctx context.Context, claim Claim) error {
	w := e.watchOf(claim.Version)
	if w.behind != nil {
		return w.behind
	}
	key := claim.Cluster.Key(e.Bucket.Prefix(), fmt.Sprintf("broker-%d.json.gz", e.Broker))
	backup, err := modified(ctx, e.Bucket.Store(), key)
	if err != nil {
		return err
	}
	if !claim.Token.IsZero() {
		// Only a backup that is newer than the claim can be from a release that was rolled back to.
		claimed, err := modified(ctx, e.Bucket.Store(), e.Bucket.Prefix()+ClaimName)
		if err != nil || !backup.After(claimed) {
			return err
		}
	}
	err = e.compareOnce(ctx, claim.Version)
	if err != nil {
		return err
	}
	if !backup.Equal(w.backup) {
		w.backup = backup
		w.backups++
		w.until = time.Now().Add(min(e.BackupInterval*3/2+time.Second, longestBackupWait))
	}
	// The second one may be the last request of this broker's former process, which has arrived late.
	if w.backups > 2 {
		w.behind = fmt.Errorf("%w: another broker with the id %d keeps writing %s in %s; if it has stopped for good, restart this one",
			ErrBehind, e.Broker, key, e.Bucket.Store())
		return w.behind
	}
	if time.Now().Before(w.until) {
		return ErrWaiting
	}
	return nil
}

// modified returns when an object was written, by the clock of the store. It is zero if there is none.
func modified(ctx context.Context, store objstore.Store, key string) (time.Time, error) {
	object, err := objstore.Find(ctx, store, key)
	if err != nil && !errors.Is(err, objstore.ErrNotFound) {
		return time.Time{}, fmt.Errorf("listing %s: %w", store, err)
	}
	return object.Modified, nil
}

// CheckNewestSegments returns ErrBehind if the store has gone on after the last segment that a cluster knows. It looks at the partitions
// that were copied last. current returns a view with all that was committed before the call.
func CheckNewestSegments(ctx context.Context, bucket *layout.Bucket, views []catalog.View,
	current func(context.Context, tiered.Partition) (catalog.View, error),
) error {
	last := func(v catalog.View) tiered.Segment { return v.At(v.Len() - 1) }
	// A restore names no broker, and may have left segments out on purpose.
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
		// Other brokers of the cluster may have copied it meanwhile, and even deleted it.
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

// newestSegment returns the segment whose manifest was written last below a prefix, or the zero value.
func newestSegment(ctx context.Context, bucket *layout.Bucket, prefix string) (newest tiered.Segment, err error) {
	var written time.Time
	for object, err := range bucket.Store().List(ctx, prefix) {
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
