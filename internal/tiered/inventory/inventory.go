package inventory

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
)

// Absent is the placeholder size of an object that is missing from the store.
const Absent = -1

// Key identifies a segment by the fields that its object keys contain.
type Key struct {
	Partition tiered.Partition
	First     int64
	ID        metadata.UUID
}

// KeyOf returns the key of a segment.
func KeyOf(s tiered.Segment) Key { return Key{Partition: s.Partition, First: s.First, ID: s.ID} }

// Segment converts k to a segment with only the partition, first offset and id set.
func (k Key) Segment() tiered.Segment {
	return tiered.Segment{Partition: k.Partition, First: k.First, ID: k.ID}
}

// Stored describes the objects that were found in the remote store for one segment.
type Stored struct {
	Key
	Log, Indexes, Manifest int64     // size of each object, or Absent
	Modified               time.Time // modification time of the newest object
	// Foreign is true if the segment may belong to another cluster in the same bucket. Its object
	// keys match both this prefix and that cluster's longer one, such as "prod" and "prod2".
	Foreign bool
	// Archived is true if one of the objects is in an archive storage class.
	Archived bool
}

// IsComplete reports whether all objects of the segment exist.
func (s *Stored) IsComplete() bool {
	return s.Log != Absent && s.Indexes != Absent && s.Manifest != Absent
}

// Bytes returns the size of the objects that exist.
func (s *Stored) Bytes() int64 { return max(s.Log, 0) + max(s.Indexes, 0) + max(s.Manifest, 0) }

// Objects returns the keys of the segment's existing objects and of its missing objects.
func (s *Stored) Objects(bucket *layout.Bucket) (present, absent []string) {
	sizes := []int64{s.Log, s.Indexes, s.Manifest}
	for i, key := range bucket.Keys(s.Segment()).All() {
		if sizes[i] == Absent {
			absent = append(absent, key)
		} else {
			present = append(present, key)
		}
	}
	return present, absent
}

// Inventory lists the objects below one key prefix of the remote store. It may or may not include
// objects that were written or deleted during the listing.
type Inventory struct {
	Segments []*Stored // in the order of their keys
	// Others counts the objects that are neither parts of segments nor below gregor/. FirstOther is
	// the key of the first such object.
	Others     int
	FirstOther string

	byKey map[Key]*Stored
}

// Find returns what the remote store has of a segment. It never returns nil: for an unknown segment
// all sizes are Absent.
func (inv *Inventory) Find(key Key) *Stored {
	if stored := inv.byKey[key]; stored != nil {
		return stored
	}
	return &Stored{Key: key, Log: Absent, Indexes: Absent, Manifest: Absent}
}

// Take lists all objects below the bucket's prefix, and groups them by segment.
func Take(ctx context.Context, bucket *layout.Bucket) (*Inventory, error) {
	return takeBelow(ctx, bucket, bucket.Prefix())
}

// OfPartition lists the remote segments of one partition, sorted by first offset. Object keys
// contain the topic's name, and a topic can be restored under a new name. So OfPartition looks
// under each of the given names.
func OfPartition(ctx context.Context, bucket *layout.Bucket, p tiered.Partition, names []string) (*Inventory, error) {
	all := &Inventory{byKey: map[Key]*Stored{}}
	for _, name := range names {
		part, err := takeBelow(ctx, bucket, fmt.Sprintf("%s%d/", bucket.TopicPrefix(name, p.TopicID), p.Index))
		if err != nil {
			return nil, err
		}
		all.Segments = append(all.Segments, part.Segments...)
		maps.Copy(all.byKey, part.byKey)
	}
	slices.SortStableFunc(all.Segments, func(a, b *Stored) int { return cmp.Compare(a.First, b.First) })
	return all, nil
}

func takeBelow(ctx context.Context, bucket *layout.Bucket, below string) (*Inventory, error) {
	inv, err := RetryValue(ctx, func() (*Inventory, error) { return take(ctx, bucket, below) })
	if err != nil {
		return nil, fmt.Errorf("cannot list %s: %w", bucket.Store(), err)
	}
	return inv, nil
}

func take(ctx context.Context, bucket *layout.Bucket, below string) (*Inventory, error) {
	inv := &Inventory{byKey: map[Key]*Stored{}}
	var otherPrefixes []string
	var last tiered.Partition
	for object, err := range objstore.List(ctx, bucket.Store(), below) {
		if err != nil {
			return nil, err
		}
		s, kind, isSegment := bucket.ParseKey(object.Key)
		if !isSegment {
			inv.addOther(bucket, object.Key)
			prefix, isClaim := strings.CutSuffix(object.Key, owner.ClaimName)
			if isClaim && prefix != bucket.Prefix() {
				otherPrefixes = append(otherPrefixes, prefix)
			}
			continue
		}
		// The parsed topic name is a substring of the object's key, and would keep the whole key in
		// memory. So let consecutive objects of a partition share one string.
		if s.Partition != last {
			last = s.Partition
		}
		s.Partition = last
		inv.add(KeyOf(s), kind, object)
	}
	if len(otherPrefixes) > 0 {
		inv.markForeign(bucket, otherPrefixes)
	}
	return inv, nil
}

func (inv *Inventory) addOther(bucket *layout.Bucket, key string) {
	if strings.HasPrefix(key, bucket.Prefix()+owner.Folder) {
		return
	}
	if inv.Others == 0 {
		inv.FirstOther = key
	}
	inv.Others++
}

func (inv *Inventory) add(key Key, kind layout.Kind, object objstore.Object) {
	stored := inv.Find(key)
	if inv.byKey[key] == nil {
		inv.byKey[key] = stored
		inv.Segments = append(inv.Segments, stored)
	}
	switch kind {
	case layout.LogObject:
		stored.Log = object.Size
	case layout.IndexesObject:
		stored.Indexes = object.Size
	case layout.ManifestObject:
		stored.Manifest = object.Size
	}
	stored.Archived = stored.Archived || object.Archived
	if object.Modified.After(stored.Modified) {
		stored.Modified = object.Modified
	}
}

// markForeign marks the segments whose object keys also match the bucket prefix of another cluster.
// This can happen if a prefix does not end with a slash. For example, a cluster with the prefix
// "prod2" stores topic "a" under "prod2a". To a cluster with the prefix "prod", that looks like its
// own topic "2a".
func (inv *Inventory) markForeign(bucket *layout.Bucket, prefixes []string) {
	for _, stored := range inv.Segments {
		folder := bucket.TopicPrefix(stored.Partition.Topic, stored.Partition.TopicID)
		stored.Foreign = slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(folder, prefix) })
	}
}
