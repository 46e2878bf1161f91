package interbroker

import (
	"maps"
	"slices"
	"time"

	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// hearingPatience is how long a silent coordinator can delay the rulings of the others.
const hearingPatience = txn.InquiryTimeout + time.Second

// hearing is what the coordinators have said in one round.
type hearing struct {
	txn.Answer
	anyOlder bool // a coordinator runs Apache Kafka or an older release, and was not asked
}

// hear asks all coordinators, and waits until each doubt has a ruling, all have answered, or the patience is over. ask must not block.
func hear(doubts []txn.Doubt, image *metadata.Image, ask func(int32, txn.Inquiry, chan<- txn.Answer)) hearing {
	shards, anyOlder := coordinatorsIn(image)
	h := hearing{txn.Answer{Rulings: map[int]txn.Ruling{}, Complete: shards[metadata.NoLeader] == nil}, anyOlder}
	delete(shards, metadata.NoLeader)
	answers := make(chan txn.Answer, len(shards))
	for _, broker := range slices.Sorted(maps.Keys(shards)) {
		ask(broker, txn.Inquiry{Shards: shards[broker], Doubts: doubts}, answers)
	}
	timeout := time.After(hearingPatience)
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

// rulingOn returns txn.RuledNothing while a later answer could differ. isOverdue says that the doubt is older than transaction.max.timeout.ms.
func (h hearing) rulingOn(index int, d txn.Doubt, isOverdue bool) txn.Ruling {
	switch {
	case h.Rulings[index] != txn.RuledNothing:
		return h.Rulings[index]
	case h.anyOlder && !d.MayBeSkipped: // during an upgrade, a mere restart must not make a producer wait for the coordinators of others
		return txn.RuledRunning
	case !h.Complete:
		return txn.RuledNothing
	case d.FromTrash: // the operator has accepted the loss
		return txn.RuledAbort
	case h.anyOlder: // nothing shows that a marker was missed, and no answer will come
		return txn.RuledRunning
	case isOverdue:
		return txn.RuledAbort
	}
	return txn.RuledNothing // a second recovery, with more sources, may bring the coordinator's state back
}

// coordinatorsIn returns the partitions of __transaction_state by their leaders. It leaves out those on Apache Kafka or an older release.
func coordinatorsIn(image *metadata.Image) (shards map[int32][]int32, anyOlder bool) {
	topic := image.Topic(ident.TransactionsTopic)
	if topic == nil {
		return nil, false
	}
	shards = map[int32][]int32{}
	for i, p := range topic.Partitions {
		if b := image.Broker(p.Leader); b != nil && !metadata.HasTrash(b.Features) { // inquiries came with the trash
			anyOlder = true
		} else {
			shards[p.Leader] = append(shards[p.Leader], int32(i))
		}
	}
	return shards, anyOlder
}

// inquire sends exactly one answer, which is empty after a failure.
func (t *Transactions) inquire(broker int32, q txn.Inquiry, answers chan<- txn.Answer) {
	if !t.goCall(func() { answers <- t.awaitAnswer(broker, q) }) {
		answers <- txn.Answer{}
	}
}

// awaitAnswer takes a lane, because the coordinator may be slow.
func (t *Transactions) awaitAnswer(broker int32, q txn.Inquiry) (answer txn.Answer) {
	links, release := t.lanes.take(broker, maxLanes)
	if links == nil {
		return answer
	}
	defer release()
	resp, err := t.addPartitions(links, broker, q.Request())
	if err == nil {
		answer, err = txn.AnswerIn(resp)
	}
	if err != nil {
		t.logger.Debug("cannot ask a coordinator about transactions that may have missed their markers, retrying", "broker", broker, "error", err)
		return txn.Answer{}
	}
	return answer
}
