package broker

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// withUsers has the settings of a broker on which the users "node" and "app" can log in.
func withUsers() map[string]string {
	return map[string]string{
		"listener.security.protocol.map":       "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"inter.broker.listener.name":           "PLAINTEXT",
		"sasl.enabled.mechanisms":              "PLAIN",
		"sasl.mechanism.inter.broker.protocol": "PLAIN",
		"listener.name.plaintext.plain.sasl.jaas.config": "org.apache.kafka.common.security.plain.PlainLoginModule required " +
			`username="node" password="secret" user_node="secret" user_app="secret";`,
	}
}

func logIn(user string, ask func(kmsg.Request) (kmsg.Response, error)) error {
	if _, err := ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"}); err != nil {
		return err
	}
	resp, err := ask(&kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte("\x00" + user + "\x00secret")})
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.(*kmsg.SASLAuthenticateResponse).ErrorCode)
}

func (tb *testBroker) dialAs(user string) *client {
	tb.t.Helper()
	c := tb.dial()
	c.ClientID = "broker-2-fetcher-0" // anybody can say so
	if err := logIn(user, func(req kmsg.Request) (kmsg.Response, error) { return c.Ask(req.GetVersion(), req), nil }); err != nil {
		tb.t.Fatal(err)
	}
	return c
}

func verifyRequest(id int64, epoch int16) *kmsg.AddPartitionsToTxnRequest {
	return &kmsg.AddPartitionsToTxnRequest{Version: 5, Transactions: []kmsg.AddPartitionsToTxnRequestTransaction{{
		TransactionalID: "tx", ProducerID: id, ProducerEpoch: epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: "t", Partitions: []int32{0}}},
	}}}
}

// A Produce request that waits for its verification uses up queued.max.request.bytes. The requests
// of other nodes, on which such a wait depends, must still be served, also on new connections. The
// same requests of a client must wait, and so must producers and consumers with a node's login.
func TestOnlyRequestsOfNodesPassAFullBudget(t *testing.T) {
	props := withUsers()
	props["queued.max.request.bytes"] = "200000"
	props["socket.request.max.bytes"] = "200000"
	props["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	props["super.users"] = "User:node"
	answers := make(chan func([]error), 1)
	tb := startNode(t, testNode, props, func(o *replica.Options) {
		o.Verify = func(_ replica.Verification, done func([]error)) { answers <- done }
	})
	tb.publish(tb.registration, &metadata.FeatureLevelRecord{Name: "metadata.version", FeatureLevel: 25})
	tb.createTopic("t", 1, "max.message.bytes", "1000000")
	producer, held := tb.dialAs("node"), txnProduce(12, 7, 0, 0, strings.Repeat("x", 199_800))
	producer.Send(held)
	answer := <-answers

	follower := fetchRequest(12, "t", 0)
	follower.ReplicaID = 2
	largeMarkers := &kmsg.WriteTxnMarkersRequest{Version: 1, Markers: make([]kmsg.WriteTxnMarkersRequestMarker, 5000)}
	ofNodes := []kmsg.Request{apiVersions(3), verifyRequest(7, 0), follower, largeMarkers}
	waiting := map[*client]kmsg.Request{tb.dialAs("node"): produceRequest(9, "t", 0, 1, batch(strings.Repeat("x", 1000)))}
	consumer := tb.dialAs("node")
	consumer.ClientID = "consumer"
	waiting[consumer] = fetchRequest(12, "t", 0)
	for _, req := range ofNodes {
		waiting[tb.dialAs("app")] = req
	}
	for c, req := range waiting {
		c.Send(req)
		if !c.Silent(50 * time.Millisecond) {
			t.Errorf("%s of a client has passed the limit", kmsg.NameForKey(req.Key()))
		}
	}
	node := tb.dialAs("node")
	for range 200 { // together these requests are larger than the reserve
		for _, req := range ofNodes {
			node.Ask(req.GetVersion(), req)
		}
	}

	answer(nil)
	waiting[producer] = held
	for c, req := range waiting {
		c.Receive(req, c.Corr)
	}
}

// Verifications have a connection of their own, which no quota for all users may slow down.
func TestRequestQuotaExemptsVerifications(t *testing.T) {
	tb := startBroker(t, shortWindow)
	tb.quota("request_percentage", 1e-9)
	if ms := kit.Do[*kmsg.AddPartitionsToTxnResponse](tb.dial().Conn, verifyRequest(7, 0)).ThrottleMillis; ms != 0 {
		t.Errorf("a broker is throttled for %d ms", ms)
	}
	if kit.Do[*kmsg.AddPartitionsToTxnResponse](tb.dial().Conn, &kmsg.AddPartitionsToTxnRequest{Version: 3}).ThrottleMillis == 0 {
		t.Error("a producer is not throttled")
	}
}

// lateMarkers is a cluster with one broker, whose markers leave when the test sends them.
type lateMarkers struct {
	oneBroker
	sends chan func(*peer.Conn)
}

func (c lateMarkers) WriteMarkers(_ int32, req *kmsg.WriteTxnMarkersRequest, done func(*kmsg.WriteTxnMarkersResponse, error)) {
	c.sends <- func(conn *peer.Conn) {
		conn.Send(req, func(resp kmsg.Response, err error) {
			markers, _ := resp.(*kmsg.WriteTxnMarkersResponse)
			done(markers, err)
		})
	}
}

// dialExpiring opens a node's connection without order, whose session is renewed after a second.
func (tb *testBroker) dialExpiring(logins *atomic.Int32) *peer.Conn {
	session := peer.Session{Conn: tb.dialAs("node").Net, Lifetime: time.Second}
	session.Login = func(_ context.Context, ask func(kmsg.Request) (kmsg.Response, error)) (time.Duration, error) {
		logins.Add(1)
		return time.Hour, logIn("node", ask)
	}
	dial := func(context.Context, string) (net.Conn, error) { return session, nil }
	conn, err := peer.Dial(tb.t.Context(), peer.Options{Dial: dial, AnyOrder: true, Timeout: kit.Patience})
	if err != nil {
		tb.t.Fatal(err)
	}
	tb.t.Cleanup(conn.Close)
	return conn
}

// A coordinator holds a verification while the sessions of the nodes expire (KIP-368). The new
// logins must not wait for that verification, which must be answered after the markers.
func TestHeldVerificationStallsNoLogin(t *testing.T) {
	t.Parallel()
	tb := startBroker(t, withUsers())
	config := txn.DefaultConfig()
	config.MarkerWaitMs = time.Hour.Milliseconds()
	cluster := lateMarkers{oneBroker{tb}, make(chan func(*peer.Conn), 10)}
	tb.txns = txn.NewService(txn.Options{
		Config: func() txn.Config { return config }, Cluster: cluster, ProducerID: func(done func(int64, error)) { go done(7, nil) },
	})
	t.Cleanup(tb.txns.Close)
	tb.b.txns = tb.txns
	tb.txns.SetPartitions(1)
	tb.createTopic(ident.TransactionsTopic, 1)
	tb.createTopic("t", 1)
	producer := tb.dialAs("app")
	kit.Eventually(t, func() error {
		req := &kmsg.InitProducerIDRequest{
			Version: 4, TransactionalID: new("tx"), TransactionTimeoutMillis: 600_000, ProducerID: -1, ProducerEpoch: -1,
		}
		return kerr.ErrorForCode(kit.Do[*kmsg.InitProducerIDResponse](producer.Conn, req).ErrorCode)
	})
	producer.Ask(5, verifyRequest(7, 0))
	commit := &kmsg.EndTxnRequest{Version: 5, TransactionalID: "tx", ProducerID: 7, Commit: true}
	ended := kit.Do[*kmsg.EndTxnResponse](producer.Conn, commit)
	if ended.ErrorCode != 0 {
		t.Fatalf("EndTxn: %+v", ended)
	}

	var logins atomic.Int32
	markers, verifications := tb.dialExpiring(&logins), tb.dialExpiring(&logins)
	verified := make(chan error, 1)
	verifications.Send(verifyRequest(7, ended.ProducerEpoch), func(resp kmsg.Response, err error) {
		if err == nil {
			err = kerr.ErrorForCode(resp.(*kmsg.AddPartitionsToTxnResponse).Transactions[0].Topics[0].Partitions[0].ErrorCode)
		}
		verified <- err
	})
	kit.Until(t, "the sessions expire", func() bool { return logins.Load() > 0 || verifications.RenewsWithin(0) })
	_, err := verifications.Do(kit.Context(t), kmsg.NewPtrMetadataRequest())
	if err != nil || len(verified) > 0 {
		t.Fatalf("a later request has the error %v, and %d verifications are answered; want neither", err, len(verified))
	}
	(<-cluster.sends)(markers)
	if err := errors.Join(<-verified, markers.Err(), verifications.Err()); err != nil || logins.Load() != 2 {
		t.Errorf("got the error %v after %d new logins, want none after 2", err, logins.Load())
	}
}
