package replica

import (
	"iter"
	"sync"
	"sync/atomic"

	"gregor/internal/metadata"
)

// Each request looks up each of its partitions. The types of this file let it do so without writing
// to shared memory, which even a read lock does. Only a holder of Manager.publishing changes them.

// topicIndex finds topics by name or by id.
type topicIndex[K comparable] struct{ topics sync.Map }

// get returns the topic with this key, or nil.
func (x *topicIndex[K]) get(key K) *topic {
	found, _ := x.topics.Load(key)
	t, _ := found.(*topic)
	return t
}

func (x *topicIndex[K]) put(key K, t *topic) { x.topics.Store(key, t) }

// remove removes the key, unless it belongs to another topic by now.
func (x *topicIndex[K]) remove(key K, t *topic) { x.topics.CompareAndDelete(key, t) }

func (x *topicIndex[K]) all() iter.Seq[*topic] {
	return func(yield func(*topic) bool) {
		x.topics.Range(func(_, t any) bool { return yield(t.(*topic)) })
	}
}

// topic is a topic of which this broker has at least one replica.
type topic struct {
	name string
	id   metadata.UUID
	// slots is indexed by partition number. An entry is nil if this broker has no replica of the
	// partition.
	slots  atomic.Pointer[[]atomic.Pointer[Partition]]
	config *TopicConfig
	// invalid holds the error if the topic's settings are invalid. The config field then holds
	// fallback settings.
	invalid atomic.Pointer[error]
	traffic Traffic
}

func (t *topic) loadSlots() []atomic.Pointer[Partition] {
	if slots := t.slots.Load(); slots != nil {
		return *slots
	}
	return nil
}

// find returns this broker's replica of the partition, or nil if there is none or it has not been
// given a role yet.
func (t *topic) find(partition int32) *Partition {
	if p := t.at(partition); p != nil && p.begun.Load() {
		return p
	}
	return nil
}

func (t *topic) at(partition int32) *Partition {
	if t == nil {
		return nil
	}
	slots := t.loadSlots()
	if partition < 0 || int(partition) >= len(slots) {
		return nil
	}
	return slots[partition].Load()
}

// put adds a partition, or removes it if p is nil.
func (t *topic) put(partition int32, p *Partition) {
	slots := t.loadSlots()
	if int(partition) >= len(slots) {
		grown := make([]atomic.Pointer[Partition], max(int(partition)+1, 2*len(slots)))
		for i := range slots {
			grown[i].Store(slots[i].Load())
		}
		t.slots.Store(&grown)
		slots = grown
	}
	slots[partition].Store(p)
}

// replicas yields this broker's replicas of the topic, in the order of their numbers.
func (t *topic) replicas() iter.Seq[*Partition] {
	return func(yield func(*Partition) bool) {
		slots := t.loadSlots()
		for i := range slots {
			if p := slots[i].Load(); p != nil && !yield(p) {
				return
			}
		}
	}
}
