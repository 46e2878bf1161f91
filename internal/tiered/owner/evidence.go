package owner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/logreport"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

const (
	sampledSegments = 16
	sampledObjects  = 1000
)

// These errors explain why a broker does not take ownership of a prefix in the remote store,
// although no owner is recorded there.
var (
	ErrOtherStore = errors.New("the store does not have the segments of this cluster")
	ErrNotYet     = errors.New("the cluster has not claimed its place in the store yet")
)

// Catalog provides the remote segments that the cluster has recorded.
type Catalog interface {
	Loaded(ctx context.Context) error
	Sync(ctx context.Context, p tiered.Partition) error
	Partitions() []tiered.Partition
	View(p tiered.Partition) (catalog.View, error)
}

// Evidence decides whether this cluster may start to write below a prefix of the remote store. It
// is asked if the prefix has no owner.json, or if none of the brokers listed in that object is
// running.
//
// A missing owner.json does not prove that the prefix is free. This broker may have a wrong
// address, a directory may not be mounted, or the owner may run Apache Kafka, which writes no such
// object.
type Evidence struct {
	Bucket  *layout.Bucket
	Catalog Catalog
	Image   func() *metadata.Image
	Self    Process
	// AwaitMetadata blocks until this broker's cluster metadata is up to date. It fails if the
	// broker cannot reach the controllers.
	AwaitMetadata func(context.Context) error
	// Registered reports whether a process is the one that is currently registered under its broker
	// id.
	Registered func(Process) bool

	// compared is true once compareOnce has a lasting result, which is in behind. They need no
	// lock, because the Guard never calls Evidence concurrently.
	compared bool
	behind   error
}

// Past records whether this process had write access to the remote store when it last read the
// store's owner.json.
type Past int

// These values record what this process has learned from the remote store's owner.json:
//   - SawNoClaim: it has never found the object.
//   - WasWriter: at the last read, the object allowed it to write to the store.
//   - WasReader: at the last read, the object allowed it only to read.
const (
	SawNoClaim Past = iota
	WasWriter
	WasReader
)

// MayClaim is called when the cluster's prefix in the remote store has no owner.json. It returns an
// error if this broker must not create that object, which would make its cluster the owner.
// Otherwise it reports whether the cluster already has segments there.
func (e *Evidence) MayClaim(ctx context.Context, cluster Cluster, past Past) (hasSegments bool, err error) {
	store := e.Bucket.Store()
	marker := cluster.Key(e.Bucket.Prefix(), ReadOnlyName)
	_, _, err = store.Load(ctx, marker)
	if err == nil {
		return false, fmt.Errorf("%w: %s in %s says that this cluster was restored with --read-only", ErrNotOwner, marker, store)
	}
	if !errors.Is(err, objstore.ErrNotFound) {
		return false, fmt.Errorf("reading %s in %s: %w", marker, store, err)
	}
	views, err := e.views(ctx)
	if err != nil {
		return false, err
	}
	if segments := lastFinished(views); len(segments) > 0 {
		return true, e.checkSegments(ctx, cluster, past, segments)
	}
	err = e.checkUnused(ctx)
	if err != nil {
		return false, err
	}
	// The cluster has no remote segments yet, so a broker cannot verify that it is connected to the
	// right store. Let only one designated broker create owner.json. Otherwise a broker with a
	// wrong address would start to use a second store, and upload segments that the other brokers
	// cannot read.
	first := firstToClaim(e.Image())
	if first != e.Self.Broker {
		return false, fmt.Errorf("%w: broker %d does that, and this broker does not find %s in %s; all brokers need the same store",
			ErrNotYet, first, e.Bucket.Prefix()+ClaimName, store)
	}
	return false, nil
}

// MayResume returns nil if this process may take over writing to the remote store. It is called
// when the processes that owner.json lists as writers have stopped or do not answer. The caller
// must have verified that this cluster's __remote_log_metadata contains the ownership token from
// owner.json.
func (e *Evidence) MayResume(ctx context.Context, claim Claim, past Past) error {
	if claim.Token.IsZero() {
		// Without a token and a list of writers, a clone cannot be told from its original, which
		// may still run. Only the operator knows which of the two this cluster is.
		if err := e.refuseCopy(ctx, errNoToken); err != nil {
			return err
		}
		return e.compareOnce(ctx)
	}
	if !claim.HadWriters() {
		// No broker has written to the store under this owner.json. A tool created it, so the
		// operator has chosen this cluster as the owner. The first broker with write access decides
		// whether the other brokers get access too. With stale metadata it could wrongly refuse
		// them, so get current metadata first.
		return e.reachControllers(ctx)
	}
	if err := e.checkNotClone(ctx, claim, past); err != nil {
		return err
	}
	return e.checkStoreIsCurrent(ctx, claim)
}

func (e *Evidence) reachControllers(ctx context.Context) error {
	if err := e.AwaitMetadata(ctx); err != nil {
		return fmt.Errorf("%w: this broker cannot confirm that its metadata is current: %v", ErrNotYet, err)
	}
	return nil
}

// checkNotClone returns an error if this broker may be running on copied log directories. The
// broker passes if owner.json in the remote store lists an earlier process that ran on the same
// files.
//
// If owner.json was deleted and recreated, it may no longer list that process. So the broker also
// passes if both of these hold:
//   - This process had write access when it last read owner.json.
//   - The controllers confirm that no other process has taken over its broker id.
//
// The caller has already checked that this cluster knows the ownership token in owner.json.
func (e *Evidence) checkNotClone(ctx context.Context, claim Claim, past Past) error {
	refusal := e.checkFiles(ctx, claim)
	if refusal == nil || past != WasWriter {
		return refusal
	}
	if err := e.reachControllers(ctx); err != nil {
		return err
	}
	if e.Registered(e.Self) {
		return nil
	}
	return refusal
}

// checkStoreIsCurrent returns ErrOtherStore if this broker is connected to an outdated copy of the
// cluster's bucket.
//
// owner.json cannot reveal that: in a copy it looks as if the cluster's brokers had simply stopped.
// So the check looks for the cluster's newest remote segment, which an outdated copy lacks. If the
// ownership token in owner.json was renewed after that segment's upload, the bucket is recent
// enough, and the check is skipped.
func (e *Evidence) checkStoreIsCurrent(ctx context.Context, claim Claim) error {
	loading, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	// Wait briefly for __remote_log_metadata to be read, but continue anyway. One offline partition
	// of that topic must not block all uploads.
	_ = e.Catalog.Loaded(loading)
	segments := lastFinished(e.loadedViews())
	if len(segments) == 0 {
		return nil
	}
	newest := slices.MaxFunc(segments, func(a, b tiered.Segment) int { return cmp.Compare(a.EventMs, b.EventMs) })
	if newest.EventMs <= claim.moved.UnixMilli() {
		return nil
	}
	key := e.Bucket.Keys(newest).Manifest
	written, err := modified(ctx, e.Bucket.Store(), key)
	if err == nil && written.IsZero() {
		return fmt.Errorf("%w: %s lacks %s, and may be an old copy of the cluster's store", ErrOtherStore, e.Bucket.Store(), key)
	}
	return err
}

// views waits until this broker has read __remote_log_metadata, and returns the remote segments of
// every tiered partition.
func (e *Evidence) views(ctx context.Context) ([]catalog.View, error) {
	err := e.Catalog.Loaded(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: this broker has not read %s: %v", ErrNotYet, ident.RemoteLogTopic, err)
	}
	return e.loadedViews(), nil
}

func (e *Evidence) loadedViews() []catalog.View {
	var views []catalog.View
	for _, p := range e.Catalog.Partitions() {
		if view, err := e.Catalog.View(p); err == nil {
			views = append(views, view)
		}
	}
	return views
}

// lastFinished returns the newest finished segment of each partition.
func lastFinished(views []catalog.View) []tiered.Segment {
	var segments []tiered.Segment
	for _, view := range views {
		for i := view.Len() - 1; i >= 0; i-- {
			if s := view.At(i); s.State == tiered.CopyFinished {
				segments = append(segments, s)
				break
			}
		}
	}
	return segments
}

// checkSegments decides whether this cluster may recreate a missing owner.json. It returns nil if
// the remote store has the segments that this cluster knows of, and this cluster owns them.
//
// Ownership needs its own checks, because three kinds of clusters know the segments without owning
// them: a former owner, a clone of the owner, and a cluster restored with --read-only. The store
// alone may not reveal these cases, since other objects may have been deleted along with
// owner.json.
func (e *Evidence) checkSegments(ctx context.Context, cluster Cluster, past Past, segments []tiered.Segment) error {
	var manifests []string
	for _, s := range segments[:min(len(segments), sampledSegments)] {
		manifests = append(manifests, e.Bucket.Keys(s).Manifest)
	}
	if err := e.findOne(ctx, manifests); err != nil {
		return err
	}
	if err := e.checkLastWriter(ctx, cluster); err != nil {
		return err
	}
	missing := fmt.Errorf("%w: %s has no %s", ErrNotOwner, e.Bucket.Store(), e.Bucket.Prefix()+ClaimName)
	switch {
	case past == WasWriter:
		return nil
	case past == WasReader:
		return fmt.Errorf("%w, but the last one was not this cluster's", missing)
	case !slices.ContainsFunc(segments, func(s tiered.Segment) bool { return s.Broker >= 0 }):
		return fmt.Errorf("%w, but this cluster has its segments only from a restore", missing)
	}
	return e.compareOnce(ctx)
}

func (e *Evidence) findOne(ctx context.Context, keys []string) error {
	store := e.Bucket.Store()
	for _, key := range keys {
		body, err := store.Get(ctx, key, 0, 1)
		if err == nil {
			return body.Close()
		}
		if !errors.Is(err, objstore.ErrNotFound) {
			return fmt.Errorf("reading %s in %s: %w", key, store, err)
		}
	}
	return fmt.Errorf("%w: %s has neither %s nor %s", ErrOtherStore, store, e.Bucket.Prefix()+ClaimName, keys[0])
}

// checkLastWriter returns an error if another cluster wrote the newest backup in the remote store.
// Only the store's owner writes backups, so this identifies the owner when owner.json is missing.
//
// Without the check, a former owner or a cluster restored as read-only could take over the store.
// Its retention would then delete the real owner's segments.
func (e *Evidence) checkLastWriter(ctx context.Context, cluster Cluster) error {
	store := e.Bucket.Store()
	prefix := e.Bucket.Prefix()
	var newest objstore.Object
	for object, err := range objstore.List(ctx, store, prefix+ClustersFolder) {
		if err != nil {
			return fmt.Errorf("listing %s: %w", store, err)
		}
		if path.Base(object.Key) != ReadOnlyName && !object.Modified.Before(newest.Modified) {
			newest = object
		}
	}
	if newest.Key != "" && !strings.HasPrefix(newest.Key, cluster.Key(prefix, "")) {
		return fmt.Errorf("%w: %s has no %s, but another cluster has written %s", ErrNotOwner, store, prefix+ClaimName, newest.Key)
	}
	return nil
}

// checkUnused returns an error if another cluster seems to use this cluster's key prefix in the
// remote store. That is assumed if the prefix has segments, and they all belong to topics that this
// cluster does not know.
func (e *Evidence) checkUnused(ctx context.Context) error {
	known := map[metadata.UUID]bool{}
	for _, p := range e.Catalog.Partitions() {
		known[p.TopicID] = true
	}
	image := e.Image()
	foreign := ""
	listed := 0
	for object, err := range objstore.List(ctx, e.Bucket.Store(), e.Bucket.Prefix()) {
		if err != nil {
			return fmt.Errorf("listing %s: %w", e.Bucket.Store(), err)
		}
		s, _, isSegment := e.Bucket.ParseKey(object.Key)
		if isSegment {
			if known[s.Partition.TopicID] || image.TopicByID(s.Partition.TopicID) != nil {
				return nil
			}
			foreign = object.Key
		}
		if !strings.HasPrefix(object.Key, e.Bucket.Prefix()+Folder) {
			listed++
		}
		if listed == sampledObjects {
			break
		}
	}
	if foreign != "" {
		return fmt.Errorf("%w: %s has segments of topics that this cluster does not know, such as %s",
			ErrNotOwner, e.Bucket.Store(), foreign)
	}
	return nil
}

// firstToClaim chooses the broker that may create owner.json, the object that marks a prefix of the
// remote store as this cluster's. The choice applies while the cluster has no remote segments.
// Apache Kafka brokers never write the object, so they are not chosen.
func firstToClaim(image *metadata.Image) int32 {
	isOurs := func(b *metadata.Broker) bool {
		if b == nil || b.Fenced {
			return false
		}
		_, reports := b.Features[logreport.Feature]
		return reports
	}
	// Prefer a broker that leads a partition of __remote_log_metadata. While a cluster starts,
	// leaders change less often than the set of running brokers.
	if topic := image.Topic(ident.RemoteLogTopic); topic != nil {
		for _, p := range topic.Partitions {
			if isOurs(image.Broker(p.Leader)) {
				return p.Leader
			}
		}
	}
	for b := range image.Brokers() {
		if isOurs(b) {
			return b.ID
		}
	}
	return metadata.NoLeader
}
