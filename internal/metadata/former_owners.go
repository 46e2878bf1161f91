package metadata

import (
	"slices"

	"gregor/internal/protocol/ident"
)

// A Kafka broker may store a committed offset with only the name of its topic. So have the releases
// before 0.4.0, whose stored registrations count as those of Kafka brokers here. By the time that
// gregor's group coordinator loads the offset, another topic may have that name. So the image
// remembers the former owners of a name: the topics that had it before.
//
// The leader epochs of __consumer_offsets tell which owner an offset belongs to, because they are
// in both logs: that of the metadata and that of the offsets. An offset cannot belong to a topic
// that took the name after the epoch of the offset's batch had ended. So no clock matters.
// kafka_brokers.go decides when an epoch has ended.
//
// Each node derives the former owners from the metadata records. If they are lost, as in a snapshot
// of Apache Kafka, such an offset stays with the name, as in Kafka.

// These limit the former owners that an image remembers, and their leader epochs in total. It keeps
// the earliest, because the coordinators need them only until they have loaded each offset once.
const (
	maxFormerOwners      = 10_000
	maxFormerOwnerEpochs = 500_000
)

type formerOwners struct {
	// areTracked is set when the first Kafka broker registers. Other clusters need no list.
	areTracked bool
	// byName has the owners of each name, the earliest first. Images share the slices.
	byName tree[[]FormerOwner]
	count  int                    // of the owners of all names
	starts tree[KafkaBrokerStart] // by broker id
}

// TopicOfKafkaCommit returns the id of the topic that a committed offset belongs to, if the offset
// has only the given topic name. Its batch is in the given partition of __consumer_offsets, and has
// the given leader epoch. The topic may be deleted by now. The id is zero if the topic is unknown.
func (i *Image) TopicOfKafkaCommit(name string, partition, leaderEpoch int32) UUID {
	owners := valueAt(i.formerOwners.byName, name)
	for _, former := range owners {
		if int(partition) < len(former.EndEpochs) && leaderEpoch < former.EndEpochs[partition] {
			return former.TopicID
		}
	}
	if current := i.Topic(name); current != nil {
		return current.ID
	}
	if awaitsSuccessor(owners) {
		return owners[len(owners)-1].TopicID
	}
	return ZeroUUID
}

// awaitsSuccessor reports whether no topic has taken the name from the last of its former owners.
func awaitsSuccessor(owners []FormerOwner) bool {
	return len(owners) > 0 && len(owners[len(owners)-1].EndEpochs) == 0
}

// rememberOwner adds a former owner of a name, unless the list is full or not needed.
func (d *Delta) rememberOwner(name string, id UUID) {
	list := &d.next.formerOwners
	offsets := d.next.Topic(ident.OffsetsTopic)
	switch {
	case !list.areTracked || offsets == nil:
		// No Kafka broker can have committed an offset.
	case name == ident.OffsetsTopic:
		// All offsets are gone, and the leader epochs will start at 0 again.
		starts := list.starts
		*list = formerOwners{areTracked: true}
		for key, start := range entriesFrom(starts, "") {
			setValue(&list.starts, d.owner, key, KafkaBrokerStart{BrokerID: start.BrokerID})
		}
	case list.count < maxFormerOwners && list.count*len(offsets.Partitions) < maxFormerOwnerEpochs:
		d.addFormerOwners(FormerOwner{Name: name, TopicID: id})
	}
}

// noteNewOwner updates the former owners of a name that a topic has just taken.
func (d *Delta) noteNewOwner(name string, isFromTrash bool) {
	if isFromTrash && !awaitsSuccessor(valueAt(d.next.formerOwners.byName, name)) {
		// A restored topic brings its own offsets. An offset that an unknown topic has left under
		// the name must not replace them.
		d.rememberOwner(name, ZeroUUID)
	}
	d.endOwnership(name)
}

// endOwnership limits the last former owner of a name to the leader epochs that have ended by now.
func (d *Delta) endOwnership(name string) {
	list := &d.next.formerOwners
	if !awaitsSuccessor(valueAt(list.byName, name)) {
		return
	}
	owners := slices.Clone(valueAt(list.byName, name))
	last := len(owners) - 1
	owners[last].EndEpochs = d.next.endEpochs()
	if last > 0 && slices.Equal(owners[last].EndEpochs, owners[last-1].EndEpochs) {
		// No epoch has ended in this owner's time, so no lookup would ever return it.
		owners = owners[:last]
		list.count--
	}
	setValue(&list.byName, d.owner, name, owners)
}

// addFormerOwners appends owners that all have the same name.
func (d *Delta) addFormerOwners(owners ...FormerOwner) {
	list := &d.next.formerOwners
	name := owners[0].Name
	setValue(&list.byName, d.owner, name, slices.Concat(valueAt(list.byName, name), owners))
	list.count += len(owners)
}

func (d *Delta) loadFormerOwners(r *NoOpRecord) {
	if r.HasHadKafkaBroker {
		// Start with an empty list, because the snapshot's earlier records look like new restores
		// and new registrations.
		d.next.formerOwners = formerOwners{areTracked: true}
	}
	for _, start := range r.KafkaBrokerStarts {
		setValue(&d.next.formerOwners.starts, d.owner, intKey(start.BrokerID), start)
	}
	if len(r.FormerOwners) > 0 {
		d.addFormerOwners(r.FormerOwners...)
	}
}

func (i *Image) formerOwnerRecords(yield func(Record) bool) bool {
	if !i.formerOwners.areTracked {
		return true
	}
	recordOf := func(owners []FormerOwner) Record { return &NoOpRecord{FormerOwners: owners} }
	first := &NoOpRecord{HasHadKafkaBroker: true, KafkaBrokerStarts: slices.Collect(allValues(i.formerOwners.starts))}
	return yield(first) && all(allValues(i.formerOwners.byName), yield, recordOf)
}

// RecoverFormerOwners replaces the former owners by those of the image that a recovery starts from.
// Call it after the recovered topics are added.
func (d *Delta) RecoverFormerOwners(backup *Image) {
	if offsets := d.next.Topic(ident.OffsetsTopic); offsets == nil || backup.TopicByID(offsets.ID) == nil {
		// The leader epochs in the backup say nothing about the offsets that exist now.
		d.next.formerOwners = formerOwners{areTracked: backup.formerOwners.areTracked}
		return
	}
	// Assume that each free or changed name got a new owner right after the backup, in records that
	// are lost.
	lost := NewDelta(backup)
	for name := range entriesFrom(backup.formerOwners.byName, "") {
		lost.endOwnership(name)
	}
	for t := range d.next.Topics() {
		if old := backup.Topic(t.Name); old != nil && old.ID != t.ID {
			lost.rememberOwner(old.Name, old.ID)
		}
		lost.noteNewOwner(t.Name, backup.Trashed(t.ID) != nil)
	}
	d.next.formerOwners = lost.next.formerOwners
}
