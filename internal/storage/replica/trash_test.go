package replica

import (
	"slices"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/producer"
)

func (w *world) deleteIntoTrash() {
	w.change(&metadata.RemoveTopicRecord{TopicID: id("t"), DeletedMs: w.clock.UnixMilli(), ExpiresMs: 1})
}

func (w *world) restoreAs(name string) {
	old := w.truth.Trashed(id("t"))
	topic := metadata.Topic{
		Name: name, ID: old.ID, Comeback: &metadata.Comeback{
			FormerName: "t", RestoredMs: w.clock.UnixMilli(), PauseMs: w.clock.UnixMilli() - old.DeletedMs,
		},
	}
	w.change(topic.Record(), old.Partitions[0].Record(old.ID, 0))
}

func (w *world) storeEnd(end metadata.TxnEnd) {
	epoch := w.truth.KeptPartition(id("t"), 0).LeaderEpoch
	w.change(&metadata.NoOpRecord{
		TrashChanges: []metadata.TrashChange{{TopicID: id("t"), ComebackEpoch: epoch, TxnEnds: []metadata.TxnEnd{end}}},
	})
}

func (w *world) electFirst() {
	w.publish(&metadata.PartitionChangeRecord{TopicID: id("t"), Leader: 1, ISR: []int32{1}})
}

func TestALogComesBackFromTheTrashUnderAnotherName(t *testing.T) {
	for name, story := range map[string]func(w *world, b *testBroker){
		"after years": func(w *world, b *testBroker) {
			w.deliver(1)
			b.passYears()
			w.restoreAs("u")
			w.deliver(1)
		},
		"the broker misses both": func(w *world, b *testBroker) {
			b.kill()
			w.restoreAs("u")
			b.start()
		},
		"snapshots show both": func(w *world, b *testBroker) {
			b.loadSnapshot(w.truth)
			w.restoreAs("u")
			b.loadSnapshot(w.truth)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := worldWithDirs(t, 1)
			w.deleteIntoTrash()
			story(w, w.brokers[1])
			w.same("u", []string{"a@0", "b@0"}, 1)
			w.brokers[1].wantSetAside(0)
		})
	}
}

func TestAReplicaThatLacksItsTrashGetsNoEmptyLog(t *testing.T) {
	w := worldWithDirs(t, 1)
	b := w.brokers[1]
	w.must(b.dirs.Delete(ident.TopicPartition{Topic: "t"}))
	w.deleteIntoTrash()
	w.restoreAs("t")
	w.deliver(1)
	if b.dirs.Get("t", 0) != nil {
		t.Fatal("the replica has a new log, which would be elected")
	}
}

func TestRetentionWaitsAfterARestore(t *testing.T) {
	w := worldWithDirs(t, 1)
	b := w.brokers[1]
	w.deleteIntoTrash()
	w.deliver(1)
	b.passYears()
	w.restoreAs("t")
	w.electFirst()
	w.clock = w.clock.Add(time.Hour)
	b.dirs.Step()
	w.same("t", []string{"a@0", "b@0"}, 1)
	w.clock = w.clock.Add(7 * 24 * time.Hour)
	b.dirs.Step()
	if start := b.dirs.Get("t", 0).StartOffset(); start != 2 {
		t.Errorf("one retention after the restore the log starts at %d, want 2", start)
	}
}

func TestARestoredLeaderEndsOnlyTransactionsFromBeforeTheDeletion(t *testing.T) {
	w := worldWithDirs(t, 1)
	b := w.brokers[1]
	begin := func(producerID int64) {
		l := b.dirs.Get("t", 0)
		_, err := l.AppendGuarded(txnBatch(producerID, 0, 0), l.LatestEpoch(), log.Coordinator, producer.Unverified)
		w.must(err)
	}
	wantOpen := func(want ...int64) {
		t.Helper()
		var open []int64
		for _, p := range b.dirs.Get("t", 0).Producers() {
			if p.CurrentTxnStartOffset >= 0 {
				open = append(open, p.ProducerID)
			}
		}
		if !slices.Equal(open, want) {
			t.Fatalf("the producers %v have open transactions, want %v", open, want)
		}
	}
	begin(1)
	begin(2)
	w.deleteIntoTrash()
	w.storeEnd(metadata.TxnEnd{ProducerID: 1, Commit: true})
	w.restoreAs("t")
	w.electFirst()
	wantOpen(2)
	begin(1)
	w.electFirst()
	wantOpen(1, 2)
	w.deleteIntoTrash()
	// Restore the topic under a new name. The markers of its open transactions cannot reach it
	// there.
	w.restoreAs("u")
	w.electFirst()
	if doubts := w.doubts("u"); len(doubts) != 2 || doubts[1].WrittenAs != "t" || !doubts[2].FromTrash || !doubts[1].FromTrash {
		t.Errorf("the doubts are %+v, want both transactions, from the trash and under the former name", doubts)
	}
}

func TestAShortTieredLogGetsItsMissedMarkersAfterTheRemoteRecords(t *testing.T) {
	w := tieredWorld(t)
	w.addBroker(2, "/d")
	_, err := w.partition(1, "t").Append(txnBatch(1, 0, 0), AcksLeader, NoEpoch, log.Client)
	w.must(err)
	w.fillTo(1, 2)
	w.settle()
	w.deleteIntoTrash()
	end := metadata.TxnEnd{ProducerID: 1, ProducerEpoch: 1, TransactionVersion: 2, Commit: true}
	w.storeEnd(end)
	w.fillTo(1, 7) // broker 2 does not fetch these
	w.partition(1, "t").Log().SetHighWatermark(7)
	w.copyTo(1, 5)
	w.restoreAs("t")
	w.publish(setting("t", "remote.storage.enable", "true"), electUncleanly("t", 2))
	w.wantOffsets(2, 0, 0, 2)

	p := w.partition(2, "t")
	state, err := w.tier.StateAt(t.Context(), nil, 4, 0)
	w.must(err)
	w.must(p.Resume(log.Resumption{After: &state, KeepFrom: 2}, p.Waits().Epoch))
	w.wantOffsets(2, 0, 5, 6)
	if open := p.Log().OpenTransactionsBelow(7); len(open) > 0 {
		t.Errorf("the transactions %+v are still open", open)
	}
}

func TestAFullDiskDoesNotTakeAHeldTopic(t *testing.T) {
	w := worldWithDirs(t, 1)
	w.publish((&metadata.TrashedTopic{Name: "u", ID: id("u"), Held: true}).Records()...)
	if _, _, mayDelete := w.brokers[1].manager.trash.Deleted(id("u")); mayDelete {
		t.Error("the log directories may remove a topic that is held")
	}
}
