package trash

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata/trash"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

const abortSoon = "transaction.abort.timed.out.transaction.cleanup.interval.ms=100"

// begin starts a transaction and writes the record "a". The returned function commits the
// transaction, and waits until the coordinator has completed it.
func (c *cluster) begin(topic string) (commit func()) {
	producer := c.transactional(kversion.Stable(), "a", topic)
	return func() { c.end(producer, kgo.TryCommit) }
}

// transactional returns a producer with an open transaction. The transaction has written one record
// to each topic, with the transactional id as its value.
func (c *cluster) transactional(versions *kversion.Versions, id string, topics ...string) *kgo.Client {
	producer := c.Client(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute), kgo.MaxVersions(versions))
	kit.Must(c.T, producer.BeginTransaction())
	for _, topic := range topics {
		kit.Produce(c.T, producer, &kgo.Record{Topic: topic, Value: []byte(id)})
	}
	return producer
}

func (c *cluster) end(producer *kgo.Client, how kgo.TransactionEndTry) {
	kit.Must(c.T, producer.EndTransaction(kit.Context(c.T), how))
	id := producer.OptValue(kgo.TransactionalID).(string)
	admin := c.Admin()
	kit.Until(c.T, "the transaction is complete", func() bool {
		described, _ := admin.DescribeTransactions(kit.Context(c.T), id)
		return strings.HasPrefix(described[id].State, "Complete")
	})
}

func (c *cluster) awaitWaitingTopic() {
	client := c.Client()
	for i := range c.Brokers {
		kit.Until(c.T, "the topic is listed as one that waits", func() bool {
			list, _ := trash.ListWithRestored(kit.Context(c.T), client.Broker(i+1))
			return len(list) == 1
		})
	}
}

// addToNext starts a new transaction for the transactional id "x". It adds partition t-0 to the
// transaction, but writes no record.
func (c *cluster) addToNext(producer *kgo.Client) {
	id, epoch, err := producer.ProducerID(kit.Context(c.T))
	kit.Must(c.T, err)
	next := &kmsg.AddPartitionsToTxnRequest{TransactionalID: "x", ProducerID: id, ProducerEpoch: epoch}
	next.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}}
	kit.Until(c.T, "the next transaction begins", func() bool {
		resp, err := next.RequestWith(kit.Context(c.T), producer.Broker(1))
		return err == nil && resp.Topics[0].Partitions[0].ErrorCode == 0
	})
}

func TestATransactionFollowsItsTopicThroughTwoDeletions(t *testing.T) {
	t.Parallel()
	c := startBrokers(t, 1, keepADay)
	c.Run("topics --create --topic t")
	commit := c.begin("t")
	c.Run("topics --delete --topic t")
	c.Run("trash restore t --execute")
	c.Run("topics --delete --topic t")
	commit()
	c.Run("trash restore t --as v --execute")
	c.wantRecords("v", "0:a")
}

func TestATransactionDoesNotWaitForTheFirstLeaderOfARestoredTopic(t *testing.T) {
	t.Parallel()
	c := start(t, 2, nil, keepADay, "transaction.state.log.replication.factor=2",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=600000")
	c.Run("topics --create --topic t --replica-assignment 2")
	commit := c.begin("t")
	c.Run("topics --delete --topic t")
	kit.Must(c.T, c.Brokers[1].Stop())
	c.Run("topics --create --topic t --replica-assignment 1")
	c.Run("trash restore t --as old --execute", "Start the brokers")
	commit()
	c.Brokers[1].Restart(t)
	c.wantRecords("old", "0:a")
}

func TestATopicRefusesTheMarkerForAnotherOneOfItsName(t *testing.T) {
	t.Parallel()
	c := startBrokers(t, 1)
	c.Run("topics --create --topic t")
	c.Produce("t", "a")
	topic := kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: "t", Partitions: []int32{0}}
	txn.MarkTopicID(&topic, [16]byte{1})
	req := &kmsg.WriteTxnMarkersRequest{
		Markers: []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: 7, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{topic}}},
	}
	resp, err := req.RequestWith(kit.Context(t), c.Client().Broker(1))
	kit.Must(c.T, err)
	if err := kerr.ErrorForCode(resp.Markers[0].Topics[0].Partitions[0].ErrorCode); err != kerr.UnknownTopicOrPartition {
		t.Errorf("the marker gives %v, want %v", err, kerr.UnknownTopicOrPartition)
	}
}

// A topic with an open transaction is deleted while its broker is down. The producer commits, and
// begins a second transaction. The broker might only have been isolated, and might have records of
// that second transaction too. So the outcome of its records is unknown, and restoring the topic
// requires --accept-loss.
func TestAnUnknownResultIsAbortedOnlyWhenTheOperatorAcceptsThat(t *testing.T) {
	t.Parallel()
	c := start(t, 2, []string{"broker.session.timeout.ms=3000"}, keepADay, "broker.heartbeat.interval.ms=200")
	c.Run("topics --create --topic __transaction_state --replica-assignment 1")
	c.Run("topics --create --topic t --replica-assignment 2")
	producer := c.Client(kgo.TransactionalID("x"), kgo.TransactionTimeout(10*time.Minute), kgo.MaxVersions(kversion.V2_6_0()))
	kit.Must(c.T, producer.BeginTransaction())
	first := &kgo.Record{Topic: "t", Value: []byte("a")}
	kit.Produce(t, producer, first)
	c.Brokers[1].Kill()
	c.Run("topics --delete --topic t")
	c.Run("topics --create --topic t --replica-assignment 1")
	end, err := (&kmsg.EndTxnRequest{TransactionalID: "x", ProducerID: first.ProducerID,
		ProducerEpoch: first.ProducerEpoch, Commit: true}).RequestWith(kit.Context(t), producer.Broker(1))
	kit.Must(c.T, err)
	kit.Must(c.T, kerr.ErrorForCode(end.ErrorCode))
	c.addToNext(producer)
	c.awaitTrash("the broker is down", func(list []trash.Topic) bool { return len(list[0].Waiting) == 1 })
	c.Run("trash restore t --as old --execute", "Start the brokers")
	c.Brokers[1].Restart(t)
	c.awaitWaitingTopic()
	c.Run("trash empty --execute", "The trash is empty")
	c.Fails("trash restore old --execute", "waits for the results", "--accept-loss")
	c.Run("trash restore old --accept-loss --execute", "are aborted in partition 0")
	c.wantRecords("old", "")
	kit.AwaitText(t, c.Brokers[1].Log, "no commit is known", "first_offset=0", "below_offset=1")
}
