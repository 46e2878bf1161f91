package metadata

import (
	"slices"

	"gregor/internal/protocol/ident"
)

// A leader epoch can outlast its end in the metadata. Apache Kafka shows new topics to clients
// before it updates its replicas. So a broker that catches up after a pause may commit an offset of
// a new topic in an epoch that ended before the topic was created. The broker can do that while it
// is fenced or unregistered, or after its replica was reassigned.
//
// So the epochs since the start of a Kafka broker count as ended only when another process has
// registered with the broker's id.

// noteProcess records the epochs at which a new process of a Kafka broker starts, and forgets them
// when the broker moves to gregor. Call it before b is stored.
func (d *Delta) noteProcess(b *Broker) {
	list := &d.next.formerOwners
	if HasTrash(b.Features) {
		deleteKey(&list.starts, d.owner, intKey(b.ID))
		return
	}
	list.areTracked = true
	// A broker that was unregistered keeps its start, because b may still be the same process.
	old := d.next.Broker(b.ID)
	hasRestarted := old != nil && old.Incarnation != b.Incarnation
	isNew := old == nil && !hasKey(list.starts, intKey(b.ID))
	if hasRestarted || isNew {
		setValue(&list.starts, d.owner, intKey(b.ID), KafkaBrokerStart{BrokerID: b.ID, Epochs: d.next.offsetsEpochs()})
	}
}

// endEpochs returns a leader epoch for each partition of __consumer_offsets. No Kafka broker can
// still write in a lower one.
func (i *Image) endEpochs() []int32 {
	var kafka []int32
	for start := range allValues(i.formerOwners.starts) {
		kafka = append(kafka, start.BrokerID)
	}
	ends := i.offsetsEpochs()
	for p := range ends {
		// An unregistered replica may be a Kafka broker whose start is lost.
		for _, id := range slices.Concat(kafka, i.Partition(ident.OffsetsTopic, int32(p)).Replicas) {
			if b := i.Broker(id); b == nil || !HasTrash(b.Features) {
				ends[p] = min(ends[p], i.firstEpochOf(id, p))
			}
		}
	}
	return ends
}

// firstEpochOf returns the first epoch in which the last process of a Kafka broker can have led a
// partition of __consumer_offsets.
func (i *Image) firstEpochOf(broker int32, partition int) int32 {
	if epochs := valueAt(i.formerOwners.starts, intKey(broker)).Epochs; partition < len(epochs) {
		return epochs[partition]
	}
	// The start is unknown, or the partition is newer than the process.
	return 0
}

// offsetsEpochs returns the leader epoch of each partition of __consumer_offsets.
func (i *Image) offsetsEpochs() (epochs []int32) {
	if offsets := i.Topic(ident.OffsetsTopic); offsets != nil {
		for _, p := range offsets.Partitions {
			epochs = append(epochs, p.LeaderEpoch)
		}
	}
	return epochs
}
