package metadata

import (
	"maps"
	"sync"
)

// Extend merges the following delta into the finished delta d, as if the records of both had been
// applied to d. The cost is proportional to the size of later. The caller must have exclusive
// access to d.
//
// Extend returns false and changes nothing if either delta comes from a snapshot, where a missing
// topic does not prove a deletion. It also returns false if later reuses the id of a topic that d
// deletes, because a delta holds only one change for each id.
func (d *Delta) Extend(later *Delta) bool {
	if d.snapshot || later.snapshot || d.allTopicsNew || later.allTopicsNew {
		return false
	}
	for id := range later.topics {
		if earlier := d.topics[id]; earlier != nil && earlier.Deleted() {
			return false
		}
	}
	for id, change := range later.topics {
		d.extendTopic(id, change)
	}
	for id, change := range later.brokers {
		d.brokers[id] = &BrokerDelta{Old: d.base.Broker(id), New: change.New}
	}
	maps.Copy(d.configs, later.configs)
	maps.Copy(d.features, later.features)
	maps.Copy(d.acls, later.acls)
	d.deletions = d.deletions || later.deletions
	d.quotas = d.quotas || later.quotas
	d.scram = d.scram || later.scram
	d.tokens = d.tokens || later.tokens
	d.next = later.next
	d.sortedTopics = sync.OnceValue(d.sortTopics)
	return true
}

func (d *Delta) extendTopic(id UUID, later *TopicDelta) {
	earlier := d.topics[id]
	switch {
	case earlier == nil || later.Created():
		d.topics[id] = later
	case earlier.Created() && later.Deleted():
		delete(d.topics, id)
	default:
		both := &TopicDelta{Old: earlier.Old, New: later.New, replaced: earlier.replaced}
		for _, partition := range later.replaced {
			if earlier.OldPartition(partition) == later.OldPartition(partition) {
				both.replaced = append(both.replaced, partition)
			}
		}
		d.topics[id] = both
	}
}
