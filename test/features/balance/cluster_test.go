package balance

import (
	"crypto/rand"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

func TestMain(m *testing.M) { kit.Main(m) }

// cluster is a kit.Cluster with a client.
type cluster struct {
	*kit.Cluster
	// kafka produces each record to the partition in Record.Partition.
	kafka *kgo.Client
	admin *kadm.Client

	options kit.ClusterOptions
}

// startCluster starts a cluster, by default of three combined broker and controller nodes.
func startCluster(t *testing.T, o kit.ClusterOptions) *cluster {
	t.Helper()
	c := &cluster{Cluster: kit.StartCluster(t, o), options: o}
	c.kafka = kit.Client(t, c.Node(1).Addr, kgo.SeedBrokers(c.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	c.admin = kadm.NewClient(c.kafka)
	c.awaitWhole(t, len(c.Nodes))
	return c
}

// addBroker starts a broker-only node with the next free id.
func (c *cluster) addBroker(t *testing.T, extra ...string) *kit.Server {
	t.Helper()
	id := int32(len(c.Nodes) + 1)
	settings := []string{fmt.Sprint("node.id=", id)}
	if c.options.ZooKeeper != "" {
		settings = append(settings, "zookeeper.connect="+c.options.ZooKeeper)
	} else {
		var voters []string
		for i, addr := range c.Controllers {
			voters = append(voters, fmt.Sprintf("%d@%s", i+1, addr))
		}
		settings = append(settings, "process.roles=broker", "controller.listener.names=CONTROLLER",
			"controller.quorum.voters="+strings.Join(voters, ","))
	}
	s := kit.Start(t, kit.Options{Ours: true, Extra: slices.Concat(settings, c.options.Extra, extra)})
	c.Nodes = append(c.Nodes, s)
	return s
}

// awaitWhole waits until the given number of brokers are up, and all replicas are in sync.
func (c *cluster) awaitWhole(t *testing.T, brokers int) {
	t.Helper()
	kit.AwaitWhole(t, c.admin, brokers)
}

// createTopic creates a topic, and writes about the given number of random, incompressible bytes to
// each partition.
func (c *cluster) createTopic(t *testing.T, topic string, partitions, factor, bytes int) {
	t.Helper()
	_, err := c.admin.CreateTopic(kit.Context(t), int32(partitions), int16(factor), nil, topic)
	kit.Must(t, err)
	const recordBytes = 16 << 10
	var records []*kgo.Record
	for partition := range int32(partitions) {
		for left := bytes; left > 0; left -= recordBytes {
			value := make([]byte, min(left, recordBytes))
			rand.Read(value)
			records = append(records, &kgo.Record{Topic: topic, Partition: partition, Value: value})
		}
	}
	kit.Produce(t, c.kafka, records...)
}

// bootstrap is the value of --bootstrap-server.
func (c *cluster) bootstrap() string { return strings.Join(c.Addrs(), ",") }

// tool runs a gregor command against the cluster, and waits until it exits.
func (c *cluster) tool(t *testing.T, name string, args ...string) reference.Result {
	t.Helper()
	return kit.Tool(kit.Context(t), t, "", name, append([]string{"--bootstrap-server", c.bootstrap()}, args...)...)
}

// mustTool runs a gregor command that must succeed, and returns its standard output.
func (c *cluster) mustTool(t *testing.T, name string, args ...string) string {
	t.Helper()
	r, err := kit.TryTool(t, "", append([]string{name, "--bootstrap-server", c.bootstrap()}, args...), 0)
	kit.Must(t, err)
	return r.Stdout
}

// startTool starts a gregor command against the cluster, in the background.
func (c *cluster) startTool(t *testing.T, name string, args ...string) *kit.Process {
	t.Helper()
	return kit.StartProcess(t, exec.Command(kit.Binary(t), append([]string{name, "--bootstrap-server", c.bootstrap()}, args...)...))
}

// layout maps partition names, such as "orders-0", to their metadata.
type layout map[string]kadm.PartitionDetail

// layout fetches the metadata of all partitions from any one broker. That broker's metadata may be
// stale, so check the result in kit.Eventually.
func (c *cluster) layout(t *testing.T) layout {
	t.Helper()
	req := kmsg.NewPtrMetadataRequest()
	resp, err := req.RequestWith(kit.Context(t), c.kafka)
	kit.Must(t, err)
	return layoutOf(resp)
}

func layoutOf(resp *kmsg.MetadataResponse) layout {
	l := layout{}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			name := fmt.Sprintf("%s-%d", *topic.Topic, p.Partition)
			l[name] = kadm.PartitionDetail{Topic: *topic.Topic, Partition: p.Partition, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR}
		}
	}
	return l
}

// counts returns how many replicas and leaders each broker has.
func (l layout) counts() (replicas, leaders map[int32]int) {
	replicas = map[int32]int{}
	leaders = map[int32]int{}
	for _, p := range l {
		leaders[p.Leader]++
		for _, id := range p.Replicas {
			replicas[id]++
		}
	}
	return replicas, leaders
}

// reassignments returns how many partitions are being reassigned.
func (c *cluster) reassignments(t *testing.T) int {
	t.Helper()
	resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(kit.Context(t), c.kafka)
	kit.Must(t, err)
	kit.Must(t, kerr.ErrorForCode(resp.ErrorCode))
	count := 0
	for _, topic := range resp.Topics {
		count += len(topic.Partitions)
	}
	return count
}

// throttles returns the dynamic configs that a balancing run sets on topics and live brokers: the
// throttles, and the gregor.balance.* keys. The result is sorted lines such as "1
// leader.replication.throttled.rate=1000".
func (c *cluster) throttles(t *testing.T) []string {
	t.Helper()
	ctx := kit.Context(t)
	m, err := c.admin.Metadata(ctx)
	kit.Must(t, err)
	ofBrokers, err := c.admin.DescribeBrokerConfigs(ctx, m.Brokers.NodeIDs()...)
	kit.Must(t, err)
	ofTopics, err := c.admin.DescribeTopicConfigs(ctx, m.Topics.Names()...)
	kit.Must(t, err)
	var found []string
	for _, resource := range slices.Concat(ofBrokers, ofTopics) {
		for _, setting := range resource.Configs {
			dynamic := setting.Source != kmsg.ConfigSourceDefaultConfig && setting.Source != kmsg.ConfigSourceStaticBrokerConfig
			isThrottle := strings.Contains(setting.Key, "throttle") || strings.Contains(setting.Key, "io.max.bytes")
			if dynamic && (isThrottle || strings.HasPrefix(setting.Key, "gregor.balance.")) {
				found = append(found, fmt.Sprintf("%s %s=%s", resource.Name, setting.Key, setting.MaybeValue()))
			}
		}
	}
	slices.Sort(found)
	return found
}

// awaitNothingLeft waits until the cluster has no reassignment and no throttle.
func (c *cluster) awaitNothingLeft(t *testing.T) {
	t.Helper()
	kit.Eventually(t, func() error {
		running := c.reassignments(t)
		throttles := c.throttles(t)
		if running > 0 || len(throttles) > 0 {
			return fmt.Errorf("%d reassignments, and the throttles %q", running, throttles)
		}
		return nil
	})
}

// mustContain checks that an output has each of the parts.
func mustContain(t *testing.T, output string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(output, part) {
			t.Errorf("the output lacks %q:\n%s", part, output)
		}
	}
}
