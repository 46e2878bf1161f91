package interbroker

import (
	"testing"
	"testing/synctest"

	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

func TestNoTransactionIsAbortedWhileItsCoordinatorMayStillAnswer(t *testing.T) {
	const answers, silent, older, loading = 2, 3, 4, 5
	// A partition leader asks the coordinators about an open transaction, and no answer mentions
	// its producer. Each entry lists the expected decision in three situations:
	//   - The topic was deleted and then restored from the trash.
	//   - The partition has just been recovered.
	//   - The partition was recovered long ago.
	for leader, want := range map[int32][3]txn.Ruling{
		answers:           {txn.RuledAbort, txn.RuledNothing, txn.RuledAbort},
		silent:            {},
		loading:           {},
		metadata.NoLeader: {},
		older:             {txn.RuledAbort, txn.RuledRunning, txn.RuledRunning},
	} {
		e := newEndsTest(t)
		e.apply(&metadata.RegisterBrokerRecord{BrokerID: older},
			&metadata.PartitionRecord{TopicID: metadata.UUID{1}, PartitionID: 1, Replicas: []int32{2, 3, 4, 5}, Leader: leader})
		ask := func(broker int32, _ txn.Inquiry, to chan<- txn.Answer) {
			if broker == 1 {
				to <- txn.Answer{Rulings: map[int]txn.Ruling{0: txn.RuledCommit}, Complete: true}
			} else if broker != silent {
				to <- txn.Answer{Complete: broker == answers}
			}
		}
		synctest.Test(t, func(t *testing.T) {
			h := hear(make([]txn.Doubt, 2), e.image, ask)
			trashed := txn.Doubt{FromTrash: true, MayBeSkipped: true}
			recovered := txn.Doubt{MayBeSkipped: true}
			got := [3]txn.Ruling{h.rulingOn(1, trashed, false), h.rulingOn(1, recovered, false), h.rulingOn(1, recovered, true)}
			if got != want || h.rulingOn(0, trashed, true) != txn.RuledCommit {
				t.Errorf("with a coordinator on broker %d the rulings are %v and %v, want a commit and %v", leader, h.Rulings, got, want)
			}
		})
	}
}

func TestAPartitionThatDoesNotExistYetHasAnUnknownStint(t *testing.T) {
	var transactions Transactions
	transactions.image.Store(metadata.NewImage("c"))
	if got := transactions.presentStint(ident.TopicPartition{Topic: "__consumer_offsets"}); got != (txn.Stint{}) {
		t.Errorf("the stint %v would pass for that of another topic", got)
	}
}

func TestDuringAnUpgradeOnlyARecoveryWaitsForAllCoordinators(t *testing.T) {
	h := hearing{anyKafka: true}
	for recovered, want := range map[bool]txn.Ruling{false: txn.RuledRunning, true: txn.RuledNothing} {
		if got := h.rulingOn(0, txn.Doubt{MayBeSkipped: recovered}, false); got != want {
			t.Errorf("recovered: %v; the ruling is %v, want %v", recovered, got, want)
		}
	}
}
