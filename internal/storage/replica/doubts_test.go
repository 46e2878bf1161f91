package replica

import (
	"errors"
	"testing"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/producer"
)

// transactionWorld returns a cluster in which producer 1 has an open transaction on topic "t".
func transactionWorld(t *testing.T) *world {
	w := worldWithDirs(t, 1)
	_, err := w.partition(1, "t").Append(txnBatch(1, 0, 0), AcksLeader, NoEpoch, log.Client)
	w.must(err)
	return w
}

// recoveredWorld returns a cluster in which producer 1 has an open transaction on topic "t". It
// simulates that `gregor recover` has rebuilt the metadata since the transaction began.
func recoveredWorld(t *testing.T) *world {
	w := transactionWorld(t)
	r := w.truth.Partition("t", 0).Record(id("t"), 0)
	r.LeaderEpoch, r.PartitionEpoch, r.RecoveredEpoch = 100, 100, 100
	w.publish(r)
	return w
}

func (w *world) doubts(topic string) map[int64]*Doubt {
	return w.partition(1, topic).role.Load().leader.doubts
}

func TestNothingJoinsATransactionThatIsInDoubt(t *testing.T) {
	w := recoveredWorld(t)
	w.electFirst() // a new leader epoch must not resolve the transaction
	p := w.partition(1, "t")
	wantRefused := func(producerID int64, want bool) {
		t.Helper()
		agree := func(_ Verification, done func([]error)) { done(nil) }
		for _, verify := range []func(Verification, func([]error)){nil, agree} {
			p.manager.o.Verify = verify
			var refusal error
			p.manager.Verify("x", false, []Opening{
				{Partition: p, ProducerID: producerID, Append: func(_ producer.Guard, err error) { refusal = err }},
			})
			if errors.Is(refusal, ErrNotVerified) != want {
				t.Errorf("the records of producer %d get %v", producerID, refusal)
			}
		}
		for _, epoch := range []int16{0, 2} {
			err := p.CheckMarker(log.Marker{ProducerID: producerID, ProducerEpoch: epoch, TransactionVersion: int8(epoch), Commit: true})
			if (err != nil) != want {
				t.Errorf("the commit of producer %d in epoch %d gets %v", producerID, epoch, err)
			}
		}
	}
	wantRefused(1, true)
	wantRefused(2, false)
	w.must(p.CheckMarker(log.Marker{ProducerID: 1}))
	w.must(p.CheckMarker(log.Marker{ProducerID: 1, ProducerEpoch: 1, TransactionVersion: 2, Commit: true}))
	w.doubts("t")[1].Settle()
	wantRefused(1, false)
}

func TestADoubtIsAProblemUntilItIsSettled(t *testing.T) {
	w := recoveredWorld(t)
	for _, want := range []bool{true, false} {
		reported := false
		w.partition(1, "t").manager.ReportProblems(func(p health.Problem) { reported = reported || p.Kind == health.TransactionUnfinished })
		if reported != want {
			t.Errorf("the problem is reported: %v, want %v", reported, want)
		}
		w.doubts("t")[1].Settle()
	}
}

func TestAFormerLeaderWritesNoMarkerForItsDoubt(t *testing.T) {
	w := recoveredWorld(t)
	former := w.doubts("t")[1]
	w.electFirst()
	if former.Review() || !w.doubts("t")[1].Review() {
		t.Error("only the doubt of the present leader may get a marker")
	}
}

func TestADoubtOutlastsItsRecords(t *testing.T) {
	w := recoveredWorld(t)
	p := w.partition(1, "t")
	later, err := p.Append(txnBatch(2, 0, 0), AcksLeader, NoEpoch, log.Client)
	w.must(err)
	_, err = p.Log().DeleteRecordsBefore(later.FirstOffset)
	w.must(err)
	w.electFirst()
	if doubts := w.doubts("t"); len(doubts) != 1 || doubts[1] == nil {
		t.Errorf("the doubts are %v, want that of producer 1", doubts)
	}
}

func TestADoubtOutlastsTheTrash(t *testing.T) {
	t.Run("recovery", func(t *testing.T) { wantDoubtAfterTrash(t, recoveredWorld(t)) })
	t.Run("unclean election", func(t *testing.T) {
		w := transactionWorld(t)
		w.publish(&metadata.PartitionChangeRecord{TopicID: id("t"), Leader: metadata.NoLeader, ISR: []int32{}})
		w.publish(&metadata.PartitionChangeRecord{
			TopicID: id("t"), Leader: 1, ISR: []int32{1}, LeaderRecoveryState: int8(metadata.LeaderRecovering),
		})
		wantDoubtAfterTrash(t, w)
	})
}

func wantDoubtAfterTrash(t *testing.T, w *world) {
	for range 2 {
		w.deleteIntoTrash()
		// This commit does not resolve the open transaction, because it may belong to a later
		// transaction of the same producer.
		w.storeEnd(metadata.TxnEnd{ProducerID: 1, Commit: true})
		w.restoreAs("t")
		w.electFirst()
		if w.doubts("t")[1] == nil {
			t.Fatal("the transaction is no longer in doubt")
		}
	}
}
