package metadata

import (
	"slices"

	"gregor/internal/protocol/ident"
)

// A leader epoch can outlast its end in the metadata. Apache Kafka shows new topics to clients
// before it updates its replicas. So a broker that catches up after a pause may commit an offset of
// a new topic in an epoch that ended before the topic was created.
//
// For the former owners of names, an epoch therefore does not count as ended if an unfenced older
// broker can have led in it. A fenced broker counts as gone until it is unfenced.

// noteOlderBroker records the epochs at which a new process of an older broker starts. If b is
// unfenced, it takes the epochs since then away from all former owners. Call it before b is stored.
func (d *Delta) noteOlderBroker(b *Broker) {
	list := &d.next.formerOwners
	list.areTracked = true
	if old := d.next.Broker(b.ID); old == nil || old.Incarnation != b.Incarnation {
		list.starts.set(d.owner, intKey(b.ID), OlderBrokerStart{BrokerID: b.ID, Epochs: d.next.offsetsEpochs()})
	}
	if b.Fenced {
		return
	}
	for _, owners := range slices.Collect(list.byName.values()) {
		owners = slices.Clone(owners)
		for n := range owners {
			owners[n].EndEpochs = d.next.withoutEpochsOf(b, owners[n].EndEpochs)
		}
		list.byName.set(d.owner, owners[0].Name, owners)
	}
}

// endEpochs returns a leader epoch for each partition of __consumer_offsets. No unfenced older
// broker can still write in a lower one.
func (i *Image) endEpochs() []int32 {
	ends := i.offsetsEpochs()
	for b := range i.Brokers() {
		ends = i.withoutEpochsOf(b, ends)
	}
	return ends
}

// withoutEpochsOf returns ends, lowered to the first epochs in which the process of b can have led.
// That applies only to an unfenced older broker.
func (i *Image) withoutEpochsOf(b *Broker, ends []int32) []int32 {
	offsets := i.Topic(ident.OffsetsTopic)
	if b.Fenced || HasTrash(b.Features) || offsets == nil {
		return ends
	}
	// The first epoch is 0 if the start is unknown, or if the partition is newer than the process.
	first := make([]int32, len(ends))
	copy(first, i.formerOwners.starts.get(intKey(b.ID)).Epochs)
	ends = slices.Clone(ends)
	for p := range min(len(ends), len(offsets.Partitions)) {
		if offsets.Partitions[p].IsReplica(b.ID) {
			ends[p] = min(ends[p], first[p])
		}
	}
	return ends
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
