package controller

import (
	"math"
	"slices"

	"gregor/internal/config"
	"gregor/internal/logreport"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
)

// removal returns the record that deletes a topic, into the trash if there is one.
func (d *topicDeletion) removal(topic *metadata.Topic) (*metadata.RemoveTopicRecord, *apiError) {
	r := &metadata.RemoveTopicRecord{TopicID: topic.ID}
	_, isRestoring := d.hard.image.Restoring(topic.Name) // such a deletion only takes the restore back
	if d.trash.retentionMs == 0 || isRestoring || metadata.SkipsTrash(topic.Name) {
		return r, nil
	}
	if b := d.trash.older; b != nil {
		return nil, refuse(kerr.PolicyViolation, "%s", metadata.TrashRefusal("broker", b.ID))
	}
	if c := d.trash.olderController; c != nil {
		return nil, refuse(kerr.PolicyViolation, "%s", metadata.TrashRefusal("controller", c.ID))
	}
	r.DeletedMs = d.wallMs
	r.ExpiresMs = expiryOf(r.DeletedMs, d.trash.retentionMs)
	return r, nil
}

func expiryOf(deletedMs, retentionMs int64) int64 {
	return deletedMs + min(retentionMs, math.MaxInt64-max(deletedMs, 0))
}

// trashRules is what the registrations and the settings of all nodes say about the trash.
type trashRules struct {
	retentionMs int64
	isSet       bool // some node sets a retention
	// older is a broker that takes every deletion as final, or nil. It need not have a replica to do harm: it removes remote segments and
	// the positions of groups, and forgets how transactions have ended.
	older *metadata.Broker
	// olderController may become the active one, with a snapshot in which the deletion is final.
	olderController *metadata.Controller
}

func (m *machine) trashRules(e env) trashRules {
	if m.hard.trashRules != nil {
		return *m.hard.trashRules
	}
	var r trashRules
	id, _ := e.config.NodeID()
	r.retentionMs, r.isSet = m.hard.image.TrashRetentionMs(id, e.config.Static())
	for b := range m.hard.image.Brokers() {
		if r.older == nil && !metadata.HasTrash(b.Features) {
			r.older = b
		}
	}
	for c := range m.hard.image.Controllers() {
		if c.ID != id && !metadata.HasTrash(c.Features) {
			r.olderController = c
		}
	}
	m.hard.trashRules = &r
	return r
}

func changesTrashRules(record metadata.Record) bool {
	switch r := record.(type) {
	case *metadata.RegisterBrokerRecord, *metadata.UnregisterBrokerRecord, *metadata.RegisterControllerRecord, *metadata.UnregisterControllerRecord:
		return true
	case *metadata.ConfigRecord:
		return r.Name == metadata.TrashRetentionKey
	}
	return false
}

// purge removes a topic from the trash. It writes the record also for one that this controller does not know, because brokers may: this
// node may have loaded a snapshot without the trash.
func (d *topicDeletion) purge(id metadata.UUID) {
	if topic := d.hard.image.TopicByID(id); topic != nil {
		d.answer(nil, id, refuse(kerr.TopicAlreadyExists, "Topic '%s' is not in the trash. Somebody may have restored it.", topic.Name))
		return
	}
	d.records = append(d.records, &metadata.NoOpRecord{PurgedTopics: []metadata.UUID{id}})
	d.answer(nil, id, nil)
}

// expireTrash removes the topics whose time is up, and passes a changed retention on to the others. It also returns in how many
// milliseconds the next one expires. While no node sets a retention, each topic keeps the one that it has: the nodes that set one may
// only be unregistered, as after a recovery.
func (m *machine) expireTrash(e env) (records []metadata.Record, nextMs int64) {
	nextMs = math.MaxInt64
	topics := slices.Collect(m.hard.image.Trash())
	if len(topics) == 0 {
		return nil, nextMs
	}
	rules := m.trashRules(e)
	for _, t := range topics {
		expiresMs := t.ExpiresMs
		if rules.isSet && !t.Held {
			expiresMs = expiryOf(t.DeletedMs, rules.retentionMs)
		}
		switch {
		case len(records) == maxRecordsPerBatch:
			return records, 1
		case expiresMs <= e.wallMs():
			records = append(records, &metadata.NoOpRecord{PurgedTopics: []metadata.UUID{t.ID}})
			continue
		case expiresMs != t.ExpiresMs:
			records = append(records, &metadata.NoOpRecord{TrashExpiries: []metadata.TrashExpiry{{TopicID: t.ID, ExpiresMs: expiresMs}}})
		}
		nextMs = min(nextMs, expiresMs-e.wallMs())
	}
	return records, max(nextMs, int64(len(topics)/reportedPerMs))
}

// noteTrashNews returns the records for what a broker says about the trash.
func (m *machine) noteTrashNews(b *metadata.Broker, news logreport.TrashNews) (records []metadata.Record, err *apiError) {
	change := func(c metadata.TrashChange) {
		records = append(records, &metadata.NoOpRecord{TrashChanges: []metadata.TrashChange{c}})
	}
	for _, end := range news.TxnEnds {
		p := m.hard.image.KeptPartition(end.TopicID, end.Partition)
		if p != nil && !p.IsComingBack() {
			return nil, standardError(kerr.TopicAlreadyExists) // the coordinator will learn of the leader, and send a marker
		}
		if p != nil && len(p.Comeback.TxnEnds) < metadata.MaxTxnEnds {
			noted := metadata.TxnEnd{ProducerID: end.ProducerID, ProducerEpoch: end.ProducerEpoch, TransactionVersion: end.TransactionVersion, Commit: end.Commit}
			change(metadata.TrashChange{TopicID: end.TopicID, PartitionID: end.Partition, TxnEnds: []metadata.TxnEnd{noted}})
		}
	}
	givenUp := map[partitionID]bool{}
	var shrunk []*metadata.TrashedTopic
	for _, l := range news.Logs {
		t := m.hard.image.Trashed(l.TopicID)
		p := t.Partition(l.Partition)
		if p == nil || p.LeaderEpoch != l.LeaderEpoch || !p.IsReplica(b.ID) {
			continue
		}
		old, _ := p.Departure(b.ID)
		if next := departureAfter(old, b, l); next != old {
			change(metadata.TrashChange{TopicID: l.TopicID, PartitionID: l.Partition, Departures: []metadata.Departure{next}})
		}
		if l.Fate == logreport.GivenUp {
			givenUp[partitionID{t.ID, l.Partition}] = true
			shrunk = append(shrunk, t)
		}
	}
	for _, t := range slices.Compact(shrunk) {
		if !hasRemains(t, b.ID, givenUp) {
			records = append(records, &metadata.NoOpRecord{PurgedTopics: []metadata.UUID{t.ID}})
		}
	}
	return records, nil
}

// departureAfter returns what is known about a replica in the trash after its broker's news. The end of a log is that of all committed
// records only if the process that was in sync at the deletion names it. From then on the end is the proof, which outlasts any restart.
//
// A complete log that is not found may be put back. So it keeps its end, and gets the leader epoch of the trash, which no replica has that
// was behind at the deletion.
func departureAfter(d metadata.Departure, b *metadata.Broker, l logreport.TrashedLog) metadata.Departure {
	switch {
	case l.Fate == logreport.GivenUp:
		return neverInSync(b.ID)
	case l.Fate == logreport.NotFound && !d.Behind:
		d.Behind, d.LeaderEpoch, d.Incarnation = true, l.LeaderEpoch, metadata.ZeroUUID
	case l.Fate == logreport.Found && d.LeaderEpoch == l.LeaderEpoch:
		d.Behind = false
	case l.Fate == logreport.Kept && !d.Behind && d.Incarnation == b.Incarnation:
		return metadata.Departure{BrokerID: b.ID, EndOffset: l.EndOffset, LastEpoch: l.LastEpoch, LeaderEpoch: l.LeaderEpoch}
	}
	return d
}

// hasRemains reports whether any record of a topic may be left after a broker has given some logs up.
func hasRemains(t *metadata.TrashedTopic, broker int32, givenUp map[partitionID]bool) bool {
	for index, p := range t.Partitions {
		for _, d := range p.Departures {
			if d.EndOffset != 0 && (d.BrokerID != broker || !givenUp[partitionID{t.ID, int32(index)}]) {
				return true
			}
		}
	}
	return config.IsTiered(t.Settings)
}
