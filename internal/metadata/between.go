package metadata

import (
	"maps"
	"reflect"
	"slices"
)

// DeltaBetween computes the delta from base to target. A node needs it when it has fallen behind
// the start of the metadata log, and has loaded target from a snapshot. The cost is proportional to
// the size of both images.
//
// The delta's image shares its unchanged parts with base, and other parts with target. So the
// caller must not apply records to the delta.
func DeltaBetween(base, target *Image) *Delta {
	d := NewDelta(base)
	d.snapshot = true
	d.topicsTo(target)
	d.deletedTo(target)
	d.next.trash = target.trash
	d.brokersTo(target)
	d.next.formerOwners = target.formerOwners
	d.configsTo(target)
	for name, level := range target.features {
		if base.features[name] != level {
			d.setFeature(&FeatureLevelRecord{name, level})
		}
	}
	for name := range base.features {
		if _, ok := target.features[name]; !ok {
			d.setFeature(&FeatureLevelRecord{name, 0})
		}
	}
	d.quotas = !sameTree(base.quotas, target.quotas)
	d.aclsTo(target)
	d.scram = !sameTree(base.scram, target.scram)
	d.tokens = !sameTree(base.tokens, target.tokens)
	d.next.quotas, d.next.scram = target.quotas, target.scram
	d.next.controllers, d.next.tokens, d.next.nextProducerID = target.controllers, target.tokens, target.nextProducerID
	d.next.schemaIDs = target.schemaIDs
	return d
}

// DeltaFromEmpty returns the delta from the empty image to i. The delta shares its topics with i,
// so the caller must not apply records to it. The error is always nil.
func (i *Image) DeltaFromEmpty() (*Delta, error) {
	d := DeltaBetween(NewImage(i.clusterID), i)
	d.snapshot = false
	return d, nil
}

// FromSnapshot reports whether the delta was computed by DeltaBetween. A topic that disappears in
// such a delta has not necessarily been deleted; only [Image.WasDeleted] proves a deletion.
func (d *Delta) FromSnapshot() bool { return d.snapshot }

func (d *Delta) topicsTo(target *Image) {
	if d.base.NumTopics() == 0 {
		d.next = d.next.WithTopicsOf(target)
		d.allTopicsNew = target.NumTopics() > 0
		return
	}
	for old := range d.base.Topics() {
		// A topic that was deleted and created again has the same name but another id.
		if target.TopicByID(old.ID) == nil {
			_ = d.removeTopic(&RemoveTopicRecord{TopicID: old.ID}) // the topic exists, so this cannot fail
		}
	}
	for want := range target.Topics() {
		old := d.base.TopicByID(want.ID)
		if old == nil {
			d.topics[want.ID] = &TopicDelta{New: want}
			for _, p := range want.Partitions {
				d.next.partitions.add(p, 1)
			}
			d.storeTopic(want)
			continue
		}
		if want.Restored {
			d.markRestored(old)
		}
		for id, p := range want.Partitions {
			if id < len(old.Partitions) && old.Partitions[id].same(p) {
				continue
			}
			t, _ := d.ownTopic(want.ID) // the topic exists, so this cannot fail
			d.storePartition(t, int32(id), p)
		}
	}
}

// same reports whether two partitions are equal.
func (p *Partition) same(o *Partition) bool {
	return p.Leader == o.Leader && p.LeaderEpoch == o.LeaderEpoch && p.PartitionEpoch == o.PartitionEpoch &&
		p.RecoveryState == o.RecoveryState && p.RecoveredEpoch == o.RecoveredEpoch &&
		slices.Equal(p.Replicas, o.Replicas) && slices.Equal(p.ISR, o.ISR) && slices.Equal(p.Departures, o.Departures) &&
		slices.Equal(p.ELR, o.ELR) && slices.Equal(p.LastKnownELR, o.LastKnownELR) &&
		slices.Equal(p.Adding, o.Adding) && slices.Equal(p.Removing, o.Removing) && slices.Equal(p.Dirs, o.Dirs) &&
		(p.Comeback == o.Comeback || reflect.DeepEqual(p.Comeback, o.Comeback))
}

func (d *Delta) brokersTo(target *Image) {
	for old := range d.base.Brokers() {
		if target.Broker(old.ID) == nil {
			d.setBroker(old.ID, nil)
		}
	}
	for want := range target.Brokers() {
		if old := d.base.Broker(want.ID); old == nil || !reflect.DeepEqual(old, want) {
			d.setBroker(want.ID, want)
		}
	}
}

func (d *Delta) configsTo(target *Image) {
	for resource := range d.base.Configs() {
		if target.Config(resource.Kind, resource.Name) == nil {
			d.configs[resource] = nil
		}
	}
	for resource, values := range target.Configs() {
		// If a topic was deleted and re-created under the same name, removeTopic has cleared its
		// settings. They must then be set again, even if they are unchanged.
		_, removed := d.configs[resource]
		if removed || !maps.Equal(values, d.base.Config(resource.Kind, resource.Name)) {
			d.configs[resource] = values
		}
	}
}

// aclsTo replaces the ACLs with those of target. It records the ids of the ACLs that were added,
// changed or removed.
func (d *Delta) aclsTo(target *Image) {
	for old := range d.base.ACLs() {
		if target.ACL(old.ID) == nil {
			d.acls[old.ID] = struct{}{}
		}
	}
	for want := range target.ACLs() {
		if old := d.base.ACL(want.ID); old == nil || *old != *want {
			d.acls[want.ID] = struct{}{}
		}
	}
	d.next.acls = target.acls
}

func sameTree[T any](a, b tree[*T]) bool {
	for old, now := range changes(a, b) {
		if !reflect.DeepEqual(old, now) {
			return false
		}
	}
	return true
}
