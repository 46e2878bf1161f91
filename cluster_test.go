package gregor_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"gregor"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const topic = "orders"

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("want an error with %q, got %v", text, err)
	}
}

func startCluster(t *testing.T, config gregor.ClusterConfig) *gregor.Cluster {
	t.Helper()
	var log bytes.Buffer
	config.Log = &log
	c, err := gregor.StartCluster(kit.Context(t), config)
	if err != nil {
		t.Fatalf("%v\n%s", err, &log)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil || t.Failed() {
			t.Errorf("Close: %v\n%s", err, &log)
		}
	})
	return c
}

func connect(t *testing.T, c *gregor.Cluster, options ...kgo.Opt) *kgo.Client {
	return kit.Client(t, "", append([]kgo.Opt{kgo.SeedBrokers(c.Addrs()...), kgo.DialTLSConfig(c.TLSConfig()),
		kgo.DefaultProduceTopic(topic), kgo.AllowAutoTopicCreation(), kgo.DisableClientMetrics()}, options...)...)
}

// produce returns the offset of a new record.
func produce(t *testing.T, cl *kgo.Client) int64 {
	t.Helper()
	r := kgo.StringRecord("value")
	kit.Produce(t, cl, r)
	return r.Offset
}

func briefly(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

func TestClusterEnforcesLoginsAndACLs(t *testing.T) {
	t.Parallel()
	const user, password = "a b", `"; \n ${env:HOME} // x`
	for _, withTLS := range []bool{false, true} {
		c := startCluster(t, gregor.ClusterConfig{
			TLS: withTLS, Users: map[string]string{user: password, "bob": "b"}, Properties: map[string]string{
				"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:" + user,
			},
		})
		right := scram.Auth{User: user, Pass: password}
		for _, m := range []sasl.Mechanism{
			right.AsSha256Mechanism(), right.AsSha512Mechanism(), plain.Auth{User: user, Pass: password}.AsMechanism(),
		} {
			produce(t, connect(t, c, kgo.SASL(m)))
		}
		bob := func(password string) *kgo.Client {
			return connect(t, c, kgo.SeedBrokers(c.Node(1).Addr()), kgo.SASL(plain.Auth{User: "bob", Pass: password}.AsMechanism()))
		}
		wantError(t, bob("wrong").Ping(kit.Context(t)), kerr.SaslAuthenticationFailed.Message)
		wantError(t, bob("b").ProduceSync(kit.Context(t), kgo.StringRecord("x")).FirstErr(), "AUTHORIZATION_FAILED")
		if connect(t, c).Ping(kit.Context(t)) == nil {
			t.Error("a client got in without a login")
		}
		_, err := (&tls.Dialer{}).DialContext(kit.Context(t), "tcp", c.Node(1).Addr())
		if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted != withTLS ||
			errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("TLS %v: a handshake without the cluster's certificate: %v", withTLS, err)
		}
	}
}

func TestClusterStartsAgainOnItsDirectory(t *testing.T) {
	t.Parallel()
	config := gregor.ClusterConfig{Dir: t.TempDir(), TLS: true, NodeProperties: map[int32]map[string]string{2: {"broker.rack": "east"}}}
	first := startCluster(t, config)
	produce(t, connect(t, first))
	_, err := gregor.StartCluster(kit.Context(t), config)
	wantError(t, err, "is held by")
	kit.Must(t, first.Close())
	wantError(t, first.Start(t.Context()), "closed")
	_, err = gregor.StartCluster(kit.Context(t), gregor.ClusterConfig{Dir: config.Dir, Nodes: 5})
	wantError(t, err, "has the data of 3 nodes")

	cl := connect(t, startCluster(t, config))
	m, err := kadm.NewClient(cl).BrokerMetadata(kit.Context(t))
	kit.Must(t, err)
	if m.Cluster != first.ClusterID() || len(m.Brokers) != 3 || m.Brokers[0].Rack != nil || m.Brokers[1].Rack == nil {
		t.Errorf("cluster %s became %+v", first.ClusterID(), m)
	}
	if offset := produce(t, cl); offset != 1 {
		t.Errorf("the second record has offset %d", offset)
	}
}

func TestBadClusterIsRefused(t *testing.T) {
	for want, config := range map[string]gregor.ClusterConfig{
		"Nodes is -1":       {Nodes: -1},
		"has node 4":        {NodeProperties: map[int32]map[string]string{4: {}}},
		"num.partitions":    {NodeProperties: map[int32]map[string]string{3: {"num.partitions": "none"}}},
		"chooses listeners": {Properties: map[string]string{"listeners": "PLAINTEXT://127.0.0.1:0"}},
		"and a password":    {Users: map[string]string{"alice": ""}},
		"LOUD":              {Log: t.Output(), LogLevel: "LOUD"},
	} {
		config.Dir = t.TempDir()
		_, err := gregor.StartCluster(kit.Context(t), config)
		wantError(t, err, want)
		if files, _ := os.ReadDir(config.Dir); len(files) > 0 {
			t.Errorf("%s: wrote %v", want, files)
		}
	}
}

// The test is not parallel, because it counts the resources of the whole process.
func TestCloseLeavesNothing(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // the collector would close forgotten files
	// Open a socket before counting file descriptors, because the first socket makes the Go runtime
	// open some of its own.
	l, err := net.Listen("tcp", "127.0.0.1:0")
	kit.Must(t, err)
	defer l.Close()
	descriptors := func() int {
		list, _ := os.ReadDir("/dev/fd")
		return len(list)
	}
	goroutines, files := runtime.NumGoroutine(), descriptors()

	c := startCluster(t, gregor.ClusterConfig{TLS: true})
	cl := connect(t, c, kgo.ConsumerGroup("readers"), kgo.ConsumeTopics(topic))
	produce(t, cl)
	kit.Must(t, cl.PollFetches(kit.Context(t)).Err())
	kit.Must(t, cl.LeaveGroupContext(kit.Context(t)))
	held := inject(t, c, gregor.Fault{API: "Produce", Delay: time.Hour})
	cl.Produce(t.Context(), kgo.StringRecord("held"), nil)
	awaitHit(t, held)
	c.Node(1).Kill()
	c.Node(1).Disconnect()
	if err := c.Node(1).Start(briefly(t)); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the start of a node that is cut off: %v", err)
	}
	starting := make(chan error)
	go func() { starting <- c.Node(1).Start(t.Context()) }()
	wantError(t, errorOf(c.Leader(briefly(t), "missing", 0)), "2 of 3 nodes")
	kit.Must(t, c.Close())
	if <-starting == nil {
		t.Error("a node started in a closed cluster")
	}
	cl.Close()

	kit.Eventually(t, func() error {
		left, _ := os.ReadDir(os.TempDir())
		if runtime.NumGoroutine() <= goroutines && descriptors() <= files && len(left) == 0 {
			return nil
		}
		var stacks bytes.Buffer
		_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1)
		return fmt.Errorf("left: %v, %d descriptors, %d goroutines\n%s",
			left, descriptors()-files, runtime.NumGoroutine()-goroutines, &stacks)
	})
}

func errorOf[T any](_ T, err error) error { return err }
