package metadata

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
)

// ErrInconsistent is wrapped by the error for a record that contradicts the image to which it is
// applied. It indicates that the image was built from a different log.
var ErrInconsistent = fmt.Errorf("metadata record does not match the image")

// Delta collects the changes that records make to an image. Until Image is called, only one
// goroutine may use the Delta. After that it is read-only.
type Delta struct {
	base *Image
	next *Image // the new image, at first a shallow copy of base
	// owner marks the tree nodes that the new image does not share with older images. Those may be
	// modified in place. It is nil once the delta is finished.
	owner *owner

	topics map[UUID]*TopicDelta
	// sortedTopics caches the sorted topics for all publishers. It is set when the delta is
	// finished.
	sortedTopics func() []*TopicDelta
	// allTopicsNew means that every topic in the new image was just created. The field topics is
	// then left empty.
	allTopicsNew bool

	brokers  map[int32]*BrokerDelta
	configs  map[ConfigResource]map[string]string // configs contains the new settings of each changed resource.
	features map[string]int16                     // features contains the changed levels; 0 means removed.
	quotas   bool
	acls     map[UUID]struct{} // changed access control entries
	scram    bool
	tokens   bool
	// snapshot is set if the delta was computed by comparing two images (DeltaBetween).
	snapshot bool

	// deletions is set if the delta may have added to the image's list of deleted topics.
	deletions bool
}

// TopicDelta describes the change of one topic.
type TopicDelta struct {
	Old *Topic // nil if the topic is new
	New *Topic // nil if the topic was deleted

	replaced []int32 // the ids of the existing partitions that have changed, without duplicates
}

// BrokerDelta describes the change of one broker's registration.
type BrokerDelta struct {
	Old *Broker // nil if the broker is new
	New *Broker // nil if the broker was unregistered
}

// NewDelta returns an empty delta for an image.
func NewDelta(base *Image) *Delta {
	next := *base
	return &Delta{
		base:     base,
		next:     &next,
		owner:    new(owner),
		topics:   map[UUID]*TopicDelta{},
		brokers:  map[int32]*BrokerDelta{},
		configs:  map[ConfigResource]map[string]string{},
		features: map[string]int16{},
		acls:     map[UUID]struct{}{},
	}
}

// Base returns the image that the delta starts from.
func (d *Delta) Base() *Image { return d.base }

// Image finishes the delta. It returns the image with all records applied, with the given offset
// and leader epoch.
func (d *Delta) Image(offset int64, epoch int32) *Image {
	for resource, values := range d.configs {
		key := resource.key()
		if len(values) == 0 {
			deleteKey(&d.next.configs, d.owner, key)
		} else {
			setValue(&d.next.configs, d.owner, key, values)
		}
		if resource.Kind == TopicConfig {
			d.indexValidation(resource.Name, values)
		}
	}
	d.owner = nil
	d.sortedTopics = sync.OnceValue(d.sortTopics)
	d.next.offset, d.next.epoch = offset, epoch
	return d.next
}

// IsEmpty reports whether no record changed anything.
func (d *Delta) IsEmpty() bool {
	return len(d.topics)+len(d.brokers)+len(d.configs)+len(d.features)+len(d.acls) == 0 &&
		!d.allTopicsNew && !d.quotas && !d.scram && !d.tokens && !d.deletions && !d.TrashChanged()
}

// Topics returns the changed topics: first the deleted ones, then the others, each sorted by name.
// So if a topic was deleted and created again, the two changes come in that order.
func (d *Delta) Topics() iter.Seq[*TopicDelta] {
	switch {
	case d.allTopicsNew:
		return d.newTopics
	case d.sortedTopics != nil:
		return slices.Values(d.sortedTopics())
	}
	return slices.Values(d.sortTopics())
}

func (d *Delta) newTopics(yield func(*TopicDelta) bool) {
	for t := range d.next.Topics() {
		if !yield(&TopicDelta{New: t}) {
			return
		}
	}
}

func (d *Delta) sortTopics() []*TopicDelta {
	return slices.SortedFunc(maps.Values(d.topics), func(a, b *TopicDelta) int {
		if a.Deleted() != b.Deleted() {
			if a.Deleted() {
				return -1
			}
			return 1
		}
		return cmp.Compare(a.Name(), b.Name())
	})
}

// Topic returns the changes of a topic, or nil.
func (d *Delta) Topic(id UUID) *TopicDelta {
	if !d.allTopicsNew {
		return d.topics[id]
	}
	if t := d.next.TopicByID(id); t != nil {
		return &TopicDelta{New: t}
	}
	return nil
}

// Brokers returns the changed brokers, sorted by id.
func (d *Delta) Brokers() iter.Seq2[int32, *BrokerDelta] {
	return func(yield func(int32, *BrokerDelta) bool) {
		for _, id := range slices.Sorted(maps.Keys(d.brokers)) {
			if !yield(id, d.brokers[id]) {
				return
			}
		}
	}
}

// Configs returns the resources with a changed configuration, sorted by kind and name.
func (d *Delta) Configs() iter.Seq[ConfigResource] {
	return slices.Values(slices.SortedFunc(maps.Keys(d.configs), func(a, b ConfigResource) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	}))
}

// ConfigChanged reports whether the configuration of a resource changed.
func (d *Delta) ConfigChanged(kind ConfigKind, name string) bool {
	_, ok := d.configs[ConfigResource{kind, name}]
	return ok
}

// QuotasChanged reports whether any client quota changed.
func (d *Delta) QuotasChanged() bool { return d.quotas }

// ClientsChanged reports whether a client quota or a SCRAM credential changed.
func (d *Delta) ClientsChanged() bool { return d.quotas || d.scram }

// TokensChanged reports whether a delegation token was created, renewed or removed.
func (d *Delta) TokensChanged() bool { return d.tokens }

// ACLs returns the changed access control entries, old and new. One of the two is nil if the entry
// was created or removed.
func (d *Delta) ACLs() iter.Seq2[*AccessControlEntryRecord, *AccessControlEntryRecord] {
	return func(yield func(old, now *AccessControlEntryRecord) bool) {
		for id := range d.acls {
			if !yield(d.base.ACL(id), d.next.ACL(id)) {
				return
			}
		}
	}
}

// Features returns the changed feature levels. 0 means that the feature was removed.
func (d *Delta) Features() map[string]int16 { return d.features }

// ID returns the topic id.
func (t *TopicDelta) ID() UUID { return t.any().ID }

// Name returns the topic name.
func (t *TopicDelta) Name() string { return t.any().Name }

// Created reports whether the topic is new.
func (t *TopicDelta) Created() bool { return t.Old == nil }

// Deleted reports whether the topic was deleted.
func (t *TopicDelta) Deleted() bool { return t.New == nil }

func (t *TopicDelta) any() *Topic {
	if t.New != nil {
		return t.New
	}
	return t.Old
}

// Changed returns the ids of new and changed partitions, sorted. It is empty for a deleted topic,
// whose partitions are in Old.
func (t *TopicDelta) Changed() []int32 {
	if t.New == nil {
		return nil
	}
	firstNew := 0
	if t.Old != nil {
		firstNew = len(t.Old.Partitions)
	}
	ids := slices.Grow(slices.Clone(t.replaced), len(t.New.Partitions)-firstNew)
	slices.Sort(ids)
	for id := firstNew; id < len(t.New.Partitions); id++ {
		ids = append(ids, int32(id))
	}
	return ids
}

// OldPartition returns the previous state of a partition, or nil if it is new.
func (t *TopicDelta) OldPartition(id int32) *Partition {
	if t.Old == nil || int(id) >= len(t.Old.Partitions) {
		return nil
	}
	return t.Old.Partitions[id]
}

// Publisher is a component that is notified of each new image.
type Publisher interface {
	// Publish is called for each change of the metadata, in order and never concurrently. The next
	// change waits until Publish returns. The delta of the first call starts from the empty image.
	Publish(delta *Delta, image *Image)
}
