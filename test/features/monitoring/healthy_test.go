package monitoring

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/clock"
	"gregor/test/kit"
	"gregor/test/kit/reference"
)

var healthyFor = flag.Duration("healthy-for", 0, "how long TestAHealthyClusterRaisesNoAlarm watches its cluster")

// Streams counts words with exactly_once_v2. A sink of Connect and a transactional consumer read
// the counts, and also a topic that ends with markers and aborted records and then stays quiet.
func TestAHealthyClusterRaisesNoAlarm(t *testing.T) {
	if *healthyFor == 0 {
		t.Skip("needs Java and Prometheus: run make healthy-cluster")
	}
	c := kit.StartCluster(t, kit.ClusterOptions{Extra: []string{
		anyPort, "min.insync.replicas=2", "transaction.state.log.num.partitions=6",
	}})
	nodes := []node{{c.Node(1), t}, {c.Node(2), t}, {c.Node(3), t}}
	n := nodes[0]
	admin := n.admin()
	kit.Eventually(t, func() error { return kit.Whole(kit.Context(t), admin, len(nodes)) })
	kit.Must(t, kit.MustGet(admin.CreateTopics(kit.Context(t), 3, 3, nil, "lines", "counts", "quiet", "copies")).Error())
	quiet := kit.Client(t, n.Addr, kgo.TransactionalID("quiet"))
	for _, outcome := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		kit.Must(t, quiet.BeginTransaction())
		kit.Produce(t, quiet, &kgo.Record{Topic: "quiet", Key: []byte("key"), Value: []byte("value")})
		kit.Must(t, quiet.EndTransaction(kit.Context(t), outcome))
	}
	startStreamsAndConnect(t, strings.Join(c.Addrs(), ","))
	startGoClients(n)
	p := startPrometheusWith(t, nodes, readFile(t, configDir+"prometheus-alerts.yml"))
	const working = `count(count by (consumergroup) (delta(kafka_consumergroup_current_offset_sum[150s]) > 0)) == 3`
	kit.Must(t, kit.Poll(10*time.Minute, func() error {
		if found, err := p.query(working); len(found) == 0 {
			return fmt.Errorf("not all three groups advance: %v", err)
		}
		return nil
	}))

	for end := time.Now().Add(*healthyFor); time.Now().Before(end) && !t.Failed(); {
		expectContentDoctor(n)
		// DiskAlmostFull depends on the test machine. The last query finds a false lag long before
		// its alert would.
		for _, query := range []string{
			`count_over_time(ALERTS{alertstate="firing", alertname!="DiskAlmostFull"}[1h])`,
			`kafka_consumergroup_lag_seconds{topic="quiet"} > 0`,
		} {
			if found, err := p.query(query); err != nil || len(found) > 0 {
				t.Errorf("%s: got %v and %v, want nothing", query, found, err)
			}
		}
	}
	p.holds(working)
	p.holds(`kafka_consumergroup_lag{topic="quiet"} > 0 and kafka_consumergroup_lag_seconds == 0`)
}

// expectContentDoctor runs the doctor with its defaults. The disks belong to the test machine.
func expectContentDoctor(n node) {
	result := kit.Tool(kit.Context(n.t), n.t, "", "doctor", "--bootstrap-server", n.Addr, "--output", "json")
	var report struct {
		Checks []struct {
			Name, Status string
			Findings     json.RawMessage
		}
	}
	if err := json.Unmarshal([]byte(result.Stdout), &report); err != nil || len(report.Checks) == 0 {
		n.t.Fatalf("the doctor gave no report: %v\n%s", err, result.Stderr)
	}
	for _, check := range report.Checks {
		if check.Name != "disks" && (check.Status == "warning" || check.Status == "error") {
			n.t.Errorf("the doctor's check %s found: %s", check.Name, check.Findings)
		}
	}
}

func startStreamsAndConnect(t *testing.T, bootstrap string) {
	streams := kit.MustGet(reference.Fetch(t.Context(), reference.Version, "kafka-streams"))
	classes := kit.MustGet(streams.Compile(t.Context(), filepath.Join(kit.Root(), "test", "interop", "java", "WordCount.java")))
	java := streams.Java(t.Context(), classes, "WordCount", bootstrap, "lines", "counts", t.TempDir(), "streams")
	kit.MustGet(java.StdinPipe()) // The application ends with its input.
	kit.KeepIfFailed(t, "streams", kit.StartProcess(t, java).Out.String)

	connect := kit.MustGet(reference.Fetch(t.Context(), reference.VersionConnect, "connect-runtime", "connect-mirror", "connect-file"))
	java = connect.Java(t.Context(), "", "org.apache.kafka.connect.cli.ConnectStandalone", "worker.properties", "sink.properties")
	java.Dir = t.TempDir()
	writeFile(t, filepath.Join(java.Dir, "worker.properties"), fmt.Sprintf(`bootstrap.servers=%s
listeners=http://localhost:%d
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
offset.storage.file.filename=offsets
plugin.discovery=service_load
consumer.isolation.level=read_committed
`, bootstrap, kit.FreePort(t)))
	writeFile(t, filepath.Join(java.Dir, "sink.properties"),
		"name=sink\nconnector.class=FileStreamSink\ntopics=counts,quiet\nfile=sink.txt\n")
	kit.KeepIfFailed(t, "connect", kit.StartProcess(t, java).Out.String)
}

// startGoClients starts the producer of the lines, and the transactional consumer.
func startGoClients(n node) {
	t := n.t
	producer := kit.Client(t, n.Addr)
	session := kit.MustGet(kgo.NewGroupTransactSession(kgo.SeedBrokers(n.Addr), kgo.TransactionalID("copier"),
		kgo.ConsumerGroup("copier"), kgo.ConsumeTopics("counts", "quiet"), kgo.FetchIsolationLevel(kgo.ReadCommitted())))
	t.Cleanup(session.Close)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	repeat := func(step func(context.Context) error) {
		running.Go(func() {
			for clock.Sleep(t.Context(), 500*time.Millisecond) {
				if err := step(t.Context()); err != nil && t.Context().Err() == nil {
					t.Error(err)
					return
				}
			}
		})
	}
	repeat(func(ctx context.Context) error {
		return producer.ProduceSync(ctx, &kgo.Record{Topic: "lines", Value: []byte("one two three four five six")}).FirstErr()
	})
	repeat(func(ctx context.Context) error {
		records := session.PollFetches(ctx).Records()
		if err := session.Begin(); err != nil {
			return err
		}
		for _, r := range records {
			session.Produce(ctx, &kgo.Record{Topic: "copies", Key: r.Key, Value: r.Value}, nil)
		}
		_, err := session.End(ctx, kgo.TryCommit)
		return err
	})
}
