package interbroker

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"gregor/internal/config"
	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"
	"gregor/internal/storage/replica"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// answerer is a fake transaction coordinator. It returns the error code for a request, and may
// block to delay the responses on that connection.
type answerer func(*kmsg.AddPartitionsToTxnRequest) int16

// serve answers the requests of a connection in order.
func (answer answerer) serve(conn net.Conn) {
	defer conn.Close()
	var size int32
	for binary.Read(conn, binary.BigEndian, &size) == nil {
		frame := make([]byte, size)
		if _, err := io.ReadFull(conn, frame); err != nil {
			return
		}
		h, body, _ := wire.ReadRequestHeader(frame)
		body, _ = wire.SkipTags(body)
		req := &kmsg.AddPartitionsToTxnRequest{Version: h.Version}
		var resp kmsg.Response = &kmsg.ApiVersionsResponse{
			ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: req.Key(), MaxVersion: verifyVersion}},
		}
		if h.Key == req.Key() && req.ReadFrom(body) == nil {
			partitions := []kmsg.AddPartitionsToTxnResponseTransactionTopicPartition{{ErrorCode: answer(req)}}
			topics := []kmsg.AddPartitionsToTxnResponseTransactionTopic{{Topic: "t", Partitions: partitions}}
			resp = &kmsg.AddPartitionsToTxnResponse{Transactions: []kmsg.AddPartitionsToTxnResponseTransaction{{Topics: topics}}}
		}
		resp.SetVersion(h.Version)
		_, _ = conn.Write(wire.AppendResponse(nil, h.CorrelationID, resp))
	}
}

// verifyAt sets up a broker whose transaction coordinator is another, fake broker that replies with
// answer. The returned function adds a partition to a transaction asynchronously.
func verifyAt(t *testing.T, answer answerer) func(id string) <-chan error {
	values, _, err := config.ParseBroker(map[string]string{"zookeeper.connect": "localhost:2181"})
	if err != nil {
		t.Fatal(err)
	}
	delta := metadata.NewDelta(metadata.NewImage("cluster"))
	for _, r := range []metadata.Record{
		&metadata.RegisterBrokerRecord{BrokerID: 2},
		&metadata.TopicRecord{Name: ident.TransactionsTopic, TopicID: metadata.UUID{1}},
		&metadata.PartitionRecord{TopicID: metadata.UUID{1}, Replicas: []int32{2}, ISR: []int32{2}, Leader: 2},
	} {
		if err := delta.Apply(r); err != nil {
			t.Fatal(err)
		}
	}
	links := newLinks(func(ctx context.Context, _ int32) (*peer.Conn, error) {
		near, far := net.Pipe()
		go answer.serve(far)
		return peer.Dial(ctx, peer.Options{Addr: "pipe", Dial: func(context.Context, string) (net.Conn, error) { return near, nil }})
	})
	transactions := NewTransactions(TransactionsOptions{NodeID: 1, Live: config.NewLive(values), Image: delta.Image(3, 1), Links: links})
	t.Cleanup(transactions.Close)
	return func(id string) <-chan error {
		done := make(chan error, 1)
		v := replica.Verification{TransactionalID: id, Add: true, Partitions: []ident.TopicPartition{{Topic: "t"}}}
		transactions.Verify(v, func(errs []error) { done <- errs[0] })
		synctest.Wait()
		return done
	}
}

func TestWaitingForMarkersHoldsUpNobodyElse(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		markers, writeMarkers := context.WithCancel(t.Context())
		defer writeMarkers()
		verify := verifyAt(t, func(req *kmsg.AddPartitionsToTxnRequest) int16 {
			switch {
			case req.Transactions[0].TransactionalID == "other":
			case txn.AllowsWaiting(req):
				<-markers.Done()
			case markers.Err() == nil:
				return kerr.ConcurrentTransactions.Code
			}
			return 0
		})
		var waiting []<-chan error
		for range maxLanes {
			waiting = append(waiting, verify("ending"))
		}
		withoutLane := verify("ending")
		if len(verify("other")) == 0 {
			t.Error("another producer was not answered at once")
		}
		writeMarkers()
		synctest.Wait()
		for i, done := range waiting {
			if len(done) == 0 || <-done != nil {
				t.Errorf("request %d did not succeed when the markers were written", i)
			}
		}
		if err := <-withoutLane; err != nil {
			t.Errorf("the request without a lane got %v, want success", err)
		}
	})
}

func TestCoordinatorThatNeverWaitsIsAskedAfterPauses(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		var asked atomic.Int32
		verify := verifyAt(t, func(*kmsg.AddPartitionsToTxnRequest) int16 {
			asked.Add(1)
			return kerr.ConcurrentTransactions.Code
		})
		if err := <-verify("ending"); err != kerr.ConcurrentTransactions || asked.Load() != 6 {
			t.Errorf("got %v after %d questions, want CONCURRENT_TRANSACTIONS after 6", err, asked.Load())
		}
	})
}
