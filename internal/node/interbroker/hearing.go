package interbroker

import (
	"context"
	"maps"
	"slices"
	"time"

	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// hearingTimeout limits the wait for all coordinators to report on open transactions, so that an
// unresponsive coordinator cannot hold up the responses of the others.
const hearingTimeout = txn.InquiryTimeout + time.Second

// hearing holds the merged responses of all transaction coordinators to one inquiry. A partition
// leader inquires about an open transaction if it may have missed the commit or abort marker.
type hearing struct {
	txn.Answer
	anyKafka bool // a coordinator was not asked, because it runs Apache Kafka
}

// hear asks all transaction coordinators about open transactions whose markers a partition may have
// missed. It waits until the state of each transaction is known, all coordinators have responded,
// or hearingTimeout has passed. The callback sends one inquiry, and must not block.
func hear(doubts []txn.Doubt, image *metadata.Image, ask func(int32, txn.Inquiry, chan<- txn.Answer)) hearing {
	shards, anyKafka := coordinatorsIn(image)
	h := hearing{txn.Answer{Rulings: map[int]txn.Ruling{}, Complete: shards[metadata.NoLeader] == nil}, anyKafka}
	delete(shards, metadata.NoLeader)
	answers := make(chan txn.Answer, len(shards))
	for _, broker := range slices.Sorted(maps.Keys(shards)) {
		ask(broker, txn.Inquiry{Shards: shards[broker], Doubts: doubts}, answers)
	}
	timeout := time.After(hearingTimeout)
	for left := len(shards); left > 0 && len(h.Rulings) < len(doubts); left-- {
		select {
		case a := <-answers:
			maps.Copy(h.Rulings, a.Rulings)
			h.Complete = h.Complete && a.Complete
		case <-timeout:
			h.Complete = false
			return h
		}
	}
	return h
}

// rulingOn decides what to do with the open transaction d, given the transaction coordinators'
// responses so far. index is the position of d in h.Rulings. isOverdue is true if the outcome has
// been unknown for longer than transaction.max.timeout.ms.
//
// It returns txn.RuledNothing if a later response could still change the decision.
func (h hearing) rulingOn(index int, d txn.Doubt, isOverdue bool) txn.Ruling {
	switch {
	case h.Rulings[index] != txn.RuledNothing:
		return h.Rulings[index]
	case h.anyKafka && !d.MayBeSkipped:
		// Some coordinators run Apache Kafka, and cannot be asked about open transactions. It is
		// safe to assume that the transaction is still running, because its marker cannot have been
		// missed. A coordinator omits a marker only if the partition is absent from the metadata,
		// and this partition was present throughout the transaction.
		//
		// Do not wait for the remaining coordinators. They may be restarting for a migration, and
		// the wait would block the producer.
		return txn.RuledRunning
	case !h.Complete:
		return txn.RuledNothing
	// The topic was deleted and then restored from the trash. By restoring it, the operator has
	// accepted that transactions with an unknown outcome are aborted.
	case d.FromTrash:
		return txn.RuledAbort
	// Some coordinators run Apache Kafka, which cannot be asked about open transactions. Assume
	// that the transaction is running on one of them.
	case h.anyKafka:
		return txn.RuledRunning
	case isOverdue:
		return txn.RuledAbort
	}
	// No coordinator knows the transaction, but do not abort it before it is overdue. The operator
	// may still restore the coordinator's state by running `gregor recover` again with more log
	// directories.
	return txn.RuledNothing
}

// coordinatorsIn returns the partitions of __transaction_state, grouped by leader. It omits leaders
// that run Apache Kafka, which cannot be asked about open transactions. anyKafka is true if it has
// omitted any.
func coordinatorsIn(image *metadata.Image) (shards map[int32][]int32, anyKafka bool) {
	topic := image.Topic(ident.TransactionsTopic)
	if topic == nil {
		return nil, false
	}
	shards = map[int32][]int32{}
	for i, p := range topic.Partitions {
		// Only gregor announces the trash.
		if b := image.Broker(p.Leader); b != nil && !metadata.HasTrash(b.Features) {
			anyKafka = true
		} else {
			shards[p.Leader] = append(shards[p.Leader], int32(i))
		}
	}
	return shards, anyKafka
}

// inquire sends q to the transaction coordinator on a broker, in the background. The channel
// receives exactly one value: the response, or the zero Answer if the request fails.
func (t *Transactions) inquire(broker int32, q txn.Inquiry, answers chan<- txn.Answer) {
	if !t.goCall(func() { answers <- t.awaitAnswer(broker, q) }) {
		answers <- txn.Answer{}
	}
}

// awaitAnswer asks the transaction coordinator on a broker about open transactions, and waits for
// the response.
func (t *Transactions) awaitAnswer(broker int32, q txn.Inquiry) (answer txn.Answer) {
	resp, err := request.Await(context.Background(), func(done func(*kmsg.AddPartitionsToTxnResponse, error)) {
		t.addPartitions(t.inquiries, broker, q.Request(), done)
	})
	if err == nil {
		answer, err = txn.AnswerIn(resp)
	}
	if err != nil {
		t.logger.Debug("cannot ask a coordinator about transactions that may have missed their markers, retrying",
			"broker", broker, "error", err)
		return txn.Answer{}
	}
	return answer
}
