package interop

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// TestBalanceOnApacheKafka runs gregor balance against two Apache Kafka brokers with two log
// directories each. The brokers must store the dynamic settings in which the tool keeps its state,
// and must obey its cluster-wide throttle. Afterwards, only the operator's own settings may remain.
func TestBalanceOnApacheKafka(t *testing.T) {
	kit.SoakOnly(t) // it needs a cluster of its own
	t.Parallel()
	c := kit.StartCluster(t, kit.ClusterOptions{Nodes: 2, Dirs: 2, Apache: true, Extra: []string{"replica.fetch.max.bytes=16384"}})
	addr := c.Node(1).Addr
	client := kit.Client(t, addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	admin := kadm.NewClient(client)
	tool := func(name string, args ...string) string {
		return kit.MustTool(t, name, append([]string{"--bootstrap-server", addr}, args...)...)
	}
	tool("topics", "--create", "--topic", "uneven", "--replica-assignment", "1,1,1,1,1,1,1,1")
	tool("configs", "--alter", "--entity-type", "brokers", "--entity-name", "2",
		"--add-config", "follower.replication.throttled.rate=900000000")
	var records []*kgo.Record
	for i := range int32(8 * 128) {
		value := make([]byte, 16<<10)
		rand.Read(value)
		records = append(records, &kgo.Record{Topic: "uneven", Partition: i % 8, Value: value})
	}
	kit.Produce(t, client, records...)
	before := dynamicSettings(t, admin, "uneven")

	slow := kit.StartProcess(t, exec.Command(kit.Binary(t), "balance", "--bootstrap-server", addr, "--execute", "--throttle", "1000"))
	kit.AwaitText(t, slow.Out.String, "0/4 moves")
	err := slow.Cmd.Process.Signal(os.Interrupt)
	if err != nil {
		t.Fatal(err)
	}
	slow.Wait(t)
	running := tool("reassign-partitions", "--list")
	if strings.Count(running, "uneven-") != 4 {
		t.Errorf("four moves should be held back by the throttle, but got:\n%s\n%s", running, slow.Out.String())
	}
	tool("balance", "--cancel")
	if after := dynamicSettings(t, admin, "uneven"); !slices.Equal(after, before) {
		t.Errorf("after --cancel the settings are %q, want %q", after, before)
	}

	t.Log(tool("balance", "--execute"))
	if described := tool("topics", "--describe", "--topic", "uneven"); strings.Count(described, "Leader: 2") != 4 {
		t.Errorf("broker 2 should lead four partitions:\n%s", described)
	}
	if after := dynamicSettings(t, admin, "uneven"); !slices.Equal(after, before) {
		t.Errorf("after the run the settings are %q, want %q", after, before)
	}
}

// dynamicSettings returns what was set at run time for a topic, and for brokers 1 and 2.
func dynamicSettings(t *testing.T, admin *kadm.Client, topic string) []string {
	t.Helper()
	ofBrokers, err := admin.DescribeBrokerConfigs(kit.Context(t), 1, 2)
	if err != nil {
		t.Fatal(err)
	}
	ofTopic, err := admin.DescribeTopicConfigs(kit.Context(t), topic)
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, resource := range slices.Concat(ofBrokers, ofTopic) {
		for _, setting := range resource.Configs {
			if setting.Source != kmsg.ConfigSourceDefaultConfig && setting.Source != kmsg.ConfigSourceStaticBrokerConfig {
				lines = append(lines, fmt.Sprintf("%s %s=%s", resource.Name, setting.Key, setting.MaybeValue()))
			}
		}
	}
	slices.Sort(lines)
	return lines
}
