package interbroker

import (
	"testing"
	"time"

	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
)

var (
	deletedID   = metadata.UUID{7}
	deletedName = ident.TopicPartition{Topic: "t"}
)

// endsTest is a fixture for the transaction coordinator on broker 1. Topic "t" on broker 2 has been
// deleted, but is still in the trash, from which it can be restored.
type endsTest struct {
	*trashEnds
	t      *testing.T
	told   []logreport.TxnEnd
	answer func(error)
}

func newEndsTest(t *testing.T) *endsTest {
	e := &endsTest{t: t}
	e.trashEnds = newTrashEnds(1, metadata.NewImage("c"), func(news logreport.TrashNews, done func(error)) {
		e.told, e.answer = append(e.told, news.TxnEnds...), done
	})
	e.apply(&metadata.TopicRecord{Name: ident.TransactionsTopic, TopicID: metadata.UUID{1}},
		&metadata.PartitionRecord{TopicID: metadata.UUID{1}, Replicas: []int32{1}, Leader: 1},
		&metadata.TopicRecord{Name: "t", TopicID: deletedID},
		&metadata.PartitionRecord{TopicID: deletedID, Replicas: []int32{2}, ISR: []int32{2}, Leader: 2},
		&metadata.RemoveTopicRecord{TopicID: deletedID, ExpiresMs: 1})
	return e
}

func (e *endsTest) apply(records ...metadata.Record) {
	delta := metadata.NewDelta(e.image)
	for _, r := range records {
		if err := delta.Apply(r); err != nil {
			e.t.Fatal(err)
		}
	}
	e.publish(delta, delta.Image(0, 0))
}

func (e *endsTest) change(c metadata.TrashChange) {
	c.TopicID, c.ComebackEpoch = deletedID, 1
	e.apply(&metadata.NoOpRecord{TrashChanges: []metadata.TrashChange{c}})
}

func (e *endsTest) wantEnd(producer int64, wantWait bool, wantTold int) {
	e.t.Helper()
	_, wait := e.StoreEnd(0, &txn.Markers{Producer: txn.Producer{ID: producer}}, deletedName)
	if wait != wantWait || len(e.told) != wantTold {
		e.t.Fatalf("the end waits: %t, and the controller has %+v; want %t and %d ends", wait, e.told, wantWait, wantTold)
	}
}

func TestOnlyATransactionThatMayBeOpenInTheTrashWaitsForTheController(t *testing.T) {
	e := newEndsTest(t)
	e.wantEnd(5, true, 1)
	e.answer(kerr.NotController)
	e.change(metadata.TrashChange{TxnLists: []metadata.TxnList{{BrokerID: 2, Open: []metadata.OpenTxn{{ProducerID: 6}, {ProducerID: 7}}}}})
	e.wantEnd(5, false, 1)
	e.wantEnd(6, true, 2)
	e.wantEnd(6, true, 2)
	e.answer(nil)
	e.change(metadata.TrashChange{TxnEnds: []metadata.TxnEnd{{ProducerID: 6}}})
	e.wantEnd(6, false, 2)
	e.wantEnd(7, true, 3)
	e.answer(kerr.UnsupportedVersion)
	e.wantEnd(7, true, 4)
	e.apply(&metadata.RegisterControllerRecord{ControllerID: 9})
	e.wantEnd(7, false, 4)
}

func TestAFormerCoordinatorStoresNoEnd(t *testing.T) {
	e := newEndsTest(t)
	e.apply(&metadata.PartitionChangeRecord{TopicID: metadata.UUID{1}, Leader: 2})
	e.wantEnd(5, true, 0)
}

func TestAProducerGoesOnOnlyAfterTheListOrWithItsEndInDoubt(t *testing.T) {
	for name, release := range map[string]metadata.TrashChange{
		"the list":  {TxnLists: []metadata.TxnList{{BrokerID: 2, Open: []metadata.OpenTxn{{ProducerID: 5}}}}},
		"the doubt": {TxnEnds: []metadata.TxnEnd{{ProducerID: 5, InDoubt: true}}},
	} {
		e := newEndsTest(t)
		waits := func() bool { return e.DelaysWrites(txn.Producer{ID: 5}, []ident.TopicPartition{deletedName}) }
		e.change(metadata.TrashChange{TxnEnds: []metadata.TxnEnd{{ProducerID: 5, Commit: true}}})
		e.byName["t"][0].seen = time.Time{}
		if !waits() || len(e.told) != 1 || e.told[0].Outcome != logreport.InDoubt {
			t.Fatalf("the controller has %+v, want a doubt for which the producer waits", e.told)
		}
		e.change(release)
		if waits() {
			t.Errorf("the producer still waits after %s", name)
		}
	}
}
