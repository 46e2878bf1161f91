package txn

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator"
)

// initProducer assigns the producer id and next epoch of a transactional id. That fences all
// producers with an earlier epoch. If a transaction is still open, it is aborted, and the client
// retries until that is done.
func (m *Machine) initProducer(to coordinator.Token, e *initProducer) {
	refuse := func(err *kerr.Error) { m.out.ReplyNow(to, initReply{err: err}) }
	t := m.txns[e.id]
	switch {
	case t == nil:
		m.firstProducer(to, e)
	case !t.mayInit(e.expected):
		refuse(kerr.ProducerFenced)
	case t.state.preparing():
		refuse(kerr.ConcurrentTransactions)
	case t.state == Ongoing:
		m.countEnd(outcomeFenced)
		m.fence(t)
		m.out.Reply(to, initReply{err: kerr.ConcurrentTransactions})
	case t.repeats(e.expected):
		// The epoch was already assigned, but the client did not get the answer (KIP-360).
		m.giveProducer(to, t, e, Producer{t.producerID, t.epoch}, t.lastEpoch)
	case e.expected != nil && e.expected.Epoch != t.epoch && e.expected.Epoch != t.lastEpoch:
		refuse(kerr.ProducerFenced)
	case !exhausted(t.epoch):
		m.giveProducer(to, t, e, Producer{t.producerID, t.epoch + 1}, e.lastEpoch())
	case e.newID < 0:
		m.out.ReplyNow(to, needsID{})
	default:
		m.giveProducer(to, t, e, Producer{e.newID, 0}, e.lastEpoch())
	}
}

// lastEpoch returns the epoch that the producer sent in InitProducerId, or -1 for a new producer.
func (e *initProducer) lastEpoch() int16 {
	if e.expected == nil {
		return noProducerEpoch
	}
	return e.expected.Epoch
}

// mayInit checks the producer id in an InitProducerId request. It accepts a request without an id,
// or with the current id.
//
// It also accepts the previous id if its epochs have run out. The producer was then given a new id,
// but may have missed that response.
func (t *transaction) mayInit(expected *Producer) bool {
	return expected == nil || expected.ID == t.producerID || expected.ID == t.previousID && exhausted(expected.Epoch)
}

// repeats reports whether an InitProducerId is a retry of the request that assigned the current
// epoch. The epoch math.MaxInt16 is excluded: it only serves to fence a producer, and must never be
// returned to a client.
func (t *transaction) repeats(expected *Producer) bool {
	return expected != nil && expected.Epoch != t.epoch && expected.Epoch == t.lastEpoch && t.epoch != math.MaxInt16
}

// firstProducer assigns a new producer id to a transactional id that is unknown or has expired. As
// in Kafka, any old producer id in the request is ignored.
func (m *Machine) firstProducer(to coordinator.Token, e *initProducer) {
	if e.newID < 0 {
		m.out.ReplyNow(to, needsID{})
		return
	}
	s := stored{
		state: Empty, producerID: e.newID, previousID: e.newID, nextID: noProducerID, nextEpoch: noProducerEpoch,
		timeoutMs: e.timeoutMs, startMs: noTimestamp, updateMs: m.now.WallMs,
	}
	m.store(e.id, &s)
	m.out.Reply(to, initReply{producer: Producer{s.producerID, s.epoch}})
}

func (m *Machine) giveProducer(to coordinator.Token, t *transaction, e *initProducer, p Producer, lastEpoch int16) {
	s := t.become(Empty, m.now.WallMs)
	if p == (Producer{t.producerID, t.epoch}) {
		s.previousID = t.previousID // a retry must store the same state as the first request
	}
	s.history = t.history.inNextEpoch()
	if p.ID != t.producerID {
		s.history = history{}
	}
	s.producerID, s.epoch, s.timeoutMs = p.ID, p.Epoch, e.timeoutMs
	s.nextID, s.partitions, s.startMs = noProducerID, nil, noTimestamp
	t.lastEpoch = lastEpoch
	m.store(t.id, &s)
	// Reply only when the new epoch is committed. Otherwise a coordinator that lost the record
	// could give the same epoch to a second producer, and neither would be fenced.
	m.out.Reply(to, initReply{producer: p})
	m.logger.Debug("assigned a producer id", "transactional_id", t.id, "producer_id", p.ID, "epoch", p.Epoch)
}
