package txn

import (
	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"
)

// Doubt is a transaction that is open in a log which may have missed its marker (decision 44). Until the leader of that log has a
// ruling, it takes no records of the producer.
type Doubt struct {
	Producer     Producer
	Partition    ident.TopicPartition // with the name under which the records were written
	Renamed      bool                 // no marker can reach the log
	First        Position             // of its first record; the leader epoch may be a later one
	MayBeSkipped bool                 // the metadata may have lacked the partition since then; otherwise only the end of the log may be lost
	FromTrash    bool                 // the log is known to have been away
}

// Ruling is a coordinator's answer to a Doubt. The numbers are sent between brokers.
type Ruling int8

// The rulings.
const (
	RuledNothing  Ruling = iota // no coordinator with the producer has answered
	RuledRunning                // the marker will come as usual
	RuledCommit                 // the leader commits the records, with the producer's next epoch
	RuledAbort                  // the leader aborts the records; no transaction that may have them still runs
	RuledCommitV1               // RuledCommit with the same epoch
	RuledAborting               // RuledAbort that needs no warning, because the coordinator is sending the same marker
)

// rule answers only when its aborts, and all else that the rulings rest on, are committed.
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
		if ruling == RuledAbort && mayBeSame && !t.state.preparing() && !fenced[t] {
			m.logger.Info("aborting a transaction, because a partition cannot continue it after a restore, a recovery or a loss of records",
				"transactional_id", t.id, "producer_id", t.producerID, "epoch", t.epoch, "topic", d.Partition.Topic, "partition", d.Partition.Partition)
			fenced[t] = true
			m.countEnd(outcomeTimedOut) // as for each abort that no producer has caused
			m.fence(t)
		}
	}
	m.out.Reply(to, rulings)
}

// ownersOf returns the transactional ids that have the producer ids of some doubts, or have just used them up.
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

// ruleOn also reports whether the doubted records may belong to the producer's present transaction.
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
	case isSameEpoch && !d.MayBeSkipped && t.history.hasOnlyCommitsAfter(d.First): // neither a fencing nor a skipped abort has a position
		return RuledCommitV1, false
	case t.state == PrepareAbort && t.contains(d.Partition) && !d.MayBeSkipped && (isSameEpoch || isNextEpoch):
		return RuledAborting, true
	case t.version < epochBump:
		return t.ruleOnV1(d)
	case t.state == Ongoing && isSameEpoch && t.contains(d.Partition) && !d.Renamed:
		return RuledRunning, true
	}
	return RuledAbort, isSameEpoch // also without a transaction, whose start the coordinator's own log may have lost
}

// commitsAsV2 is for the record of an older coordinator, which has no history. With transaction.version=0 it has no version either.
func (t *transaction) commitsAsV2(p ident.TopicPartition) bool {
	if t.version >= epochBump {
		return t.state == PrepareCommit || t.state == CompleteCommit
	}
	return t.state == PrepareCommit && t.contains(p) && !t.hasStints()
}

// ruleOnV1 is for a producer whose transactions share an epoch. If the marker of the doubted one was left out, the stint of its records was
// over by then. So a transaction that has added the partition in that stint is the doubted one, unless a marker was written and lost.
func (t *transaction) ruleOnV1(d Doubt) (_ Ruling, mayBeSame bool) {
	added, found := t.stintOf(d.Partition)
	isSameTopic := added.Topic == d.First.Topic
	isLater := found && isSameTopic && added.Since > d.First.LeaderEpoch
	switch {
	case t.epoch != d.Producer.Epoch, d.MayBeSkipped && isLater, t.history.hasAbortAfter(d.First):
		return RuledAbort, false
	case d.FromTrash: // its markers may have gone to the metadata, where they have no positions
		return RuledAbort, found
	case !found: // the coordinator's own log may have lost that the partition was added
		return RuledAbort, true
	case d.MayBeSkipped && !isSameTopic && added != Stint{}: // one transaction can write to two topics of a name
		return RuledAbort, true
	case t.state == Ongoing:
		return RuledRunning, true
	case t.state == PrepareCommit:
		return RuledCommitV1, true
	}
	return RuledAbort, true
}
