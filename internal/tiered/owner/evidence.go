package owner

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"gregor/internal/logreport"
	"gregor/internal/metadata"
	"gregor/internal/objstore"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

const (
	sampledSegments = 16
	sampledObjects  = 1000
)

// Why a broker does not claim a free prefix.
var (
	ErrOtherStore = errors.New("the store does not have the segments of this cluster")
	ErrNotYet     = errors.New("the cluster has not claimed its place in the store yet")
)

// Catalog has the remote segments of the cluster.
type Catalog interface {
	Loaded(ctx context.Context) error
	Partitions() []tiered.Partition
	View(p tiered.Partition) (catalog.View, error)
}

// Evidence decides whether a prefix without a claim is this cluster's. It may also look free because this broker has a wrong
// address, because a directory is not mounted, or because its owner is a cluster of Apache Kafka, which writes no claim.
type Evidence struct {
	Bucket  *layout.Bucket
	Catalog Catalog
	Image   func() *metadata.Image
	Broker  int32
}

// MayClaim is for [Options].
func (e Evidence) MayClaim(ctx context.Context, cluster Cluster) error {
	store := e.Bucket.Store()
	marker := cluster.Key(e.Bucket.Prefix(), ReadOnlyName)
	_, _, err := store.Load(ctx, marker)
	if err == nil {
		return fmt.Errorf("%w: %s in %s says that this cluster was restored with --read-only", ErrNotOwner, marker, store)
	}
	if !errors.Is(err, objstore.ErrNotFound) {
		return fmt.Errorf("reading %s in %s: %w", marker, store, err)
	}
	err = e.Catalog.Loaded(ctx)
	if err != nil {
		return fmt.Errorf("%w: this broker has not read %s: %v", ErrNotYet, tiered.MetadataTopic, err)
	}
	manifests := e.sampleManifests()
	if len(manifests) > 0 {
		if err := e.findOne(ctx, manifests); err != nil {
			return err
		}
		return e.checkLastWriter(ctx, cluster)
	}
	err = e.checkUnused(ctx)
	if err != nil {
		return err
	}
	// No segment tells yet which store is the cluster's. If each broker claimed its own, one with a wrong address would copy
	// segments to where the others cannot read them.
	first := firstToClaim(e.Image())
	if first != e.Broker {
		return fmt.Errorf("%w: broker %d does that, and this broker does not find %s in %s; all brokers need the same store",
			ErrNotYet, first, e.Bucket.Prefix()+ClaimName, store)
	}
	return nil
}

// sampleManifests returns the keys of the newest finished segments of some partitions.
func (e Evidence) sampleManifests() []string {
	var keys []string
	for _, p := range e.Catalog.Partitions() {
		view, err := e.Catalog.View(p)
		if err != nil {
			continue
		}
		for i := view.Len() - 1; i >= 0; i-- {
			s := view.At(i)
			if s.State == tiered.CopyFinished {
				keys = append(keys, e.Bucket.Keys(s).Manifest)
				break
			}
		}
		if len(keys) == sampledSegments {
			break
		}
	}
	return keys
}

func (e Evidence) findOne(ctx context.Context, keys []string) error {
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

// checkLastWriter returns an error if another cluster was the last to write its backup, which only an owner does. Somebody has then
// removed that cluster's claim. This one knows the segments from a drill or from its own time as the owner, and would apply its own
// retention and deletions to them.
func (e Evidence) checkLastWriter(ctx context.Context, cluster Cluster) error {
	store := e.Bucket.Store()
	prefix := e.Bucket.Prefix()
	var newest objstore.Object
	for object, err := range store.List(ctx, prefix+ClustersFolder) {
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

// checkUnused returns an error if the prefix has segments, and the cluster knows none of their topics.
func (e Evidence) checkUnused(ctx context.Context) error {
	known := map[metadata.UUID]bool{}
	for _, p := range e.Catalog.Partitions() {
		known[p.TopicID] = true
	}
	image := e.Image()
	foreign := ""
	listed := 0
	for object, err := range e.Bucket.Store().List(ctx, e.Bucket.Prefix()) {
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
		return fmt.Errorf("%w: %s has segments of topics that this cluster does not know, such as %s", ErrNotOwner, e.Bucket.Store(), foreign)
	}
	return nil
}

// firstToClaim returns the broker that claims the prefix of a cluster without segments. Brokers of Apache Kafka never do.
func firstToClaim(image *metadata.Image) int32 {
	isOurs := func(b *metadata.Broker) bool {
		if b == nil || b.Fenced {
			return false
		}
		_, reports := b.Features[logreport.Feature]
		return reports
	}
	// Leaders change more rarely than the set of running brokers does while a cluster starts.
	if topic := image.Topic(tiered.MetadataTopic); topic != nil {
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
