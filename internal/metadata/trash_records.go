package metadata

import (
	"maps"
	"slices"
)

// The trash holds deleted topics that can still be restored. It is stored in tagged fields of
// NoOpRecords. Apache Kafka drops these fields from its snapshots, so a node may have forgotten a
// topic in the trash. Therefore a trash record about an unknown topic is ignored, and restoring a
// topic writes its complete state again.

// trashPartitionVersion is the version of the PartitionRecord in a TrashPartition.
const trashPartitionVersion = 2

func (d *Delta) applyTrash(r *NoOpRecord) error {
	for _, e := range r.TrashEntries {
		d.loadTrashed(e)
	}
	for _, encoded := range r.TrashPartitions {
		p := NewPartitionRecord()
		if err := p.ReadFrom(encoded.Record, trashPartitionVersion); err != nil {
			return err
		}
		if t := d.ownTrashed(p.TopicID); t != nil && int(p.PartitionID) == len(t.Partitions) && p.WrittenAs != nil {
			t.Partitions = append(t.Partitions, partitionOf(p))
		}
	}
	for _, c := range r.TrashChanges {
		p := d.next.KeptPartition(c.TopicID, c.PartitionID)
		if p != nil && p.IsComingBack() && p.Comeback.LeaderEpoch == c.ComebackEpoch {
			d.storeKept(c.TopicID, c.PartitionID, p.afterTrashChange(c))
		}
	}
	for _, e := range r.TrashExpiries {
		if t := d.ownTrashed(e.TopicID); t != nil {
			t.ExpiresMs = e.ExpiresMs
		}
	}
	for _, id := range r.PurgedTopics {
		// Do not list a topic as permanently deleted if it was once restored from the remote store.
		// It may be restored again under the same id; see deleteTopic.
		if t := d.takeFromTrash(id); t != nil && !t.Restored {
			d.rememberDeleted(id)
			d.deletions = true
		}
	}
	return nil
}

// storeKept replaces a partition of a topic that either exists or is in the trash.
func (d *Delta) storeKept(id UUID, index int32, p *Partition) {
	if t := d.ownTrashed(id); t != nil {
		t.Partitions[index] = p
		return
	}
	restored, _ := d.ownTopic(id) // the topic exists, so this cannot fail
	d.storePartition(restored, index, p)
}

// Partition returns a partition, or nil. t may be nil.
func (t *TrashedTopic) Partition(id int32) *Partition {
	if t == nil || id < 0 || int(id) >= len(t.Partitions) {
		return nil
	}
	return t.Partitions[id]
}

func (d *Delta) loadTrashed(e TrashEntry) {
	if d.next.TopicByID(e.TopicID) != nil || d.next.Trashed(e.TopicID) != nil {
		return
	}
	settings := make(map[string]string, len(e.Settings))
	for _, s := range e.Settings {
		settings[s.Name] = s.Value
	}
	d.storeTrashed(&TrashedTopic{
		Name: e.Name, ID: e.TopicID, Restored: e.Restored, DeletedMs: e.DeletedMs, ExpiresMs: e.ExpiresMs, Settings: settings,
		PauseLeftMs: e.PauseLeftMs, EarlierNames: e.EarlierNames, Held: e.Held,
	})
}

// afterTrashChange returns a copy of p that is updated with the replica states, open transactions
// and transaction results in c.
func (p *Partition) afterTrashChange(c TrashChange) *Partition {
	next := *p
	next.Departures = slices.Clone(p.Departures)
	for _, changed := range c.Departures {
		if i := slices.IndexFunc(next.Departures, func(d Departure) bool { return d.BrokerID == changed.BrokerID }); i >= 0 {
			next.Departures[i] = changed
		}
	}
	next.Comeback = new(*p.Comeback)
	if c.GivesUpTxns {
		next.Comeback.LossAccepted = true
		next.Comeback.LoseEnds()
	}
	for _, list := range c.TxnLists {
		next.Comeback.addList(list)
	}
	for _, end := range c.TxnEnds {
		next.Comeback.addEnd(end)
	}
	return &next
}

func (i *Image) trashRecords(yield func(Record) bool) bool {
	for t := range i.Trash() {
		for _, r := range t.Records() {
			if !yield(r) {
				return false
			}
		}
	}
	return true
}

// Records returns the records that represent the trashed topic in a snapshot.
func (t *TrashedTopic) Records() []Record {
	e := TrashEntry{
		Name: t.Name, TopicID: t.ID, Restored: t.Restored, DeletedMs: t.DeletedMs, ExpiresMs: t.ExpiresMs,
		PauseLeftMs: t.PauseLeftMs, EarlierNames: t.EarlierNames, Held: t.Held,
	}
	for _, name := range slices.Sorted(maps.Keys(t.Settings)) {
		e.Settings = append(e.Settings, TrashSetting{Name: name, Value: t.Settings[name]})
	}
	records := []Record{&NoOpRecord{TrashEntries: []TrashEntry{e}}}
	for id, p := range t.Partitions {
		encoded := p.RecordWithHistory(t.ID, int32(id)).AppendTo(nil, trashPartitionVersion)
		records = append(records, &NoOpRecord{TrashPartitions: []TrashPartition{{Record: encoded}}})
	}
	return records
}
