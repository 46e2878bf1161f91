package metadata

import (
	"encoding/binary"
	"iter"
	"slices"
)

// A topic that the metadata lacks may not have been deleted: the metadata may have been restored from an older copy. So a broker that
// has missed the record of a deletion needs the image to remember it.
//
// Each node derives this memory from the RemoveTopicRecords, whichever controller has written them. A snapshot carries it in a tagged
// field of NoOpRecords, which Apache Kafka and older releases skip. Their snapshots lack it, and then data is only kept for longer.

// MaxDeletedTopics is how many of the latest deletions an image remembers.
const MaxDeletedTopics = 10_000

// deletedPerRecord keeps the records of a snapshot small.
const deletedPerRecord = 500

// deletedTopics are the ids of deleted topics.
type deletedTopics struct {
	inOrder tree[UUID]   // by the number of the deletion, big endian
	numbers tree[string] // the keys of inOrder, by id
	count   uint64       // of all deletions so far
}

// WasDeleted reports whether a topic is known to be deleted, so that its records may be removed wherever they are. That is not so
// while it is in the trash.
func (i *Image) WasDeleted(id UUID) bool { return i.deleted.numbers.get(string(id[:])) != "" }

// DeletedTopics returns the ids for which WasDeleted is true, the oldest first.
func (i *Image) DeletedTopics() iter.Seq[UUID] { return i.deleted.inOrder.values() }

// HasDeletions reports whether the image may know of deleted topics that the base did not know of.
func (d *Delta) HasDeletions() bool { return d.deletions }

// deleteTopic applies the record of a deletion. That of a restored topic is not remembered: the next restore uses the id again, and a
// backup of the metadata from the time between the two would then give up the records of that topic.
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

// markRestored sets Topic.Restored. The topic may be nil.
func (d *Delta) markRestored(topic *Topic) {
	if topic != nil && !topic.Restored {
		t, _ := d.ownTopic(topic.ID) // the topic exists, so this cannot fail
		t.New.Restored = true
	}
}

// loadDeleted applies the ids of a snapshot.
func (d *Delta) loadDeleted(ids []UUID) {
	for _, id := range ids {
		if d.next.TopicByID(id) == nil {
			d.rememberDeleted(id)
			d.deletions = true
		}
	}
}

func (d *Delta) rememberDeleted(id UUID) {
	if id.IsZero() { // it stands for every log whose topic id is unknown
		return
	}
	d.forgetDeleted(id)
	deleted := &d.next.deleted
	deleted.count++
	number := string(binary.BigEndian.AppendUint64(nil, deleted.count))
	deleted.inOrder.set(d.owner, number, id)
	deleted.numbers.set(d.owner, string(id[:]), number)
	if deleted.inOrder.size > MaxDeletedTopics {
		d.forgetDeleted(deleted.oldest())
	}
}

func (t *deletedTopics) oldest() UUID {
	for id := range t.inOrder.values() {
		return id
	}
	return ZeroUUID
}

// forgetDeleted is also called for each new topic, because a restore creates a topic with its old id.
func (d *Delta) forgetDeleted(id UUID) {
	deleted := &d.next.deleted
	if number := deleted.numbers.get(string(id[:])); number != "" {
		deleted.numbers.delete(d.owner, string(id[:]))
		deleted.inOrder.delete(d.owner, number)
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
