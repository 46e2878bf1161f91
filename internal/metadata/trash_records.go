package metadata

import (
	"maps"
	"slices"
)

// The trash is in tagged fields of NoOpRecords. A snapshot of Apache Kafka or of an older release lacks it, so nodes may differ in what
// they have there. Therefore a record about a topic that is not in the trash changes nothing, and a restore repeats all that it needs.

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
		if t := d.ownTrashed(p.TopicID); t != nil && int(p.PartitionID) == len(t.Partitions) && p.ComebackEpoch != 0 {
			t.Partitions = append(t.Partitions, partitionOf(p))
		}
	}
	for _, c := range r.TrashChanges {
		if t := d.ownTrashed(c.TopicID); t != nil && t.Partition(c.PartitionID) != nil {
			t.Partitions[c.PartitionID] = t.Partitions[c.PartitionID].afterTrashChange(c)
		}
	}
	for _, e := range r.TrashExpiries {
		if t := d.ownTrashed(e.TopicID); t != nil {
			t.ExpiresMs = e.ExpiresMs
		}
	}
	for _, id := range r.PurgedTopics {
		if t := d.takeFromTrash(id); t != nil && !t.Restored { // see deleteTopic
			d.rememberDeleted(id)
			d.deletions = true
		}
	}
	return nil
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
	d.storeTrashed(&TrashedTopic{Name: e.Name, ID: e.TopicID, Restored: e.Restored, DeletedMs: e.DeletedMs, ExpiresMs: e.ExpiresMs, Settings: settings})
}

// afterTrashChange replaces the departures that a change has, and adds its ends of transactions. The first end of each producer counts:
// its later transactions have written to another topic of the same name.
func (p *Partition) afterTrashChange(c TrashChange) *Partition {
	next := *p
	next.Departures = slices.Clone(p.Departures)
	for _, changed := range c.Departures {
		if i := slices.IndexFunc(next.Departures, func(d Departure) bool { return d.BrokerID == changed.BrokerID }); i >= 0 {
			next.Departures[i] = changed
		}
	}
	next.Comeback = new(*p.Comeback)
	for _, end := range c.TxnEnds {
		if _, known := next.Comeback.TxnEnd(end.ProducerID); !known {
			next.Comeback.TxnEnds = append(slices.Clip(next.Comeback.TxnEnds), end)
		}
	}
	return &next
}

func (i *Image) trashRecords(yield func(Record) bool) bool {
	for t := range i.Trash() {
		e := TrashEntry{Name: t.Name, TopicID: t.ID, Restored: t.Restored, DeletedMs: t.DeletedMs, ExpiresMs: t.ExpiresMs}
		for _, name := range slices.Sorted(maps.Keys(t.Settings)) {
			e.Settings = append(e.Settings, TrashSetting{Name: name, Value: t.Settings[name]})
		}
		if !yield(&NoOpRecord{TrashEntries: []TrashEntry{e}}) {
			return false
		}
		for id, p := range t.Partitions {
			encoded := p.RecordWithHistory(t.ID, int32(id)).AppendTo(nil, trashPartitionVersion)
			if !yield(&NoOpRecord{TrashPartitions: []TrashPartition{{Record: encoded}}}) {
				return false
			}
		}
	}
	return true
}
