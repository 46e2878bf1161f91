package txn

import "gregor/internal/coordinator"

// Doubt is a transaction that is open in a log which may have missed its marker (decision 44). Until the leader of that log has a
// ruling, it takes no records of the producer.
type Doubt struct {
	Producer  Producer
	Partition TopicPartition // with the name under which the records were written
	Renamed   bool           // no marker can reach the log
	// RecoveredMs is the time of the recovery that has raised the doubt. It is 0 if the log is known to have been away. Then the
	// producer may have gone on in another topic of the same name.
	RecoveredMs int64
}

// Ruling is a coordinator's answer to a Doubt. The numbers are sent between brokers.
type Ruling int8

// The rulings.
const (
	RuledNothing Ruling = iota // the coordinator does not have the producer
	RuledRunning               // the marker will come as usual
	RuledCommit                // the leader commits the records, with the producer's next epoch
	RuledAbort                 // the leader aborts the records; their transaction is over, or can no longer commit
)

// rule answers only when its aborts, and all else that the rulings rest on, are committed.
func (m *Machine) rule(to coordinator.Token, e *askRulings) {
	m.out.Divisible = true
	byProducer := make(map[int64]*transaction, len(m.txns))
	for _, t := range m.txns {
		byProducer[t.producerID] = t
	}
	rulings := map[int]Ruling{}
	fenced := map[*transaction]bool{}
	for i, d := range e.doubts {
		t := byProducer[d.Producer.ID]
		if t == nil {
			continue
		}
		ruling, mayBeSame := t.ruleOn(d)
		rulings[i] = ruling
		if ruling == RuledAbort && mayBeSame && t.state == Ongoing && !fenced[t] {
			m.logger.Info("aborting a transaction, because a restored partition cannot continue it",
				"transactional_id", t.id, "producer_id", t.producerID, "epoch", t.epoch, "topic", d.Partition.Topic, "partition", d.Partition.Partition)
			fenced[t] = true
			m.countEnd(outcomeTimedOut)
			m.fence(t)
		}
	}
	m.out.Reply(to, rulings)
}

// ruleOn also reports whether the doubted records may belong to the producer's present transaction.
func (t *transaction) ruleOn(d Doubt) (_ Ruling, mayBeSame bool) {
	if t.version < epochBump {
		return t.ruleOnV1(d)
	}
	// Each transaction has its own epoch, and its end has the next one.
	isOpen := t.state == Ongoing && t.epoch == d.Producer.Epoch
	isCommitted := (t.state == PrepareCommit || t.state == CompleteCommit) && t.epoch-1 == d.Producer.Epoch
	switch {
	case isCommitted:
		return RuledCommit, true
	case isOpen && t.contains(d.Partition) && !d.Renamed:
		return RuledRunning, true
	}
	return RuledAbort, isOpen
}

// ruleOnV1 is for a producer whose transactions share an epoch. The present one is the doubted one if it had the partition before the
// recovery. Each coordinator was elected after the recovery, so a clock that is behind can only abort a transaction as a whole.
func (t *transaction) ruleOnV1(d Doubt) (_ Ruling, mayBeSame bool) {
	isInherited := t.inherited != nil && t.inherited.contains(d.Partition)
	switch {
	case t.epoch != d.Producer.Epoch, !t.contains(d.Partition):
		return RuledAbort, false
	case d.RecoveredMs == 0:
		return RuledAbort, true
	case !isInherited && t.startMs > d.RecoveredMs:
		return RuledAbort, false
	case t.state.preparing(), isInherited && t.inherited.updateMs <= d.RecoveredMs:
		// Without a ruling the producer could not write to the partition. So if it commits, it has written before the recovery.
		return RuledRunning, true
	}
	return RuledAbort, true
}
