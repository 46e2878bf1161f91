package txn

import (
	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

// addPartitions adds partitions to a transaction, and starts the transaction if necessary. If
// e.verifyOnly is set, it only checks whether the partitions have been added.
func (m *Machine) addPartitions(to coordinator.Token, e *addPartitions) {
	t := m.txns[e.id]
	if err := t.mayAdd(e.producer); err != nil {
		m.out.ReplyNow(to, addReply{err: err})
		return
	}
	if e.verifyOnly {
		missing := make([]bool, len(e.partitions))
		for i, p := range e.partitions {
			missing[i] = !t.contains(p)
		}
		m.followNewTopics(t, e.partitions)
		m.out.Reply(to, addReply{missing: missing})
		return
	}
	all := union(t.partitions, e.partitions)
	if t.state == Ongoing && len(all) == len(t.partitions) {
		m.out.Reply(to, addReply{})
		return
	}
	s := t.become(Ongoing, m.now.WallMs)
	s.partitions, s.version = all, e.version
	s.stints = nil
	if t.state != Ongoing {
		s.startMs = m.now.WallMs
	}
	r := recordOf(t.id, &s, m.config().TransactionVersion)
	if !m.fits(r, 0) {
		// The transaction's partitions do not fit into one record. Refuse the request now, instead
		// of letting the append fail as Kafka does.
		m.logger.Error("a transaction has too many partitions for a record of "+ident.TransactionsTopic+
			"; use fewer partitions in one transaction", "transactional_id", t.id, "partitions", len(all), "bytes", len(r.Value))
		m.out.ReplyNow(to, addReply{err: kerr.UnknownServerError})
		return
	}
	if e.version < epochBump {
		s.stints = t.stintsWith(all, m.presentStint)
	}
	m.out.Append(m.withHeaders(r, &s))
	// Reply only once the record that adds the partitions is committed. Otherwise the producer
	// could write to a partition that the coordinator forgets in a failover. That partition would
	// never get a marker, and would block read_committed consumers forever.
	m.out.Reply(to, addReply{})
}

// mayAdd returns an error unless producer p may add partitions to its transaction now.
func (t *transaction) mayAdd(p Producer) *kerr.Error {
	switch {
	case t == nil:
		return kerr.InvalidProducerIDMapping
	case t.state.preparing() && p.ID == t.nextID && p.Epoch == 0:
		// The producer had used up its epochs, so it got a new producer id when it ended its last
		// transaction. This request already has the new id. Make the producer retry, because the
		// markers of the last transaction are still being written.
		return kerr.ConcurrentTransactions
	case p.ID != t.producerID:
		return kerr.InvalidProducerIDMapping
	case p.Epoch != t.epoch:
		return kerr.ProducerFenced
	case t.state.preparing():
		// The markers of the previous transaction are still being written. If a new transaction
		// started now, one of those markers could land after its records, and would wrongly commit
		// or abort them.
		return kerr.ConcurrentTransactions
	}
	return nil
}

// fits reports whether r still fits into a batch of __transaction_state if it grows by the given
// number of bytes.
func (m *Machine) fits(r coordinator.Record, more int) bool {
	const overhead = 128 // bytes that a one-record batch needs besides the key and value
	return len(r.Key)+len(r.Value)+more+overhead <= m.config().MaxBatchBytes
}
