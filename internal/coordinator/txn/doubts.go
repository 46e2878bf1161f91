package txn

import (
	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"
)

// Doubt is a partition leader's question to the transaction coordinators. The leader asks it when a
// transaction is still open in its log, but the log may have missed the transaction's marker
// (docs/decisions, number 44). The leader refuses the producer's records until a coordinator has
// answered with a Ruling.
type Doubt struct {
	Producer Producer
	// Partition has the topic name under which the records were written; see Renamed.
	Partition ident.TopicPartition
	// Renamed is set if the topic was deleted and then restored under another name. The
	// coordinator's markers use the old name, so they cannot reach the partition.
	Renamed bool
	// First is the position of the transaction's first record. First.LeaderEpoch may be too high,
	// for example if that record has been deleted from the log.
	First Position
	// MayBeSkipped is set if the partition may have been missing from the metadata since the
	// transaction began, for example because its topic was deleted and restored. A coordinator
	// sends no marker to a missing partition. If MayBeSkipped is false, a marker can be absent only
	// because the log lost its last records.
	MayBeSkipped bool
	// FromTrash is set if the topic was deleted and then restored from the trash.
	FromTrash bool
}

// Ruling is a coordinator's answer to a Doubt: it tells a partition leader what to do with an open
// transaction whose marker may be missing. The numeric values are sent between brokers.
type Ruling int8

// The values of Ruling.
const (
	RuledNothing  Ruling = iota // no coordinator that knows the producer has answered
	RuledRunning                // the transaction is still open, and its marker will come as usual
	RuledCommit                 // the leader writes a commit marker with the next producer epoch
	RuledAbort                  // the leader aborts the records; their transaction is no longer running
	RuledCommitV1               // like RuledCommit, but the marker keeps the producer's epoch
	RuledAborting               // like RuledAbort, but needs no warning: the coordinator is aborting anyway
)

// rule tells a partition leader what to do with open transactions whose markers it may have missed.
// The reply has one Ruling per transaction, and omits unknown producers.
func (m *Machine) rule(to coordinator.Token, e *askRulings) {
	m.out.Divisible = true
	byProducer := m.ownersOf(e.doubts)
	rulings := map[int]Ruling{}
	fenced := map[*transaction]bool{}
	for i, d := range e.doubts {
		t := byProducer[d.Producer.ID]
		if t == nil {
			continue
		}
		ruling, mayBeSame := t.ruleOn(d)
		rulings[i] = ruling
		// The partition leader will abort the records that it has asked about. If they may belong
		// to the producer's current transaction, abort that whole transaction. Otherwise it could
		// later commit without those records.
		if ruling == RuledAbort && mayBeSame && !t.state.preparing() && !fenced[t] {
			m.logger.Info("aborting a transaction, because a partition cannot continue it after a restore, a recovery or a loss of records",
				"transactional_id", t.id, "producer_id", t.producerID, "epoch", t.epoch,
				"topic", d.Partition.Topic, "partition", d.Partition.Partition)
			fenced[t] = true
			m.countEnd(outcomeTimedOut) // the metrics count all aborts that no producer caused as timeouts
			m.fence(t)
		}
	}
	// The partition leader will write markers based on this reply, and cannot undo them. So the
	// reply waits until the coordinator's state, including the aborts above, is committed.
	m.out.Reply(to, rulings)
}

// ownersOf looks up the transaction for each producer id in doubts, by its current or previous
// producer id. Unknown ids map to nil.
func (m *Machine) ownersOf(doubts []Doubt) map[int64]*transaction {
	owners := map[int64]*transaction{}
	for _, d := range doubts {
		owners[d.Producer.ID] = nil
	}
	for _, t := range m.txns {
		if _, wanted := owners[t.producerID]; wanted {
			owners[t.producerID] = t
		}
		if _, wanted := owners[t.previousID]; wanted {
			owners[t.previousID] = t
		}
	}
	return owners
}

// ruleOn decides what a partition leader must do with d, a transaction that is still open in its
// log and may have missed its marker. t is the coordinator's state for the same producer. mayBeSame
// is true if d may be that producer's current transaction.
func (t *transaction) ruleOn(d Doubt) (_ Ruling, mayBeSame bool) {
	if t.producerID != d.Producer.ID {
		if t.state == CompleteCommit && exhausted(d.Producer.Epoch) {
			return RuledCommit, true
		}
		return RuledAbort, false
	}
	isSameEpoch := t.epoch == d.Producer.Epoch
	isNextEpoch := t.epoch-1 == d.Producer.Epoch
	// Once a commit or abort is decided, never answer RuledRunning, which would make the partition
	// leader wait for a marker. That marker may already have been written and lost, and would not
	// be sent again.
	switch {
	case t.history.committed.contains(d.Producer.Epoch), isNextEpoch && t.commitsAsV2(d.Partition):
		return RuledCommit, false
	case isSameEpoch && !d.MayBeSkipped && t.history.hasOnlyCommitsAfter(d.First):
		// The producer's history lists only commits since the open transaction began, so the
		// transaction was committed. The history omits two kinds of aborts, but neither can have
		// happened:
		//   - An abort that fenced the producer would have changed the epoch.
		//   - An abort that sent no marker to this partition requires d.MayBeSkipped.
		return RuledCommitV1, false
	case t.state == PrepareAbort && t.contains(d.Partition) && !d.MayBeSkipped && (isSameEpoch || isNextEpoch):
		return RuledAborting, true
	case t.version < epochBump:
		return t.ruleOnV1(d)
	case t.state == Ongoing && isSameEpoch && t.contains(d.Partition) && !d.Renamed:
		return RuledRunning, true
	}
	// If the records have the producer's current epoch, make the caller fence the producer, even if
	// this coordinator knows of no open transaction. The coordinator's own log may have lost the
	// start of the transaction.
	return RuledAbort, isSameEpoch
}

// commitsAsV2 reports whether the last transaction was committed with transaction version 2. It
// does not use t.history, which is missing in the records of Apache Kafka and of releases before
// 0.4.0.
//
// If the cluster has transaction.version=0, the stored state does not say which version the client
// used. Only version 1 transactions store a [Stint] for each partition, so a transaction without
// any is assumed to be version 2.
func (t *transaction) commitsAsV2(p ident.TopicPartition) bool {
	if t.version >= epochBump {
		return t.state == PrepareCommit || t.state == CompleteCommit
	}
	return t.state == PrepareCommit && t.contains(p) && !t.hasStints()
}

// ruleOnV1 decides whether a partition leader must commit, abort or keep open the records in d, for
// transaction version 1. In that version, successive transactions of a producer have the same
// epoch. So the records may belong to the current transaction, or to an earlier one for which the
// coordinator sent no marker.
//
// A coordinator omits a marker only while the partition is missing from the metadata. So ruleOnV1
// checks whether the partition went missing between two events: the write of the records, and the
// partition's addition to the current transaction (see Stint). If it did not, the records belong to
// the current transaction, unless their marker was written and then lost.
func (t *transaction) ruleOnV1(d Doubt) (_ Ruling, mayBeSame bool) {
	added, found := t.stintOf(d.Partition)
	isSameTopic := added.Topic == d.First.Topic
	isLater := found && isSameTopic && added.Since > d.First.LeaderEpoch
	switch {
	case t.epoch != d.Producer.Epoch, d.MayBeSkipped && isLater, t.history.hasAbortAfter(d.First):
		return RuledAbort, false
	case d.FromTrash: // t.history lacks the transactions that ended while the topic was deleted
		return RuledAbort, found
	// The coordinator does not list the partition. The records may still belong to the current
	// transaction, if __transaction_state has lost the record that added the partition.
	case !found:
		return RuledAbort, true
	case d.MayBeSkipped && !isSameTopic && added != Stint{}:
		// The records are in a topic with the right name but a different topic id, so abort them.
		// Set mayBeSame, because the topic may have been deleted and re-created during the current
		// transaction.
		return RuledAbort, true
	case t.state == Ongoing:
		return RuledRunning, true
	case t.state == PrepareCommit:
		return RuledCommitV1, true
	}
	return RuledAbort, true
}
