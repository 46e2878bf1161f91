package datapath

import (
	"fmt"

	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// producer is a producer id and epoch, and its transactional id if it has one.
type producer struct {
	id    int64
	epoch int16
	txn   *string
}

// newProducer sends InitProducerId. The argument is the transactional id, or "" for a producer
// without transactions.
func (s *script) newProducer(txn string) producer {
	s.t.Helper()
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionTimeoutMillis = 60_000
	if txn != "" {
		txn = s.run + txn
		req.TransactionalID = &txn
	}
	var r *kmsg.InitProducerIDResponse
	// Retry, because InitProducerId fails while an earlier transaction is still being completed.
	kit.Until(s.t, "there is a producer id", func() bool {
		r = s.Ask(4, req).(*kmsg.InitProducerIDResponse)
		return r.ErrorCode == 0
	})
	label(s.producers, r.ProducerID, "P")
	return producer{r.ProducerID, r.ProducerEpoch, req.TransactionalID}
}

// batch returns a batch of n records from this producer, with the given base sequence.
func (p producer) batch(n int, sequence int32) record.Batch {
	return records(n, record.BuilderOptions{
		Transactional: p.txn != nil, Producer: &record.Producer{ID: p.id, Epoch: p.epoch, BaseSequence: sequence},
	})
}

func (p producer) later(epochs int16) producer {
	p.epoch += epochs
	return p
}

func (s *script) produceBy(v int16, p producer, topic string, b record.Batch) string {
	s.t.Helper()
	req := s.produceRequest(v, -1, to{topic, 0, b})
	req.TransactionID = p.txn
	return s.produceAs(v, req)
}

// idempotence sends an idempotent producer's batches with duplicate sequence numbers, with gaps,
// and with stale epochs.
func idempotence(s *script) {
	s.everyPlay(produceFrom, produceTo, func(v int16) {
		topic := s.topic(fmt.Sprint("t.", v), 1)
		p := s.newProducer("")
		try := func(what string, p producer, n int, sequence int32) {
			s.t.Helper()
			s.say("Produce %s: %s", what, s.produceBy(v, p, topic, p.batch(n, sequence)))
		}
		try("a first batch from sequence 5", p, 2, 5)
		try("the next batch", p, 1, 7)
		try("the first one again", p, 2, 5)
		try("the last one again", p, 1, 7)
		try("the last one, with a record more", p, 2, 7)
		try("a batch after a gap", p, 1, 9)
		try("a batch before the first", p, 1, 3)
		for i := range int32(5) {
			try("one of five more", p, 1, 8+i)
		}
		try("the last but five again", p, 1, 7)
		try("the last but four again", p, 1, 8)
		try("a later epoch not from sequence 0", p.later(1), 1, 13)
		try("a later epoch", p.later(1), 1, 0)
		try("the epoch before", p, 1, 13)
		try("an epoch of -1", p.later(-1-p.epoch), 1, 0)
		unknown := producer{id: p.id + 1_000_000}
		label(s.producers, unknown.id, "P")
		try("an unknown producer from sequence 3", unknown, 1, 3)
		try("the end of the sequence numbers", producer{id: p.id + 2_000_000}, 2, 1<<31-2)
		try("round again", producer{id: p.id + 2_000_000}, 2, 0)
		label(s.producers, p.id+2_000_000, "P")
		s.say("Fetch all of it: %s", s.fetch(12, from{topic: topic}))
	})
}

func (s *script) addToTxn(p producer, topic string) {
	s.t.Helper()
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = *p.txn, p.id, p.epoch
	req.Topics = append(req.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: topic, Partitions: []int32{0}})
	kit.Until(s.t, "the partition is in the transaction", func() bool {
		return s.Ask(3, req).(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
}

// endTxn commits or aborts a transaction, and waits until its marker is written. The end argument
// is the expected log end offset after the marker.
func (s *script) endTxn(p producer, commit bool, topic string, end int64) {
	s.t.Helper()
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = *p.txn, p.id, p.epoch, commit
	if r := s.Ask(3, req).(*kmsg.EndTxnResponse); r.ErrorCode != 0 {
		s.t.Fatal(code(r.ErrorCode))
	}
	kit.Until(s.t, "the marker is there", func() bool {
		list := kmsg.NewPtrListOffsetsRequest()
		list.ReplicaID = -1
		list.Topics = []kmsg.ListOffsetsRequestTopic{
			{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1, CurrentLeaderEpoch: -1}}},
		}
		return s.Ask(4, list).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset == end
	})
}

// isolation sends Fetch and ListOffsets at both isolation levels to a partition with open, aborted
// and committed transactions.
func isolation(s *script) {
	topic := s.topic("t", 1)
	look := func(when string) {
		s.t.Helper()
		for level, what := range []string{"read uncommitted", "read committed"} {
			s.everyFetch(what+" "+when, func(v int16) string {
				req := s.fetchRequest(from{topic: topic})
				req.IsolationLevel = int8(level)
				return s.fetchAs(v, req)
			})
			s.everyList(what+" "+when, func(v int16) string {
				as := func(r *kmsg.ListOffsetsRequest) { r.IsolationLevel = int8(level) }
				return s.list(v, topic, 0, -1, as) + ", by time " + s.list(v, topic, 0, made+1, as)
			})
		}
	}
	one, two := s.newProducer("one"), s.newProducer("two")
	send := func(p producer, sequence int32) {
		s.t.Helper()
		req := s.produceRequest(9, -1, to{topic, 0, p.batch(2, sequence)})
		req.TransactionID = p.txn
		if r := s.Ask(9, req).(*kmsg.ProduceResponse).Topics[0].Partitions[0]; r.ErrorCode != 0 {
			s.t.Fatalf("%s %s", code(r.ErrorCode), text(r.ErrorMessage))
		}
	}
	s.fill(topic, 0, plain(1))
	s.addToTxn(one, topic)
	send(one, 0)
	look("with an open transaction")
	s.addToTxn(two, topic)
	send(two, 0)
	s.fill(topic, 0, plain(1))
	s.endTxn(two, false, topic, 7)
	look("with an aborted transaction behind an open one")
	s.endTxn(one, true, topic, 8)
	look("with an aborted and a committed one")
	s.everyFetch("read committed behind the aborted transaction", func(v int16) string {
		req := s.fetchRequest(from{topic: topic, offset: 7})
		req.IsolationLevel = 1
		return s.fetchAs(v, req)
	})
	s.everyFetch("read committed with a limit before it", func(v int16) string {
		req := s.fetchRequest(from{topic: topic, maxBytes: 10})
		req.IsolationLevel = 1
		return s.fetchAs(v, req)
	})

	s.everyPlay(produceFrom, produceTo, func(v int16) {
		topic := s.topic(fmt.Sprint("produced.", v), 1)
		p := s.newProducer(fmt.Sprint("of-version-", v))
		without := p
		without.txn = nil
		s.say("Produce in no transaction: %s", s.produceBy(v, p, topic, p.batch(1, 0)))
		s.addToTxn(p, topic)
		s.say("Produce without the transactional id: %s", s.produceBy(v, without, topic, p.batch(1, 0)))
		s.say("Produce in the transaction: %s", s.produceBy(v, p, topic, p.batch(1, 0)))
		s.say("Produce plain records with a transactional id: %s", s.produceBy(v, p, topic, plain(1)))
		s.say("Produce a batch of the producer that is not transactional: %s", s.produceBy(v, without, topic, without.batch(1, 1)))
		s.say("Fetch all of it: %s", s.fetch(12, from{topic: topic}))
	})
}
