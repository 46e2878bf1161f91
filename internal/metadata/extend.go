package metadata

import (
	"maps"
	"sync"
)

// Extend merges two consecutive deltas: afterwards d also contains the changes of the second delta,
// which is the argument. d must be finished, and the caller must have exclusive access to it. The
// cost is proportional to the size of the second delta.
//
// Extend returns false and changes nothing in two cases:
//   - Either delta comes from a snapshot, where a missing topic does not prove a deletion.
//   - The second delta reuses the id of a topic that d deletes. A delta can hold only one change
//     for each id.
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
