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

// These errors explain why a broker does not claim a free prefix.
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

// Evidence decides whether a prefix without a claim or without running writers belongs to this
// cluster. A prefix may also look unclaimed because this broker has a wrong address, because a
// directory is not mounted, or because the owner runs Apache Kafka, which writes no claim.
type Evidence struct {
	Bucket  *layout.Bucket
	Catalog Catalog
	Image   func() *metadata.Image
	Self    Process
	// AwaitMetadata returns when Image is current. It fails on a broker that is cut off from the
	// controllers.
	AwaitMetadata func(context.Context) error
	// Registered is the same function as [Options.Registered].
	Registered func(Process) bool
	// BackupInterval is how often this broker writes its backup.
	BackupInterval time.Duration
	// IsOlderBackup reports whether the backup file at key was written by an older release.
	IsOlderBackup func(ctx context.Context, store objstore.Store, key string) (bool, error)

	older olderWatch // needs no lock, because the Guard serializes its calls
}

// Past records whether a process was allowed to write to the store when it last found a claim
// there.
type Past int

// These are the values of Past.
const (
	SawNoClaim Past = iota
	WasWriter
	WasReader
)

// MayClaim returns an error if this broker must not claim the free prefix. Otherwise it reports
// whether the cluster already has segments below the prefix.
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
	// Without segments, nothing shows which store is the right store, so only one designated broker
	// may claim. Otherwise a broker with a wrong address would claim a second store, and upload
	// segments that the other brokers cannot read.
	first := firstToClaim(e.Image())
	if first != e.Self.Broker {
		return false, fmt.Errorf("%w: broker %d does that, and this broker does not find %s in %s; all brokers need the same store",
			ErrNotYet, first, e.Bucket.Prefix()+ClaimName, store)
	}
	return false, nil
}

// MayResume returns an error if this process must not replace the writers of a claim, which have
// stopped or do not answer. The caller has verified that the catalog contains the claim's token.
func (e *Evidence) MayResume(ctx context.Context, claim Claim, past Past, failedReadings int) error {
	if claim.Token.IsZero() {
		return e.checkOlderRelease(ctx, claim, failedReadings)
	}
	if !claim.HadWriters() {
		// A tool wrote this claim, so the operator has chosen this cluster. The first writer must
		// still have current metadata, or it would reject the other brokers.
		return e.reachControllers(ctx)
	}
	if err := e.checkNotClone(ctx, claim, past); err != nil {
		return err
	}
	if err := e.checkStoreIsCurrent(ctx, claim); err != nil {
		return err
	}
	return e.checkOlderRelease(ctx, claim, failedReadings)
}

func (e *Evidence) reachControllers(ctx context.Context) error {
	if err := e.AwaitMetadata(ctx); err != nil {
		return fmt.Errorf("%w: this broker cannot confirm that its metadata is current: %v", ErrNotYet, err)
	}
	return nil
}

// checkNotClone returns an error if this broker may be a clone of a broker of the owner. It is like
// checkFiles, but allows for a claim that was deleted and recreated, and does not list all writers
// yet. A former writer whose catalog contains the new token is not a clone. However, another
// process may have taken over its broker id, which only the controllers can tell.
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

// checkStoreIsCurrent returns ErrOtherStore if the store is an outdated copy of the real bucket.
// Such a bucket has a valid token, and its writers never answer because they use the real bucket.
// It is recognized by lacking the newest segment uploaded since that token.
func (e *Evidence) checkStoreIsCurrent(ctx context.Context, claim Claim) error {
	loading, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = e.Catalog.Loaded(loading) // best effort: one offline catalog partition must not block all uploads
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

// views waits until the catalog is loaded, and returns the views of all partitions.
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

// checkSegments returns nil if the store contains the catalog's segments, and this cluster is their
// owner. Knowing the segments is not enough: a read-only restore, a former owner and a clone also
// know them, and the marker objects may have been deleted together with the claim.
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
	return e.compareOnce(ctx, "")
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

// checkLastWriter returns an error if the newest backup belongs to another cluster. Only an owner
// writes backups, so that cluster's claim must have been deleted. This cluster knows the segments
// from a read-only restore or from earlier ownership, and must not apply its own retention to them.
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

// checkUnused returns an error if the prefix has segments, and the cluster knows none of their
// topics.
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

// firstToClaim returns the broker that claims the prefix while the cluster has no segments. It
// skips Apache Kafka brokers, which never write a claim.
func firstToClaim(image *metadata.Image) int32 {
	isOurs := func(b *metadata.Broker) bool {
		if b == nil || b.Fenced {
			return false
		}
		_, reports := b.Features[logreport.Feature]
		return reports
	}
	// Prefer a leader of the catalog's topic. While a cluster starts, leaders change less often
	// than the set of running brokers.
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
