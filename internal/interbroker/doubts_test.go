package interbroker

import (
	"slices"
	"testing"

	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
)

func TestNoTransactionIsAbortedWhileItsCoordinatorMayStillAnswer(t *testing.T) {
	const answers, silent, older = 2, 3, 4
	doubts := []txn.Doubt{{}, {}, {RecoveredMs: 5}} // broker 1 has the first producer
	for leader, want := range map[int32][]txn.Ruling{
		answers:           {txn.RuledCommit, txn.RuledAbort, txn.RuledAbort},
		silent:            {txn.RuledCommit, txn.RuledNothing, txn.RuledNothing},
		metadata.NoLeader: {txn.RuledCommit, txn.RuledNothing, txn.RuledNothing},
		older:             {txn.RuledCommit, txn.RuledAbort, txn.RuledRunning},
	} {
		e := newEndsTest(t)
		e.apply(&metadata.RegisterBrokerRecord{BrokerID: older},
			&metadata.PartitionRecord{TopicID: metadata.UUID{1}, PartitionID: 1, Replicas: []int32{2, 3, 4}, Leader: leader})
		got := rulingsOn(doubts, e.image, func(broker int32, _ txn.Inquiry) txn.Answer {
			if broker == 1 {
				return txn.Answer{Rulings: map[int]txn.Ruling{0: txn.RuledCommit}, Complete: true}
			}
			return txn.Answer{Complete: broker == answers}
		})
		if !slices.Equal(got, want) {
			t.Errorf("with a coordinator on broker %d the rulings are %v, want %v", leader, got, want)
		}
	}
}
