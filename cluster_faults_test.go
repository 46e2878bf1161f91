package gregor_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"gregor"
	"gregor/internal/base/health"
	"gregor/internal/base/neterr"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func inject(t *testing.T, c *gregor.Cluster, f gregor.Fault) *gregor.Injection {
	t.Helper()
	i, err := c.Inject(f)
	kit.Must(t, err)
	return i
}

func awaitHit(t *testing.T, i *gregor.Injection) {
	t.Helper()
	kit.Until(t, "the fault happens", func() bool { return i.Hits() > 0 })
}

func leaderOf(t *testing.T, c *gregor.Cluster) *gregor.Node {
	t.Helper()
	n, err := c.Leader(kit.Context(t), topic, 0)
	kit.Must(t, err)
	return n
}

func TestDropLosesOnlyTheSelectedMessages(t *testing.T) {
	t.Parallel()
	c := startCluster(t, gregor.ClusterConfig{TLS: true})
	cl := connect(t, c, kgo.DisableIdempotentWrite(), kgo.ClientID("app"))
	last := produce(t, cl)
	leader := leaderOf(t, c).ID()
	for _, want := range []struct {
		fault        gregor.Fault
		hits, copies int
	}{
		{gregor.Fault{API: "Produce", Count: 2}, 2, 1},
		{gregor.Fault{API: "produce", Count: 2, Response: true, Node: leader, ClientID: "app"}, 2, 3},
		{gregor.Fault{Count: 1}, 1, 1},
		{gregor.Fault{API: "Produce", Node: leader%3 + 1}, 0, 1},
		{gregor.Fault{ClientID: "other"}, 0, 1},
		{gregor.Fault{API: "Fetch", Response: true}, 0, 1}, // Faults do not affect followers.
	} {
		want.fault.Drop = true
		i := inject(t, c, want.fault)
		offset := produce(t, cl)
		i.Remove()
		if i.Hits() != want.hits || int(offset-last) != want.copies {
			t.Errorf("%+v: %d hits, %d copies", want, i.Hits(), offset-last)
		}
		last = offset
	}
	for want, f := range map[string]gregor.Fault{
		"unknown": {API: "Consume", Drop: true}, "1 to 3": {Node: 4, Drop: true}, "negative": {Delay: -1}, "does nothing": {API: "Fetch"},
	} {
		wantError(t, errorOf(c.Inject(f)), want)
	}
}

func TestDelayHoldsMessagesBack(t *testing.T) {
	t.Parallel()
	c := startCluster(t, gregor.ClusterConfig{Nodes: 1})
	slow, fast := connect(t, c), connect(t, c)
	produce(t, slow)
	for _, response := range []bool{false, true} {
		held := inject(t, c, gregor.Fault{API: "Produce", Response: response, Delay: time.Hour, Count: 1})
		r, done := kgo.SliceRecord(make([]byte, 500_000)), make(chan error, 1)
		slow.Produce(kit.Context(t), r, func(_ *kgo.Record, err error) { done <- err })
		awaitHit(t, held)
		other := produce(t, fast)
		if len(done) > 0 {
			t.Error("the producer was answered during the delay")
		}
		held.Remove()
		kit.Must(t, <-done)
		if (r.Offset < other) != response {
			t.Errorf("delay of the response %v: offset %d, and a later record has %d", response, r.Offset, other)
		}
	}
	inject(t, c, gregor.Fault{Delay: 100 * time.Millisecond})
	began := time.Now()
	produce(t, slow)
	if time.Since(began) < 100*time.Millisecond {
		t.Errorf("answered after %v", time.Since(began))
	}
}

func TestKillIsNoCleanStop(t *testing.T) {
	t.Parallel()
	c := startCluster(t, gregor.ClusterConfig{Nodes: 1})
	n, cl := c.Node(1), connect(t, c)
	produce(t, cl)
	marks := func() []string {
		clean, _ := filepath.Glob(filepath.Join(n.Dir(), ".kafka_cleanshutdown"))
		snapshots, _ := filepath.Glob(filepath.Join(n.Dir(), topic+"-0", "*.snapshot"))
		return append(clean, snapshots...)
	}
	n.Kill()
	if len(marks()) > 0 || n.Err() != nil {
		t.Errorf("Kill left %v, error %v", marks(), n.Err())
	}
	if _, err := net.Dial("tcp", n.Addr()); !neterr.IsRefused(err) {
		t.Errorf("a connection to a killed node: %v", err)
	}
	kit.Must(t, n.Start(kit.Context(t)))
	if offset := produce(t, cl); offset != 1 {
		t.Errorf("the second record has offset %d", offset)
	}
	kit.Must(t, n.Stop())
	if len(marks()) < 2 {
		t.Errorf("Stop left only %v", marks())
	}
}

func TestKillsUnderLoadLoseNothing(t *testing.T) {
	t.Parallel()
	c := startCluster(t, gregor.ClusterConfig{})
	cl := connect(t, c, kgo.AlwaysRetryEOF())
	var sent atomic.Int64
	var stop atomic.Bool
	done := make(chan error, 1)
	go func() {
		var err error
		for ; err == nil && !stop.Load(); sent.Add(1) {
			err = cl.ProduceSync(t.Context(), kgo.StringRecord(fmt.Sprint(sent.Load()))).FirstErr()
		}
		done <- err
	}()
	progress := func() {
		t.Helper()
		before := sent.Load()
		kit.Eventually(t, func() error {
			if len(done) == 0 && sent.Load() < before+3 {
				return errors.New("the producer is stuck")
			}
			return nil
		})
	}
	controller := func() []*gregor.Node {
		n, err := c.Controller(kit.Context(t))
		kit.Must(t, err)
		return []*gregor.Node{n}
	}
	for _, choose := range []func() []*gregor.Node{controller, func() []*gregor.Node { return []*gregor.Node{leaderOf(t, c)} }, c.Nodes} {
		progress()
		victims := choose()
		for _, n := range victims {
			n.Kill()
		}
		if len(victims) == 1 {
			progress()
		}
		kit.Must(t, c.Start(kit.Context(t)))
		kit.Must(t, c.Settle(kit.Context(t)))
	}
	progress()
	stop.Store(true)
	kit.Must(t, <-done)
	for i, r := range kit.ReadPartition(t, c.Node(1).Addr(), topic, 0, sent.Load()) {
		if string(r.Value) != strconv.Itoa(i) {
			t.Fatalf("record %d is %s", i, r.Value)
		}
	}
}

func TestIsolatedLeaderLosesUnreplicatedRecords(t *testing.T) {
	t.Parallel()
	c := startCluster(t, gregor.ClusterConfig{
		Properties: map[string]string{"broker.session.timeout.ms": "3000", "broker.heartbeat.interval.ms": "200"},
	})
	produce(t, connect(t, c))
	careless := connect(t, c, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))
	produce(t, careless)
	produce(t, connect(t, c))
	old := leaderOf(t, c)
	old.Isolate()
	lost := produce(t, careless)
	kit.Must(t, c.Settle(kit.Context(t)))
	if offset := produce(t, connect(t, c, kgo.SeedBrokers(leaderOf(t, c).Addr()))); offset != lost {
		t.Errorf("the isolated leader wrote offset %d, and the new one goes on at %d", lost, offset)
	}

	direct := connect(t, c, kgo.SeedBrokers(old.Addr()))
	ask := func(ctx context.Context) error {
		return errorOf(direct.SeedBrokers()[0].Request(ctx, kmsg.NewPtrMetadataRequest()))
	}
	kit.Must(t, ask(kit.Context(t)))
	old.Disconnect()
	if err := ask(briefly(t)); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a request to a disconnected node: %v", err)
	}
	old.Reconnect()
	kit.Must(t, c.Settle(kit.Context(t)))
	kit.Must(t, kit.Whole(kit.Context(t), kadm.NewClient(connect(t, c, kgo.SeedBrokers(old.Addr()))), 3))
}

func TestFullDiskRefusesRecords(t *testing.T) {
	t.Parallel()
	c := startCluster(t, gregor.ClusterConfig{Nodes: 1})
	n, cl := c.Node(1), connect(t, c, kgo.DisableIdempotentWrite(), kgo.RecordRetries(1))
	produce(t, connect(t, c))
	n.FillDisk()
	wantError(t, cl.ProduceSync(kit.Context(t), kgo.StringRecord("x")).FirstErr(), kerr.KafkaStorageError.Message)
	n.Kill()
	kit.Must(t, n.Start(kit.Context(t)))
	reader := connect(t, c, kgo.ConsumerGroup("readers"), kgo.ConsumeTopics(topic))
	kit.Must(t, reader.PollFetches(kit.Context(t)).Err())
	kit.Must(t, reader.CommitUncommittedOffsets(kit.Context(t)))
	n.FreeDisk()
	if offset := produce(t, connect(t, c)); offset != 1 {
		t.Errorf("the second accepted record has offset %d", offset)
	}
}

func TestNodeWithNewDiskCatchesUp(t *testing.T) {
	t.Parallel()
	c := startCluster(t, gregor.ClusterConfig{})
	produce(t, connect(t, c))
	n := leaderOf(t, c)
	n.Kill()
	kit.Must(t, c.Settle(kit.Context(t)))
	kit.Must(t, os.RemoveAll(n.Dir()))
	kit.Must(t, n.Start(kit.Context(t)))
	kit.Must(t, c.Settle(kit.Context(t)))
	if info, err := os.Stat(filepath.Join(n.Dir(), topic+"-0", "00000000000000000000.log")); err != nil || info.Size() == 0 {
		t.Errorf("the replica has no records: %v", err)
	}
}

// A broker whose startup is blocked accepts connections, so that `gregor doctor` can query it.
// Other clients may connect during that time too. Once it has started, it must serve them on those
// connections.
func TestClientsOfAWaitingNodeAreServedLater(t *testing.T) {
	t.Parallel()
	c := startCluster(t, gregor.ClusterConfig{Nodes: 2, TLS: true})
	c.Node(1).Kill()
	c.Node(2).Kill()
	started := make(chan error, 1)
	go func() { started <- c.Node(1).Start(kit.Context(t)) }()
	dial := func() *kit.Conn {
		var conn net.Conn
		kit.Eventually(t, func() (err error) {
			// The node cannot finish starting yet, but soon accepts connections so that `gregor
			// doctor` can query it.
			conn, err = tls.Dial("tcp", c.Node(1).Addr(), c.TLSConfig())
			return err
		})
		return kit.Over(t, conn)
	}
	versions := &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "client", ClientSoftwareVersion: "1"}
	pipelining, halfway, silent, doctor := dial(), dial(), dial(), dial()
	pipelining.Send(versions, versions)
	frame := halfway.Encode(versions)
	halfway.Write(frame[:7])
	doctor.Ask(3, &kmsg.ApiVersionsRequest{ClientSoftwareName: health.DoctorSoftware, ClientSoftwareVersion: "1"})

	kit.Must(t, c.Node(2).Start(kit.Context(t)))
	kit.Must(t, kit.Receive(t, "the start of the node that has waited", started))
	halfway.Write(frame[7:])
	silent.Send(versions)
	for name, conn := range map[string]*kit.Conn{"pipelining": pipelining, "halfway": halfway, "silent": silent} {
		for corr := int32(1); corr <= conn.Corr; corr++ {
			resp, err := conn.TryReceive(versions, corr)
			if err != nil || len(resp.(*kmsg.ApiVersionsResponse).ApiKeys) < 20 {
				t.Errorf("the %s client got %+v and %v, want the APIs of a broker", name, resp, err)
			}
		}
	}
}
