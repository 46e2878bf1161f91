package controller

import (
	"slices"

	"gregor/internal/metadata"
)

// replicaIndex maps each broker to the partitions that have a replica on it.
type replicaIndex map[int32]partitionSet

// newReplicaIndex builds the index from a metadata image. Speed matters, because this is most of
// the work of a controller failover. It fills one broker's set at a time, so that each set is
// allocated at its final size and stays in the CPU cache.
func newReplicaIndex(image *metadata.Image) replicaIndex {
	type replica struct{ topic, partition int32 } // topic is an index in topics
	topics := make([]metadata.UUID, 0, image.NumTopics())
	byBroker := map[int32][]replica{}
	for t := range image.Topics() {
		for id, p := range t.Partitions {
			for _, broker := range p.Replicas {
				byBroker[broker] = append(byBroker[broker], replica{int32(len(topics)), int32(id)})
			}
		}
		topics = append(topics, t.ID)
	}
	x := replicaIndex{}
	for broker, replicas := range byBroker {
		set := make(partitionSet, min(len(replicas), len(topics)))
		// Add the highest partition first, so that each topic's bit set is allocated only once.
		for _, r := range slices.Backward(replicas) {
			set.add(topics[r.topic], r.partition)
		}
		x[broker] = set
	}
	return x
}

func (x replicaIndex) update(t *metadata.TopicDelta) {
	if t.Deleted() {
		for id, p := range t.Old.Partitions {
			x.move(t.ID(), int32(id), p.Replicas, nil)
		}
	}
	for _, id := range t.Changed() {
		var from []int32
		if old := t.OldPartition(id); old != nil {
			from = old.Replicas
		}
		x.move(t.ID(), id, from, t.New.Partitions[id].Replicas)
	}
}

func (x replicaIndex) move(topic metadata.UUID, id int32, from, to []int32) {
	if slices.Equal(from, to) {
		return
	}
	for _, broker := range from {
		x[broker].remove(topic, id)
	}
	for _, broker := range to {
		if x[broker] == nil {
			x[broker] = partitionSet{}
		}
		x[broker].add(topic, id)
	}
}
