package trash

import (
	"testing"
	"time"

	"gregor/internal/coordinator/txn"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// begin writes the record "a" in a transaction. commit returns when the coordinator has completed it.
func (c *cluster) begin(topic string) (commit func()) {
	producer := c.client(kgo.TransactionalID("x"), kgo.TransactionTimeout(10*time.Minute))
	c.must(producer.BeginTransaction())
	kit.Produce(c.t, producer, &kgo.Record{Topic: topic, Value: []byte("a")})
	admin := c.admin()
	return func() {
		c.must(producer.EndTransaction(kit.Context(c.t), kgo.TryCommit))
		kit.Until(c.t, "the transaction is complete", func() bool {
			described, _ := admin.DescribeTransactions(kit.Context(c.t), "x")
			return described["x"].State == "CompleteCommit"
		})
	}
}

func TestATransactionFollowsItsTopicThroughTwoDeletions(t *testing.T) {
	t.Parallel()
	c := startBrokers(t, 1, keepADay)
	c.run("topics --create --topic t")
	commit := c.begin("t")
	c.run("topics --delete --topic t")
	c.run("trash restore t --as u --execute")
	c.run("topics --delete --topic u")
	commit()
	c.run("trash restore u --as v --execute")
	c.wantRecords("v", "0:a")
}

func TestATransactionDoesNotWaitForTheFirstLeaderOfARestoredTopic(t *testing.T) {
	t.Parallel()
	c := start(t, 2, nil, keepADay, "transaction.state.log.replication.factor=2")
	c.run("topics --create --topic t --replica-assignment 2")
	commit := c.begin("t")
	c.run("topics --delete --topic t")
	c.must(c.brokers[1].Stop())
	c.run("topics --create --topic t --replica-assignment 1")
	c.run("trash restore t --as old --execute", "Start the brokers")
	commit()
	c.brokers[1].Restart(t)
	c.wantRecords("old", "0:a")
}

func TestATopicRefusesTheMarkerForAnotherOneOfItsName(t *testing.T) {
	t.Parallel()
	c := startBrokers(t, 1)
	c.run("topics --create --topic t")
	c.produce("t", "a")
	topic := kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: "t", Partitions: []int32{0}}
	txn.MarkTopicID(&topic, [16]byte{1})
	req := &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: 7, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{topic}}}}
	resp, err := req.RequestWith(kit.Context(t), c.client().Broker(1))
	c.must(err)
	if err := kerr.ErrorForCode(resp.Markers[0].Topics[0].Partitions[0].ErrorCode); err != kerr.UnknownTopicOrPartition {
		t.Errorf("the marker gives %v, want %v", err, kerr.UnknownTopicOrPartition)
	}
}
