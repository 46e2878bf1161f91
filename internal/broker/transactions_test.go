package broker

import (
	"errors"
	"testing"
	"time"

	"gregor/internal/coordinator/group"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// oneBroker is a cluster with one broker.
type oneBroker struct{ tb *testBroker }

func (c oneBroker) Leader(p ident.TopicPartition) (int32, bool) {
	topic := c.tb.b.image().Topic(p.Topic)
	return c.tb.b.nodeID, topic != nil && int(p.Partition) < len(topic.Partitions)
}

func (oneBroker) HandlesManyAtOnce(int32) bool { return true }

func (c oneBroker) WriteMarkers(_ int32, req *kmsg.WriteTxnMarkersRequest, done func(*kmsg.WriteTxnMarkersResponse, error)) {
	c.tb.b.WriteTxnMarkers(req, func(resp *kmsg.WriteTxnMarkersResponse) { done(resp, nil) })
}

// transactional starts a broker with a transaction coordinator and the topic "t". It then
// initializes a producer with the transactional id "app".
func transactional(t *testing.T, partitions int) (*testBroker, *client, *kmsg.InitProducerIDResponse) {
	t.Helper()
	tb := startBroker(t, nil)
	tb.txns.SetPartitions(1)
	tb.createTopic(ident.TransactionsTopic, 1)
	tb.createTopic("t", partitions)
	c := tb.dial()
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version, req.TransactionalID, req.TransactionTimeoutMillis = 4, kmsg.StringPtr("app"), 600_000
	var resp *kmsg.InitProducerIDResponse
	kit.Eventually(t, func() error {
		resp = kit.Do[*kmsg.InitProducerIDResponse](c.Conn, req)
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	return tb, c, resp
}

// If a DescribeTransactions request repeats a transactional id, the response contains it only once.
func TestDescribeTransactionsOnce(t *testing.T) {
	_, c, _ := transactional(t, 1)
	req := kmsg.NewPtrDescribeTransactionsRequest()
	for range 100 {
		req.TransactionalIDs = append(req.TransactionalIDs, "app", "other")
	}
	got := kit.Do[*kmsg.DescribeTransactionsResponse](c.Conn, req).TransactionStates
	if len(got) != 2 || got[0].State != "Empty" || got[1].ErrorCode != kerr.TransactionalIDNotFound.Code {
		t.Errorf("%+v", got)
	}
}

// A transaction has many partitions, and each is added several times.
func TestManyPartitionsInATransaction(t *testing.T) {
	_, c, p := transactional(t, 200)
	began := time.Now()
	add := func(version int16, times int) int16 {
		t.Helper()
		req := kmsg.NewPtrAddPartitionsToTxnRequest()
		req.Version = version
		one := kmsg.NewAddPartitionsToTxnRequestTransaction()
		one.TransactionalID, one.ProducerID, one.ProducerEpoch = "app", p.ProducerID, p.ProducerEpoch
		topic := kmsg.NewAddPartitionsToTxnRequestTransactionTopic()
		topic.Topic = "t"
		for range times {
			for i := range int32(200) {
				topic.Partitions = append(topic.Partitions, i)
			}
		}
		one.Topics = append(one.Topics, topic)
		req.Transactions = append(req.Transactions, one)
		got := kit.Do[*kmsg.AddPartitionsToTxnResponse](c.Conn, req).Transactions[0].Topics[0].Partitions
		if len(got) != len(topic.Partitions) {
			t.Fatalf("%d answers", len(got))
		}
		return got[len(got)-1].ErrorCode
	}
	if code := add(4, kit.Size(20, 500)); code != 0 {
		t.Fatal(kerr.ErrorForCode(code))
	}
	end := kmsg.NewPtrEndTxnRequest()
	end.Version, end.TransactionalID, end.ProducerID, end.ProducerEpoch = 5, "app", p.ProducerID, p.ProducerEpoch
	if resp := kit.Do[*kmsg.EndTxnResponse](c.Conn, end); resp.ErrorCode != 0 || resp.ProducerEpoch != p.ProducerEpoch+1 {
		t.Fatalf("%+v", resp)
	}
	describe := kmsg.NewPtrDescribeTransactionsRequest()
	describe.TransactionalIDs = []string{"app"}
	kit.Until(t, "the transaction is aborted", func() bool {
		return kit.Do[*kmsg.DescribeTransactionsResponse](c.Conn, describe).TransactionStates[0].State == "CompleteAbort"
	})
	kit.AtMost(t, "the transaction", time.Since(began), time.Minute)
}

func TestOldProducerGetsARetriableErrorFromABusyGroupCoordinator(t *testing.T) {
	tb, c, p := transactional(t, 1)
	tb.createTopic(ident.OffsetsTopic, 1)
	// For the coordinator the topic is already deleted, so it asks for a retry.
	config := group.DefaultConfig()
	config.Cluster = &group.Cluster{Topics: metadata.NewImage("cluster")}
	tb.b.groups = group.NewService(group.Options{Config: func() group.Config { return config }})
	t.Cleanup(tb.b.groups.Close)
	tb.b.groups.SetPartitions(1)
	tb.b.groups.Elected(0, 1, &nullLog{})
	add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: "app", ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Group: "g"}
	kit.Must(t, kerr.ErrorForCode(kit.Do[*kmsg.AddOffsetsToTxnResponse](c.Conn, add).ErrorCode))
	for version, want := range map[int16]error{1: kerr.CoordinatorNotAvailable, 2: kerr.CoordinatorLoadInProgress} {
		req := &kmsg.TxnOffsetCommitRequest{
			Version: version, TransactionalID: "app", ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Group: "g",
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)}},
		}
		got := kerr.ErrorForCode(kit.Do[*kmsg.TxnOffsetCommitResponse](c.Conn, req).Topics[0].Partitions[0].ErrorCode)
		if !errors.Is(got, want) {
			t.Errorf("version %d: got %v, want %v", version, got, want)
		}
	}
}
