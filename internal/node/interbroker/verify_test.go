package interbroker

import (
	"context"
	"encoding/binary"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fakeCoordinator is the transaction coordinator on another broker.
type fakeCoordinator struct {
	// isApache makes it handle one request at a time. Otherwise it answers in any order.
	isApache bool
	// answer returns the error code for a transactional id. It may block.
	answer   func(id string) int16
	commit   time.Duration // how long each request takes
	requests atomic.Int32
}

func (c *fakeCoordinator) serve(conn net.Conn) {
	defer conn.Close()
	var size int32
	for binary.Read(conn, binary.BigEndian, &size) == nil {
		frame := make([]byte, size)
		if _, err := io.ReadFull(conn, frame); err != nil {
			return
		}
		if c.isApache {
			_, _ = conn.Write(c.respond(frame))
		} else {
			go func() { _, _ = conn.Write(c.respond(frame)) }()
		}
	}
}

func (c *fakeCoordinator) respond(frame []byte) []byte {
	h, body, _ := wire.ReadRequestHeader(frame)
	body, _ = wire.SkipTags(body)
	req := &kmsg.AddPartitionsToTxnRequest{Version: h.Version}
	if h.Key != req.Key() || req.ReadFrom(body) != nil {
		keys := []kmsg.ApiVersionsResponseApiKey{{ApiKey: req.Key(), MaxVersion: 5}}
		return wire.AppendResponse(nil, h.CorrelationID, &kmsg.ApiVersionsResponse{Version: h.Version, ApiKeys: keys})
	}
	c.requests.Add(1)
	time.Sleep(c.commit)
	resp := &kmsg.AddPartitionsToTxnResponse{Version: h.Version}
	for _, asked := range slices.Backward(req.Transactions) {
		partitions := []kmsg.AddPartitionsToTxnResponseTransactionTopicPartition{{ErrorCode: c.answer(asked.TransactionalID)}}
		topics := []kmsg.AddPartitionsToTxnResponseTransactionTopic{{Topic: asked.Topics[0].Topic, Partitions: partitions}}
		resp.Transactions = append(resp.Transactions,
			kmsg.AddPartitionsToTxnResponseTransaction{TransactionalID: asked.TransactionalID, Topics: topics})
	}
	return wire.AppendResponse(nil, h.CorrelationID, resp)
}

// verifyAt sets up a broker whose transaction coordinator is c. The returned function adds
// partition 0 of a topic to a transaction, and does not wait for the result.
func verifyAt(t *testing.T, c *fakeCoordinator, settings map[string]string) func(id, topic string) <-chan error {
	all := map[string]string{"zookeeper.connect": "localhost:2181"}
	maps.Copy(all, settings)
	values, _, err := config.ParseBroker(all)
	if err != nil {
		t.Fatal(err)
	}
	other := &metadata.RegisterBrokerRecord{BrokerID: 2}
	if !c.isApache {
		other.Features = append(other.Features, metadata.RecordFeature{Name: metadata.TrashFeature, MaxSupportedVersion: 1})
	}
	delta := metadata.NewDelta(metadata.NewImage("cluster"))
	for _, r := range []metadata.Record{
		other,
		&metadata.TopicRecord{Name: ident.TransactionsTopic, TopicID: metadata.UUID{1}},
		&metadata.PartitionRecord{TopicID: metadata.UUID{1}, Replicas: []int32{2}, ISR: []int32{2}, Leader: 2},
	} {
		if err := delta.Apply(r); err != nil {
			t.Fatal(err)
		}
	}
	dial := func(context.Context, string) (net.Conn, error) {
		near, far := net.Pipe()
		go c.serve(far)
		return near, nil
	}
	links := func(string) *peer.Links {
		return peer.NewLinks(func(ctx context.Context, _ int32) (*peer.Conn, error) {
			return peer.Dial(ctx, peer.Options{Addr: "pipe", Dial: dial, AnyOrder: true})
		})
	}
	transactions := NewTransactions(TransactionsOptions{NodeID: 1, Live: config.NewLive(values), Image: delta.Image(3, 1), Links: links})
	t.Cleanup(transactions.Close)
	return func(id, topic string) <-chan error {
		done := make(chan error, 1)
		v := replica.Verification{TransactionalID: id, Add: true, Partitions: []ident.TopicPartition{{Topic: topic}}}
		transactions.Verify(v, func(errs []error) { done <- errs[0] })
		synctest.Wait()
		return done
	}
}

func TestWaitingForMarkersHoldsUpNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		markers, writeMarkers := context.WithCancel(t.Context())
		defer writeMarkers()
		verify := verifyAt(t, &fakeCoordinator{answer: func(id string) int16 {
			if id != "other" {
				<-markers.Done()
			}
			return 0
		}}, nil)
		var waiting []<-chan error
		for i := range 100 {
			waiting = append(waiting, verify(strconv.Itoa(i), "t"))
		}
		if len(verify("other", "t")) == 0 {
			t.Error("another producer was not answered at once")
		}
		writeMarkers()
		synctest.Wait()
		for i, done := range waiting {
			if len(done) == 0 || <-done != nil {
				t.Errorf("request %d did not succeed when the markers were written", i)
			}
		}
	})
}

func TestVerificationsShareRequestsToApacheKafka(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &fakeCoordinator{isApache: true, commit: time.Second, answer: func(id string) int16 {
			if id == "fenced" {
				return kerr.ProducerFenced.Code
			}
			return 0
		}}
		verify := verifyAt(t, c, nil)
		var accepted []<-chan error
		for i := range 100 {
			accepted = append(accepted, verify(strconv.Itoa(i), "t"))
		}
		fenced := verify("fenced", "t")
		accepted = append(accepted, verify("7", "another"))
		for i, done := range accepted {
			if err := <-done; err != nil {
				t.Errorf("verification %d got %v, want success", i, err)
			}
		}
		if err := <-fenced; err != kerr.ProducerFenced {
			t.Errorf("the fenced producer got %v, want PRODUCER_FENCED", err)
		}
		if got := c.requests.Load(); got != 3 {
			t.Errorf("got %d requests, want 3: the first verification, the others, and the second one of a transaction", got)
		}
	})
}

func TestCoordinatorThatNeverWaitsIsAskedAgainForALimitedTime(t *testing.T) {
	for _, tc := range []struct {
		settings map[string]string
		want     int32
	}{
		{nil, 250},
		{map[string]string{"add.partitions.to.txn.retry.backoff.max.ms": "100"}, 5},
		{map[string]string{"add.partitions.to.txn.retry.backoff.max.ms": "0"}, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := &fakeCoordinator{isApache: true, answer: func(string) int16 { return kerr.ConcurrentTransactions.Code }}
			err := <-verifyAt(t, c, tc.settings)("ending", "t")
			if err != kerr.ConcurrentTransactions || c.requests.Load() != tc.want {
				t.Errorf("%v: got %v after %d questions, want CONCURRENT_TRANSACTIONS after %d",
					tc.settings, err, c.requests.Load(), tc.want)
			}
		})
	}
}
