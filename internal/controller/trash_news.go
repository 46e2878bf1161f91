package controller

import (
	"encoding/binary"
	"slices"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/logreport"
)

func trashChange(c metadata.TrashChange) metadata.Record {
	return &metadata.NoOpRecord{TrashChanges: []metadata.TrashChange{c}}
}

// transactionRecords returns the records that store a broker's report about transactions in deleted
// topics. They are written even for topics that this controller does not know, because the broker
// waits until the report appears in its own metadata.
func transactionRecords(broker int32, news logreport.TrashNews) (records []metadata.Record) {
	open := map[int32][]metadata.OpenTxn{}
	for _, t := range news.Open {
		open[t.Log] = append(open[t.Log], metadata.OpenTxn{ProducerID: t.ProducerID, ProducerEpoch: t.ProducerEpoch})
	}
	for i, l := range news.Logs {
		if l.Fate == logreport.Listed {
			lists := []metadata.TxnList{{BrokerID: broker, Open: open[int32(i)]}}
			records = append(records, trashChange(metadata.TrashChange{
				TopicID: l.TopicID, PartitionID: l.Partition, ComebackEpoch: l.LeaderEpoch, TxnLists: lists,
			}))
		}
	}
	for _, e := range news.TxnEnds {
		ends := []metadata.TxnEnd{{
			ProducerID: e.ProducerID, ProducerEpoch: e.ProducerEpoch, TransactionVersion: e.TransactionVersion,
			Commit: e.Outcome == logreport.Committed, InDoubt: e.Outcome == logreport.InDoubt,
		}}
		records = append(records,
			trashChange(metadata.TrashChange{TopicID: e.TopicID, PartitionID: e.Partition, ComebackEpoch: e.LeaderEpoch, TxnEnds: ends}))
	}
	return records
}

// noteTrashNews handles a broker's report about deleted topics that can still be restored. The
// report describes their logs and transactions. noteTrashNews returns the metadata records that
// store it.
func (m *machine) noteTrashNews(b *metadata.Broker, news logreport.TrashNews) []metadata.Record {
	records := transactionRecords(b.ID, news)
	givenUp := map[ident.TopicIDPartition]bool{}
	var shrunk []*metadata.TrashedTopic
	for _, l := range news.Logs {
		t := m.hard.image.Trashed(l.TopicID)
		p := t.Partition(l.Partition)
		if p == nil || p.LeaderEpoch != l.LeaderEpoch || !p.IsReplica(b.ID) {
			continue
		}
		old, _ := p.Departure(b.ID)
		if next := departureAfter(old, b, l); next != old {
			change := metadata.TrashChange{
				TopicID:       l.TopicID,
				PartitionID:   l.Partition,
				ComebackEpoch: l.LeaderEpoch,
				Departures:    []metadata.Departure{next},
			}
			records = append(records, trashChange(change))
		}
		if l.Fate == logreport.GivenUp {
			givenUp[ident.TopicIDPartition{TopicID: t.ID, Partition: l.Partition}] = true
			shrunk = append(shrunk, t)
		}
	}
	for _, t := range slices.Compact(shrunk) {
		if !mayHaveRecords(t, b.ID, givenUp) {
			records = append(records, &metadata.NoOpRecord{PurgedTopics: []metadata.UUID{t.ID}})
		}
	}
	return records
}

// departureAfter updates d, the controller's state for one replica of a deleted but restorable
// topic. The argument l is what broker b has reported about the replica's log.
//
// The reported end offset is stored only if the log must have all committed records: the replica
// was in sync at the deletion, and the broker has not restarted since. If the broker restarts
// later, the stored offset shows whether the log has lost records.
//
// If the log of an in-sync replica goes missing, d.Behind is set, and d gets a missingLogMark. If
// the operator puts the log back, the mark proves that the replica was in sync, so d.Behind is
// cleared.
func departureAfter(d metadata.Departure, b *metadata.Broker, l logreport.TrashedLog) metadata.Departure {
	switch {
	case l.Fate == logreport.GivenUp:
		return neverInSync(b.ID)
	case l.Fate == logreport.NotFound && !d.Behind:
		d.Behind, d.Incarnation = true, missingLogMark(l.LeaderEpoch)
	case l.Fate == logreport.Found && d.Incarnation == missingLogMark(l.LeaderEpoch):
		d.Behind, d.Incarnation = false, metadata.ZeroUUID
	case l.Fate == logreport.Kept && !d.Behind && d.Incarnation == b.Incarnation:
		return metadata.Departure{BrokerID: b.ID, EndOffset: l.EndOffset, LastEpoch: l.LastEpoch, LeaderEpoch: l.LeaderEpoch}
	}
	return d
}

// missingLogMark returns the Departure.Incarnation of a replica that was in sync until its log went
// missing in the trash. A replica that is behind has no other use for that field. The mark contains
// the leader epoch, so it proves nothing in a later epoch.
func missingLogMark(leaderEpoch int32) metadata.UUID {
	return metadata.UUID(binary.BigEndian.AppendUint32([]byte("log missing "), uint32(leaderEpoch)))
}

// mayHaveRecords reports whether any records of a topic in the trash may still exist after a broker
// has deleted the logs in givenUp.
func mayHaveRecords(t *metadata.TrashedTopic, broker int32, givenUp map[ident.TopicIDPartition]bool) bool {
	for index, p := range t.Partitions {
		for _, d := range p.Departures {
			if d.EndOffset != 0 && (d.BrokerID != broker || !givenUp[ident.TopicIDPartition{TopicID: t.ID, Partition: int32(index)}]) {
				return true
			}
		}
	}
	return config.IsTiered(t.Settings)
}
