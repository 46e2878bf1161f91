package metadata

import (
	"encoding/binary"
	"iter"
	"slices"
)

// A topic that is missing from the metadata has not necessarily been deleted: the metadata may have
// been restored from an older copy. So the image keeps a list of deleted topics. It tells a broker
// that has missed a RemoveTopicRecord which logs it may remove.
//
// Each node builds the list from the RemoveTopicRecords, whichever controller wrote them. A
// snapshot stores the list in a tagged field of NoOpRecords. Apache Kafka skips the field. Its
// snapshots lack it, as do those of releases before 0.4.0. Losing the list only means that the data
// of deleted topics is kept for longer.

// MaxDeletedTopics is how many of the latest deletions an image remembers.
const MaxDeletedTopics = 10_000

// deletedPerRecord limits the ids of deleted topics in one record of a snapshot.
const deletedPerRecord = 500

// deletedTopics are the ids of deleted topics.
type deletedTopics struct {
	inOrder tree[UUID]   // inOrder maps the big-endian sequence number of a deletion to the topic id.
	numbers tree[string] // numbers maps a topic id to its key in inOrder.
	count   uint64       // count is the sequence number of the latest deletion.
}

// WasDeleted reports whether a topic is known to be permanently deleted, so that its local and
// remote records may be removed. It returns false for a topic in the trash.
func (i *Image) WasDeleted(id UUID) bool { return valueAt(i.deleted.numbers, string(id[:])) != "" }

// DeletedTopics returns the ids for which WasDeleted is true, the oldest first.
func (i *Image) DeletedTopics() iter.Seq[UUID] { return allValues(i.deleted.inOrder) }

// HasDeletions reports whether this delta may have added to the list of permanently deleted topics.
func (d *Delta) HasDeletions() bool { return d.deletions }

// deleteTopic applies a RemoveTopicRecord. It either moves the topic into the trash, or adds its id
// to the list of permanently deleted topics, whose logs the brokers erase.
//
// A topic that was re-created from the remote store is never added to the list. If it were, this
// could happen:
//  1. The topic is deleted, and a backup of the metadata has its id in the list.
//  2. The topic is re-created once more, under the same id.
//  3. The metadata is rolled back to the backup, and the brokers erase the live topic.
func (d *Delta) deleteTopic(r *RemoveTopicRecord) error {
	switch t := d.next.TopicByID(r.TopicID); {
	case t == nil:
	case r.ExpiresMs != 0:
		d.putInTrash(t, r)
	case !t.Restored:
		d.rememberDeleted(t.ID)
		d.deletions = d.deletions || d.base.TopicByID(t.ID) != nil || d.base.Trashed(t.ID) != nil
	}
	return d.removeTopic(r)
}

// markRestored notes that the topic was re-created from the remote store, with its earlier id. The
// topic may be nil.
func (d *Delta) markRestored(topic *Topic) {
	if topic != nil && !topic.Restored {
		t, _ := d.ownTopic(topic.ID) // the topic exists, so this cannot fail
		t.New.Restored = true
	}
}

// loadDeleted adds the ids of deleted topics from a record of a snapshot.
func (d *Delta) loadDeleted(ids []UUID) {
	for _, id := range ids {
		if d.next.TopicByID(id) == nil {
			d.rememberDeleted(id)
			d.deletions = true
		}
	}
}

func (d *Delta) rememberDeleted(id UUID) {
	// Never record the zero id as deleted. It stands for every log whose topic id is unknown, so
	// brokers could remove all of those logs.
	if id.IsZero() {
		return
	}
	d.forgetDeleted(id)
	deleted := &d.next.deleted
	deleted.count++
	number := string(binary.BigEndian.AppendUint64(nil, deleted.count))
	setValue(&deleted.inOrder, d.owner, number, id)
	setValue(&deleted.numbers, d.owner, string(id[:]), number)
	if deleted.inOrder.size > MaxDeletedTopics {
		d.forgetDeleted(deleted.oldest())
	}
}

func (t *deletedTopics) oldest() UUID {
	for id := range allValues(t.inOrder) {
		return id
	}
	return ZeroUUID
}

// forgetDeleted removes id from the list of deleted topics. It must be called whenever a topic is
// created, because a restored topic reuses its old id.
func (d *Delta) forgetDeleted(id UUID) {
	deleted := &d.next.deleted
	if number := valueAt(deleted.numbers, string(id[:])); number != "" {
		deleteKey(&deleted.numbers, d.owner, string(id[:]))
		deleteKey(&deleted.inOrder, d.owner, number)
	}
}

func (d *Delta) deletedTo(target *Image) {
	for id := range target.DeletedTopics() {
		d.deletions = d.deletions || !d.base.WasDeleted(id)
	}
	d.next.deleted = target.deleted
}

func (i *Image) deletedRecords(yield func(Record) bool) bool {
	chunks := slices.Chunk(slices.Collect(i.DeletedTopics()), deletedPerRecord)
	return all(chunks, yield, func(ids []UUID) Record { return &NoOpRecord{DeletedTopics: ids} })
}
