package interop

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

// measuredCluster is one side of the comparison of metrics. Node 1 is a broker and the only
// controller. Broker 2 comes and goes.
type measuredCluster struct {
	addr         string   // of node 1
	port         int      // the first of three ports: those of node 1, of its controller, and of broker 2
	extra        []string // additional settings of both nodes
	launchBroker func() (stop func())
	stopBroker   func()
}

func (m *measuredCluster) brokerPort() int { return m.port + 2 }

func (m *measuredCluster) settings(more ...string) []string {
	return slices.Concat([]string{
		"controller.listener.names=CONTROLLER", fmt.Sprint("controller.quorum.voters=1@localhost:", m.port+1),
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "transaction.state.log.num.partitions=1",
		"auto.leader.rebalance.enable=false",
	}, m.extra, more)
}

func (m *measuredCluster) brokerSettings() []string {
	return m.settings("node.id=2", "process.roles=broker", fmt.Sprint("listeners=PLAINTEXT://localhost:", m.brokerPort()))
}

// startBroker starts broker 2, and waits until node 1 knows about that.
func (m *measuredCluster) startBroker(t *testing.T) {
	m.stopBroker = m.launchBroker()
	c := kit.Dial(t, m.addr)
	kit.Until(t, "broker 2 has joined", func() bool {
		return len(kit.Do[*kmsg.MetadataResponse](c, &kmsg.MetadataRequest{Version: 9}).Brokers) == 2
	})
}

// startMeasuredGregor starts a cluster whose node 1 serves its metrics at url.
func startMeasuredGregor(t *testing.T, url string, extra ...string) *measuredCluster {
	m := &measuredCluster{port: kit.FreePorts(t, 3), extra: extra}
	m.addr = kit.Start(t, kit.Options{Ours: true, Port: m.port, Extra: m.settings(
		"process.roles=broker,controller", "web.listener="+url,
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,CONTROLLER://localhost:%d", m.port, m.port+1),
	)}).Addr
	broker := kit.Options{Ours: true, Dir: filepath.Join(t.TempDir(), "2"), Port: m.brokerPort(), Extra: m.brokerSettings()}
	m.launchBroker = func() func() {
		s := kit.Start(t, broker)
		return func() { kit.Must(t, s.Stop()) }
	}
	return m
}

// startMeasuredKafka starts a cluster whose node 1 writes its beans into dir.
func startMeasuredKafka(t *testing.T, dir string, extra ...string) *measuredCluster {
	k := kafka(t)
	start := func(o reference.NodeOptions) *reference.Node {
		n, err := k.StartNode(t.Context(), o)
		kit.Must(t, err)
		t.Cleanup(n.Kill)
		return n
	}
	m := &measuredCluster{port: kit.FreePorts(t, 3), extra: extra}
	m.addr = start(reference.NodeOptions{
		Dir: dir, DataDir: t.TempDir(), Port: m.port, NodeID: 1, Extra: m.settings(),
		Main: "KafkaWithBeans", Classes: kit.MustGet(k.Compile(t.Context(), filepath.Join("java", "KafkaWithBeans.java"))),
	}).Addr
	broker := reference.NodeOptions{Dir: t.TempDir(), DataDir: t.TempDir(), Port: m.brokerPort(), NodeID: 2, Extra: m.brokerSettings()}
	m.launchBroker = func() func() { return start(broker).Stop }
	return m
}
