package txn

import (
	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"
)

// Doubt describes a transaction that is open in a log which may have missed its marker
// (docs/decisions, number 44). The log's leader refuses the producer's records until it has a
// ruling.
type Doubt struct {
	Producer Producer
	// Partition has the topic name under which the records were written.
	Partition ident.TopicPartition
	// Renamed is set if the topic now has another name, so that the coordinator's markers cannot
	// reach it.
	Renamed bool
	// First is the position of the transaction's first record. Its leader epoch may be later than
	// the record's.
	First Position
	// MayBeSkipped is set if the partition may have been missing from the metadata since that
	// record, so that a coordinator may have skipped its marker. Otherwise a marker can only have
	// been lost with the end of the log.
	MayBeSkipped bool
	// FromTrash is set if the topic was deleted and then restored from the trash.
	FromTrash bool
}

// Ruling is a coordinator's answer to a Doubt. The numbers are sent between brokers.
type Ruling int8

// The rulings.
const (
	RuledNothing  Ruling = iota // no coordinator that knows the producer has answered
	RuledRunning                // the transaction is still open, and its marker will come as usual
	RuledCommit                 // the leader commits the records, with the producer's next epoch
	RuledAbort                  // the leader aborts the records; their transaction is no longer running
	RuledCommitV1               // like RuledCommit, but the marker keeps the producer's epoch
	RuledAborting               // like RuledAbort, but needs no warning: the coordinator is aborting anyway
)

// rule replies with a ruling for each doubt whose producer this machine knows.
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
		// The leader will abort its records. If they may belong to the running transaction, abort
		// that transaction as a whole. Otherwise it could later commit without those records.
		if ruling == RuledAbort && mayBeSame && !t.state.preparing() && !fenced[t] {
			m.logger.Info("aborting a transaction, because a partition cannot continue it after a restore, a recovery or a loss of records",
				"transactional_id", t.id, "producer_id", t.producerID, "epoch", t.epoch, "topic", d.Partition.Topic, "partition", d.Partition.Partition)
			fenced[t] = true
			m.countEnd(outcomeTimedOut) // the metrics count all aborts that no producer caused as timeouts
			m.fence(t)
		}
	}
	// A leader's marker cannot be undone. So the reply waits until the aborts above, and all state
	// that the rulings rest on, are committed.
	m.out.Reply(to, rulings)
}

// ownersOf maps the producer id of each doubt to the transaction that has it as its current or
// previous producer id, or to nil.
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

// ruleOn decides a doubt about the producer of t. mayBeSame reports whether the records in doubt
// may belong to the producer's current transaction.
func (t *transaction) ruleOn(d Doubt) (_ Ruling, mayBeSame bool) {
	if t.producerID != d.Producer.ID {
		if t.state == CompleteCommit && exhausted(d.Producer.Epoch) {
			return RuledCommit, true
		}
		return RuledAbort, false
	}
	isSameEpoch := t.epoch == d.Producer.Epoch
	isNextEpoch := t.epoch-1 == d.Producer.Epoch
	// A decided transaction never counts as running: its marker for this log may have been written already, and lost.
	switch {
	case t.history.committed.contains(d.Producer.Epoch), isNextEpoch && t.commitsAsV2(d.Partition):
		return RuledCommit, false
	case isSameEpoch && !d.MayBeSkipped && t.history.hasOnlyCommitsAfter(d.First): // the history omits aborts that fenced the producer or skipped this log
		return RuledCommitV1, false
	case t.state == PrepareAbort && t.contains(d.Partition) && !d.MayBeSkipped && (isSameEpoch || isNextEpoch):
		return RuledAborting, true
	case t.version < epochBump:
		return t.ruleOnV1(d)
	case t.state == Ongoing && isSameEpoch && t.contains(d.Partition) && !d.Renamed:
		return RuledRunning, true
	}
	// With the same epoch, the producer must be fenced even if no transaction is open here: the
	// coordinator's own log may have lost the start of the transaction.
	return RuledAbort, isSameEpoch
}

// commitsAsV2 reports whether the last transaction was committed with transaction version 2,
// judging by its state alone. That is needed for records of older coordinators, which store no
// history. With transaction.version=0 a record lacks the client's version too, so the absence of
// stints stands in for it.
func (t *transaction) commitsAsV2(p ident.TopicPartition) bool {
	if t.version >= epochBump {
		return t.state == PrepareCommit || t.state == CompleteCommit
	}
	return t.state == PrepareCommit && t.contains(p) && !t.hasStints()
}

// ruleOnV1 is like ruleOn, but for a version 1 producer, whose transactions share an epoch.
//
// A marker is skipped only while the partition is missing from the metadata, which ends a stint.
// Any later transaction therefore added the partition in a later stint. So if the current
// transaction added the partition in the stint of the records in doubt, the records belong to it,
// unless their marker was written and then lost.
func (t *transaction) ruleOnV1(d Doubt) (_ Ruling, mayBeSame bool) {
	added, found := t.stintOf(d.Partition)
	isSameTopic := added.Topic == d.First.Topic
	isLater := found && isSameTopic && added.Since > d.First.LeaderEpoch
	switch {
	case t.epoch != d.Producer.Epoch, d.MayBeSkipped && isLater, t.history.hasAbortAfter(d.First):
		return RuledAbort, false
	case d.FromTrash: // outcomes stored for a topic in the trash are missing from the history
		return RuledAbort, found
	case !found: // the coordinator's own log may have lost that the partition was added
		return RuledAbort, true
	case d.MayBeSkipped && !isSameTopic && added != Stint{}: // a transaction can write to both a topic and its recreated successor
		return RuledAbort, true
	case t.state == Ongoing:
		return RuledRunning, true
	case t.state == PrepareCommit:
		return RuledCommitV1, true
	}
	return RuledAbort, true
}
