package metadata

import "slices"

// An older broker, one of Apache Kafka or of a release before 0.4.0, may store a committed offset
// with only the name of its topic. By the time that a newer group coordinator loads the offset,
// another topic may have that name. So the image remembers the former owner of a name: the topic
// that had it when an older broker could last commit an offset for it.
//
// Each node derives the former owners from the order of the metadata records, so no clock matters.
// If they are lost, as in a snapshot of an older release, such an offset stays with the name, as in
// Kafka.

// maxFormerOwners limits the names that an image remembers. It keeps the earliest, because the
// coordinators need them only until they have loaded each offset once.
const maxFormerOwners = 10_000

// formerOwners keeps each entry until an older broker runs beside a later topic of that name.
type formerOwners struct {
	// areTracked is set when the first older broker registers. Other clusters need no list.
	areTracked bool
	byName     tree[*FormerOwner]
}

// TopicOfOlderCommits returns the id of the topic that a committed offset belongs to, if the offset
// has only the given topic name. That topic may be deleted by now. The id is zero if no such topic
// is known.
func (i *Image) TopicOfOlderCommits(name string) UUID {
	if former := i.formerOwners.byName.get(name); former != nil {
		return former.TopicID
	}
	if current := i.Topic(name); current != nil {
		return current.ID
	}
	return ZeroUUID
}

// rememberOwner stores the former owner of a name. If the name has one already, that one stays,
// because no older broker has run beside a later topic of the name.
func (d *Delta) rememberOwner(name string, id UUID) {
	owners := &d.next.formerOwners
	if owners.areTracked && owners.byName.size < maxFormerOwners && owners.byName.get(name) == nil {
		owners.byName.set(d.owner, name, &FormerOwner{Name: name, TopicID: id})
	}
}

// noteNewOwner updates the former owner of a name that a topic has just taken.
func (d *Delta) noteNewOwner(name string, isFromTrash bool) {
	if isFromTrash {
		// A restored topic brings its own offsets. An offset that an unknown topic has left under
		// the name must not replace them.
		d.rememberOwner(name, ZeroUUID)
	}
	if d.next.formerOwners.byName.get(name) == nil {
		return
	}
	for b := range d.next.Brokers() {
		if !b.Fenced && !HasTrash(b.Features) {
			d.next.formerOwners.byName.delete(d.owner, name)
			return
		}
	}
}

// noteOlderBroker updates the former owners when the registration of an older broker changes. An
// unfenced broker may become a group coordinator, and commit offsets for every topic that exists.
func (d *Delta) noteOlderBroker(b *Broker) {
	owners := &d.next.formerOwners
	owners.areTracked = true
	if b.Fenced {
		return
	}
	for _, former := range slices.Collect(owners.byName.values()) {
		if d.next.Topic(former.Name) != nil {
			owners.byName.delete(d.owner, former.Name)
		}
	}
}

func (d *Delta) loadFormerOwners(r *NoOpRecord) {
	if r.HasHadOlderBroker {
		// Start with an empty list, because the snapshot's earlier records of restored topics look
		// like new restores.
		d.next.formerOwners = formerOwners{areTracked: true}
	}
	for _, former := range r.FormerOwners {
		d.rememberOwner(former.Name, former.TopicID)
	}
}

func (i *Image) formerOwnerRecords(yield func(Record) bool) bool {
	if !i.formerOwners.areTracked {
		return true
	}
	recordOf := func(former *FormerOwner) Record { return &NoOpRecord{FormerOwners: []FormerOwner{*former}} }
	return yield(&NoOpRecord{HasHadOlderBroker: true}) && all(i.formerOwners.byName.values(), yield, recordOf)
}
