// Package monitoring tests the metrics and health checks of real processes, also with a real
// Prometheus.
package monitoring

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
	"gregor/test/kit/zookeeper"
)

func TestMain(m *testing.M) { kit.Main(m) }

// node is a broker with its HTTP address.
type node struct {
	*kit.Server
	t *testing.T
}

const anyPort = "web.listener=http://localhost:0"

// url returns the HTTP URL that the node logged at its most recent start.
func (n node) url() string { return kit.AwaitMatch(n.t, n.Log, `(?s).*serving HTTP url=(\S+)`)[1] }

// get fetches url, and returns "STATUS BODY" or the text of the error.
func get(c *http.Client, url string) string {
	resp, err := c.Get(url)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return fmt.Sprint(resp.StatusCode, " ", string(body))
}

// await waits until the answers of the nodes together match all patterns. It also checks that all
// metrics have the labels that the manual lists.
func await(path string, nodes []node, patterns ...string) {
	nodes[0].t.Helper()
	kit.Eventually(nodes[0].t, func() error {
		text := ""
		for _, n := range nodes {
			text += get(http.DefaultClient, n.url()+path)
		}
		for _, p := range patterns {
			if !regexp.MustCompile("(?m)" + p).MatchString(text) {
				return fmt.Errorf("%s lacks %s: %.200s", path, p, text)
			}
		}
		if path == "/metrics" {
			checkLabels(nodes[0].t, text)
		}
		return nil
	})
}

const hostile = "a\"} 1\nkafka_fake{b=\"\\"

// busyCluster starts a cluster with the topic "orders", which has three partitions of five records
// each. Two groups have committed offset 2 in each partition. One group is "billing", and the other
// has quotes and a newline in its name.
func busyCluster(t *testing.T) (nodes []node) {
	c := kit.StartCluster(t, kit.ClusterOptions{
		Extra: []string{anyPort, "min.insync.replicas=2", "share.coordinator.state.topic.num.partitions=3"},
	})
	for _, s := range c.Nodes {
		nodes = append(nodes, node{s, t})
	}
	cl := kit.Client(t, nodes[0].Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	admin, offsets := kadm.NewClient(cl), kadm.Offsets{}
	if _, err := admin.CreateTopic(kit.Context(t), 3, 3, map[string]*string{"flush.messages": new("1")}, "orders"); err != nil {
		t.Fatal(err)
	}
	for i := range int32(15) {
		kit.Produce(t, cl, &kgo.Record{Topic: "orders", Partition: i % 3})
		offsets.AddOffset("orders", i%3, 2, -1)
	}
	for _, group := range []string{"billing", hostile} {
		kit.Retry(t, func() error { return admin.CommitAllOffsets(kit.Context(t), group, offsets) })
	}
	return nodes
}

// strimziMetrics lists the metrics that Strimzi's dashboards use. Each entry is a metric's name,
// followed by its labels.
func strimziMetrics(t *testing.T) (all [][]string) {
	for line := range strings.Lines(readFile(t, "testdata/dashboards.txt")) {
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" &&
			(runtime.GOOS == "linux" || !strings.Contains(line, "Linux")) {
			all = append(all, slices.DeleteFunc(words, func(w string) bool { return w == "(Linux)" }))
		}
	}
	return all
}

func TestMetricsOfACluster(t *testing.T) {
	t.Parallel()
	nodes := busyCluster(t)
	var used []string
	for _, words := range strimziMetrics(t) {
		used = append(used, "^"+words[0]+"[{ ]")
		for _, label := range words[1:] {
			used = append(used, "^"+words[0]+`\{(.*,)?`+label+`="`)
		}
	}
	await("/metrics", nodes, used...)

	kit.ReadPartition(t, nodes[0].Addr, "orders", 0, 5)
	kit.MustTool(t, "share-groups", "--bootstrap-server", nodes[0].Addr,
		"--group", "queue", "--reset-offsets", "--topic", "orders", "--to-earliest", "--execute")
	for p := range 3 {
		labels := regexp.QuoteMeta(fmt.Sprintf(`{consumergroup=%q,topic="orders",partition="%d"}`, hostile, p))
		await("/metrics", nodes, "_lag"+labels+" 3$", "_lag_seconds"+labels+` [0.]*[1-9]`,
			fmt.Sprintf(`_lag\{consumergroup="queue".*"%d"\} 5$`, p))
	}
	await("/metrics", nodes, `messagesin_total\{topic="orders"\} 5$`,
		`_bytesout_total\{topic="orders"\} [1-9]`, `replicationbytesout_total\{topic="orders"\} [1-9]`,
		`^gregor_fsync_seconds_count [1-9]`, `_count\{request="Produce",stage="answered"\} [1-9]`,
		`commit_latency_avg [0.]*[1-9]`, `activecontrollercount 1$`)

	await("/metrics", nodes, `^gregor_fetch_requests_total\{from="consumer"\} [1-9]`,
		`^gregor_fetch_requests_total\{from="follower"\} [1-9]`,
		`^gregor_fetch_seconds_count\{from="follower"\} [1-9]`, `le="0.001024"`, `le="0.002048"`)
	await("/metrics", nodes, `^kafka_brokers 3$`, `^kafka_topic_partition_leader\{topic="orders",partition="0"\} [123]$`,
		`^kafka_consumergroup_lag_sum\{consumergroup="billing",topic="orders"\} 9$`, `_lag_sum\{consumergroup="queue",topic="orders"\} 15$`,
		`^kafka_consumergroup_current_offset_sum\{consumergroup="billing",topic="orders"\} 6$`,
		`^kafka_consumergroup_members\{consumergroup="billing"\} 0$`)

	kit.MustTool(t, "topics", "--bootstrap-server", nodes[0].Addr, "--create", "--topic", "single", "--replica-assignment", "3")
	await("/ready?restart", nodes[:1], "^200")
	nodes[2].Kill()
	await("/metrics", nodes[:2], `^kafka_brokers 2$`, `^kafka_topic_partition_leader\{topic="single",partition="0"\} -1$`)
	await("/metrics", nodes[:2], `underreplicatedpartitions [1-9]`,
		`isrshrinks_total [1-9]`, `fencedbrokercount 1$`, `atminisr\{topic="orders".* 1$`)
	await("/ready?restart", nodes[:1], "^503 .* on broker 3 is not in sync")
	await("/ready", nodes[:1], "^200")
	nodes[2].Restart(t)
	await("/ready?restart", nodes[2:], "^200")
}

// /ready?restart must fail while a controller is down. That needs its own check, because a missing
// controller causes no under-replicated partitions.
func TestRestartWaitsForControllers(t *testing.T) {
	t.Parallel()
	c := kit.StartCluster(t, kit.ClusterOptions{Extra: []string{anyPort}})
	first := []node{{c.Node(1), t}}
	await("/ready?restart", first, "^200")
	c.Node(3).Kill()
	await("/ready?restart", first, "^503 controller 3 is behind")
	await("/health", first, "^200")
	await("/debug/logs", first, "^404")
}

func TestClientsAndLimits(t *testing.T) {
	t.Parallel()
	n := []node{{kit.Start(t, kit.Options{Ours: true, Extra: []string{anyPort, "web.debug.enable=true"}}), t}}
	tool := func(line string) {
		w := strings.Fields(line)
		kit.MustTool(t, w[0], append(w[1:], "--bootstrap-server", n[0].Addr)...)
	}
	tool("topics --create --topic t")
	tool("client-metrics --alter --name all --metrics org.apache. --interval 100")
	tool("configs --alter --client greedy --add-config producer_byte_rate=10")
	app := kit.Client(t, n[0].Addr, kgo.ClientID("app"))
	// Keep producing, because the client pushes only the metrics that have changed.
	kit.Eventually(t, func() error {
		kit.Produce(t, app, &kgo.Record{Topic: "t"})
		if !regexp.MustCompile(`\ngregor_client_metric\{client_id="app".*name="org.apache.kafka.producer.`).
			MatchString(get(http.DefaultClient, n[0].url()+"/metrics")) {
			return errors.New("no metric of the client")
		}
		return nil
	})
	greedy := kit.Client(t, n[0].Addr, kgo.ClientID("greedy"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	kit.Produce(t, greedy, &kgo.Record{Topic: "t", Value: make([]byte, 10_000)})
	await("/metrics", n, `^gregor_throttled_responses_total 1$`,
		`^gregor_throttled_connections\{principal="User:ANONYMOUS"\} 1$`, `dropped_series 0$`)
	tool("configs --alter --broker 1 --add-config metrics.max.series=0")
	await("/metrics", n, `dropped_series [1-9]`, `leadercount 1$`, `# TYPE kafka_log_log_size gauge\n#`)
	await("/debug/logs", n, "configuration changed")
	await("/debug/pprof/goroutine?debug=1", n, "^200 goroutine profile")
	await("/debug/pprof/profile?seconds=1", n, "^200 \x1f")
}

func TestHTTPS(t *testing.T) {
	t.Parallel()
	ca := kit.NewAuthority(t)
	n := node{kit.Start(t, kit.Options{Ours: true, Extra: []string{
		"web.listener=https://localhost:0",
		"ssl.keystore.type=PEM", "listener.name.web.ssl.keystore.location=" + ca.Issue("web", time.Now().Add(time.Hour)),
	}}), t}
	if got := get(&http.Client{Transport: &http.Transport{TLSClientConfig: kit.Trusting(t, ca.File)}},
		n.url()+"/health"); got != "200 ok\n" {
		t.Error(got)
	}
}

func TestZooKeeper(t *testing.T) {
	t.Parallel()
	port := kit.FreePort(t)
	z := zookeeper.Start(t, zookeeper.Options{Extra: zooKeeperMetricsOn(port)})
	n := []node{{kit.StartCluster(t, kit.ClusterOptions{Nodes: 1, ZooKeeper: z.Addr, Extra: []string{anyPort}}).Node(1), t}}
	await("/metrics", n, "activecontrollercount 1$")
	await("/ready?restart", n, "^200")
	if got := get(http.DefaultClient, fmt.Sprintf("http://localhost:%d/metrics",
		port)); !regexp.MustCompile(`(?s)\nglobal_sessions 1\n.*\nznode_count \d\d`).MatchString(got) {
		t.Error(got)
	}
}

// BenchmarkScrape scrapes a broker that leads 10,000 partitions.
func BenchmarkScrape(b *testing.B) {
	url := fmt.Sprint("http://localhost:", kit.FreePort(b))
	s := kit.Start(b, kit.Options{Ours: true, Extra: []string{"web.listener=" + url}})
	for i := range 10 {
		kit.CreateTopic(b, s.Addr, fmt.Sprint("topic-", i), 1000)
	}
	for b.Loop() {
		b.ReportMetric(float64(strings.Count(get(http.DefaultClient, url+"/metrics"), "\n")), "lines")
	}
}
