package registry

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The goals for load time and memory apply to usualSchemas schemas. For more schemas, they are
// scaled up in proportion.
const (
	usualSchemas  = 100_000
	goalLoadTime  = 2 * time.Second
	goalPeakBytes = 200e6
	versionsEach  = 5
)

var schemas = flag.Int("schemas", usualSchemas, "schemas in the topic")

func TestMain(m *testing.M) {
	if addr := os.Getenv(bareAddrVariable); addr != "" {
		serveBare(addr)
	}
	kit.Main(m)
}

func TestMeasure(t *testing.T) {
	if os.Getenv("GREGOR_COMPARE") == "" {
		t.Skip("measures for a minute: make bench-registry")
	}
	c := kit.StartCluster(t, kit.ClusterOptions{})
	fill(t, c.Nodes[0].Addr)
	admin := kadm.NewClient(kit.Client(t, "", kgo.SeedBrokers(c.Addrs()...)))
	var addrs []string
	for _, node := range c.Nodes {
		addrs = append(addrs, measureLoad(t, node))
		kit.Eventually(t, func() error { return kit.Whole(kit.Context(t), admin, len(c.Nodes)) })
	}
	topics, err := admin.ListTopics(kit.Context(t), "_schemas")
	if err != nil {
		t.Fatal(err)
	}
	leader := int(topics["_schemas"].Partitions[0].Leader) - 1
	measureLookups(t, addrs[leader], addrs[(leader+1)%len(addrs)])
	measureRegistrations(t, addrs)
}

// schemaText returns an Avro schema of about 500 bytes, different for each n.
func schemaText(n int) string {
	var fields []string
	for i := range 7 {
		fields = append(fields, fmt.Sprintf(`{"name":"field%d_%07d","type":["null","string"],"default":null}`, i, n))
	}
	return `{"type":"record","name":"Order","fields":[` + strings.Join(fields, ",") + `]}`
}

// fill creates the _schemas topic and writes the schemas to it. Like Confluent's registry, it puts
// each record in its own batch.
func fill(t *testing.T, addr string) {
	kit.MustTool(t, "topics", "--bootstrap-server", addr,
		"--create", "--topic", "_schemas", "--replication-factor", "3", "--config", "cleanup.policy=compact")
	producer := kit.Client(t, addr, kgo.DefaultProduceTopic("_schemas"),
		kgo.ProducerBatchMaxBytes(1200), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(100))
	var records []*kgo.Record
	for i := range *schemas {
		subject := fmt.Sprintf(`"subject":"topic%06d-value","version":%d`, i/versionsEach, i%versionsEach+1)
		records = append(records, kgo.KeyStringRecord(`{"keytype":"SCHEMA",`+subject+`,"magic":1}`,
			fmt.Sprintf(`{%s,"id":%d,"schema":%q,"deleted":false}`, subject, i+1, schemaText(i))))
		if len(records) == 5000 || i == *schemas-1 {
			kit.Produce(t, producer, records...)
			records = nil
		}
	}
	kit.MustTool(t, "configs", "--bootstrap-server", addr, "--alter", "--topic", "_schemas", "--add-config", "flush.messages=1")
}

// measureLoad restarts a node with the schema registry enabled, and checks how much time and memory
// it needs to load the schemas. It returns the registry's address.
func measureLoad(t *testing.T, node *kit.Server) string {
	addr := fmt.Sprint("127.0.0.1:", kit.FreePort(t))
	if err := node.Stop(); err != nil {
		t.Fatal(err)
	}
	node.Set("schema.registry.listener=http://" + addr)
	began := time.Now()
	node.Restart(t)
	kit.Eventually(t, func() error {
		_, err := bodyOf(http.Get(fmt.Sprintf("http://%s/schemas/ids/%d", addr, *schemas)))
		return err
	})
	took := time.Since(began)
	peak := peakBytes(t, node.Pid())
	t.Logf("%d schemas: %.2f s from the start of the process to the first answer, at most %.0f MB resident",
		*schemas, took.Seconds(), peak/1e6)
	scale := max(float64(*schemas)/usualSchemas, 1)
	if took.Seconds() > scale*goalLoadTime.Seconds() || peak > scale*goalPeakBytes {
		t.Errorf("the goal is %v and %.0f MB for %d schemas", goalLoadTime, goalPeakBytes/1e6, usualSchemas)
	}
	return addr
}

func peakBytes(t *testing.T, pid int) float64 {
	peak := kit.PeakBytes(pid)
	if peak == 0 {
		t.Fatal("this system does not tell the peak memory of a process")
	}
	return float64(peak)
}

// bodyOf reads an answer, which must have the status 200.
func bodyOf(resp *http.Response, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, body)
	}
	return body, err
}
