package owner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/internal/storage/objstore"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// Operators often test an upgrade on a clone of their cluster. The clone must not write to the
// remote store while the original cluster still runs. Normally owner.json in the store shows
// whether the original is running, but older releases do not record that there. So the code in this
// file looks for other signs of life in the store: new segments and new backups.

const (
	// listedSegments limits the cost of searching the remote store for unknown segments. If a
	// partition has more segments than this, the search looks only for a segment that starts right
	// after the last known one.
	listedSegments = 1000
	// longestBackupWait limits how long to watch the store for a new backup, which would show that
	// a cluster with an older release still runs.
	longestBackupWait = 2 * time.Minute
	// fencingTime is how long a controller takes to fence a dead broker, with the default session
	// timeout. After a clone of a cluster starts, its metadata lists the original's brokers as
	// running for this long.
	fencingTime = 10 * time.Second
)

// olderWatch collects the signs that an older gregor release is using the remote store. It is reset
// whenever the store's owner.json changes.
type olderWatch struct {
	version string
	// wasUsed is set if an older release may have written to the remote store since owner.json last
	// changed.
	wasUsed bool
	// compared is true once a check has found no segments in the remote store that are newer than
	// those in __remote_log_metadata.
	compared bool
	// behind caches ErrBehind if the remote store has segments that this cluster does not know. The
	// error lasts until a tool rewrites the store's owner.json.
	behind error

	backups map[int32]time.Time // modification time of each broker's backup at the last listing
	changes map[int32]int       // by broker, the backup writes that did not come from this cluster
	silence silence
}

func (e *Evidence) watchOf(version string) *olderWatch {
	if e.older.version != version {
		e.older = olderWatch{version: version, changes: map[int32]int{}}
	}
	return &e.older
}

// compareOnce returns ErrBehind if the remote store has newer segments than this cluster knows of.
// A result of nil or ErrBehind is cached for the given version of the store's owner.json.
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

// checkOlderRelease returns an error if a cluster that runs an older gregor release may be using
// the remote store. The signs are segments that this cluster does not know, and recently written
// backups.
func (e *Evidence) checkOlderRelease(ctx context.Context, claim Claim, failedReadings int) error {
	w := e.watchOf(claim.Version)
	if w.behind != nil {
		return w.behind
	}
	last, err := e.watchBackups(ctx, w, claim.Cluster)
	if err != nil {
		w.silence.restart()
		return err
	}
	if !w.wasUsed {
		w.wasUsed, err = e.mayHaveUsedStore(ctx, claim, last)
		if err != nil || !w.wasUsed {
			return err
		}
	}
	if err := e.compareOnce(ctx, claim.Version); err != nil {
		return err
	}
	if err := e.checkSilence(w, failedReadings); err != nil {
		return err
	}
	return e.checkAgeOfFiles(ctx, last.Modified)
}

// mayHaveUsedStore reports whether an older gregor release may have written to the remote store, as
// happens after a downgrade. Older releases do not record their activity in the store's owner.json.
func (e *Evidence) mayHaveUsedStore(ctx context.Context, claim Claim, lastBackup objstore.Object) (bool, error) {
	if claim.Token.IsZero() || e.hasRolledBackWriter(claim) {
		return true, nil
	}
	if lastBackup.Key == "" {
		return false, nil
	}
	return e.IsOlderBackup(ctx, e.Bucket.Store(), lastBackup.Key)
}

func (e *Evidence) hasRolledBackWriter(claim Claim) bool {
	return slices.ContainsFunc(claim.writers, func(w Process) bool { return e.runsOlderRelease(w.Broker) })
}

// runsOlderRelease reports whether the given broker is another live broker of this cluster, and
// runs an older gregor release. Such a broker writes backups to the remote store without being
// listed in owner.json.
func (e *Evidence) runsOlderRelease(broker int32) bool {
	b := e.Image().Broker(broker)
	return broker != e.Self.Broker && b != nil && !b.Fenced && !b.HonoursProtection()
}

// watchBackups lists the brokers' backups in the remote store, records which have changed since the
// previous call, and returns the newest. A changed backup suggests that another cluster is using
// the store. All brokers are checked, because some brokers of that cluster may be down.
func (e *Evidence) watchBackups(ctx context.Context, w *olderWatch, cluster Cluster) (last objstore.Object, err error) {
	// Measure how slow the store is, because a slow store requires a longer wait for new backups.
	// Start at the end of the previous listing, to include the read of owner.json since then.
	began := cmp.Or(w.silence.lastRead, time.Now())
	prefix := cluster.Key(e.Bucket.Prefix(), "broker-")
	backups := map[int32]time.Time{}
	for object, err := range objstore.List(ctx, e.Bucket.Store(), prefix) {
		if err != nil {
			return last, fmt.Errorf("listing %s: %w", e.Bucket.Store(), err)
		}
		var broker int32
		if _, err := fmt.Sscanf(strings.TrimPrefix(object.Key, prefix), "%d.json.gz", &broker); err != nil {
			continue
		}
		backups[broker] = object.Modified
		if object.Modified.After(last.Modified) {
			last = object
		}
	}
	for broker, written := range backups {
		if e.runsOlderRelease(broker) {
			delete(w.changes, broker)
		} else if w.backups != nil && !written.Equal(w.backups[broker]) {
			w.changes[broker]++
			w.silence.restart()
		}
	}
	w.backups = backups
	w.silence.noteReading(began, nil)
	return last, nil
}

// checkSilence guards against this cluster being a clone whose original still runs. A running
// original would keep writing backups to the remote store. So checkSilence returns nil only once
// the backups have been unchanged for long enough. Each outage of the store restarts the wait,
// because the outage may have kept the original from writing a backup.
func (e *Evidence) checkSilence(w *olderWatch, failedReadings int) error {
	if len(w.backups) == 0 {
		return nil
	}
	wait := e.BackupInterval*3/2 + time.Second
	for _, broker := range slices.Sorted(maps.Keys(w.backups)) {
		// A backup that was rewritten only once does not prove that its broker is running. It may
		// be the delayed last write of a broker that has stopped.
		if w.changes[broker] > 1 {
			return fmt.Errorf("%w: a broker with the id %d that does not run in this cluster keeps writing its backup in %s; "+
				"if it has stopped for good, restart this one", ErrBehind, broker, e.Bucket.Store())
		}
		if e.runsOlderRelease(broker) {
			wait = max(wait, e.BackupInterval+fencingTime)
		}
	}
	if !w.silence.hasLasted(fmt.Sprint("the backups since failure ", failedReadings), min(wait, longestBackupWait)) {
		return ErrWaiting
	}
	return nil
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

// CheckNewestSegments returns ErrBehind if the remote store has a newer segment than this cluster
// knows of. Each view lists the known segments of one partition. Only the partitions with the most
// recent uploads are checked.
//
// The last argument is a function that refreshes a partition's view. Its result must reflect
// everything that was committed to __remote_log_metadata before it was called.
func CheckNewestSegments(ctx context.Context, bucket *layout.Bucket, views []catalog.View,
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
