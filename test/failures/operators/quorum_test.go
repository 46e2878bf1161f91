package operators

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gregor/test/kit"
)

// grownQuorum starts node 1 as the only voter of a dynamic quorum. It then adds two more voters
// with the given roles.
func grownQuorum(t *testing.T, roles string) []*node {
	t.Helper()
	nodes := newNodes(t, 3)
	nodes[0].configure(combined, bootstrapServers(nodes[0]))
	nodes[0].format(ownID, "--standalone")
	up(nodes[0])
	growQuorum(t, nodes, roles)
	return nodes
}

// growQuorum starts nodes[1:] and adds them as voters. nodes[0] must already be running.
func growQuorum(t *testing.T, nodes []*node, roles string) {
	t.Helper()
	for _, n := range nodes[1:] {
		n.configure(roles, bootstrapServers(nodes...))
		n.format(ownID, "--no-initial-controllers")
		up(n)
		addController(t, n, nodes[0])
	}
}

func freeAddr(t *testing.T) string { return fmt.Sprintf("127.0.0.1:%d", kit.FreePort(t)) }

// dumpMetadata returns the records of the node's metadata log and snapshots as text.
func (n *node) dumpMetadata() (text string) {
	n.t.Helper()
	for _, pattern := range []string{"*.checkpoint", "*.log"} {
		files, err := filepath.Glob(filepath.Join(n.dataDir(), "__cluster_metadata-0", pattern))
		kit.Must(n.t, err)
		for _, file := range files {
			text += kit.MustTool(n.t, "dump-log", "--cluster-metadata-decoder", "--files", file)
		}
	}
	return text
}

// A quorum grows from one voter to three. The first node then restarts, and its
// controller.quorum.voters still lists only itself. It must work normally.
func TestGrownQuorumWithOldProperties(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	first := nodes[0]
	first.configure(combined, voters(first))
	first.format(ownID)
	up(first)
	orders := createTopic(t, first, "orders", "1")
	kit.MustTool(t, "features", "--bootstrap-server", first.addr, "upgrade", "--feature", "kraft.version=1")
	growQuorum(t, nodes, controller)
	stop(first)
	up(first)
	orders.expectWorking(first)
}

// Two of three voters restart with empty disks. The third keeps its log, and suggests gregor
// recover. After that command, the cluster works again.
func TestTwoVotersComeBackEmpty(t *testing.T) {
	t.Parallel()
	nodes := threeVoters(t)
	survivor := nodes[0]
	orders := createTopic(t, survivor, "orders", "1:2:3")
	crash(nodes...)
	for _, n := range nodes[1:] {
		kit.Must(t, os.RemoveAll(n.dataDir()))
	}
	launch(nodes...)
	survivor.await(`WARN .*gregor recover --config`)
	stop(nodes...)
	kit.MustTool(t, "recover", "--config", survivor.file(), "--execute")
	up(nodes...)
	orders.awaitInSync(survivor)
	orders.expectWorking(nodes[1])
}

// Two of three voters are reformatted, and elect a leader between them. That leader must not
// overwrite the third voter's metadata log, even if its epoch is equal or higher.
func TestTwoVotersAreFormattedAgain(t *testing.T) {
	t.Parallel()
	for _, starts := range []int{1, 4} {
		t.Run(fmt.Sprint(starts, " starts"), func(t *testing.T) {
			t.Parallel()
			nodes := threeVoters(t, "cluster.id="+ownID)
			survivor, pair := nodes[0], nodes[1:]
			createTopic(t, survivor, "orders", "1:2:3")
			stop(survivor)
			crash(pair...)
			for _, n := range pair {
				kit.Must(t, os.RemoveAll(n.dataDir()))
				n.format(ownID)
			}
			for range starts {
				stop(pair...)
				up(pair...)
			}
			partition := filepath.Join(survivor.dataDir(), "orders-0")
			before := contentOf(t, partition)
			launch(survivor)
			survivor.await(`gregor recover`)
			stop(survivor)
			expectContent(t, before, partition)
			if !strings.Contains(survivor.dumpMetadata(), `"name":"orders"`) {
				t.Error("the survivor's metadata log has lost the topic")
			}
		})
	}
}

// A controller with two listeners is formatted with --standalone. Its CONTROLLER endpoint in the
// voter set must have that listener's port, even though the other listener is listed first.
func TestFirstVoterHasTwoListeners(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 2)
	c, b := nodes[0], nodes[1]
	c.configure(controller, bootstrapServers(c), "controller.listener.names=CONTROLLER,ADMIN",
		"listeners=ADMIN://"+freeAddr(t)+",CONTROLLER://"+c.controllerAddr,
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,ADMIN:SASL_PLAINTEXT",
		"listener.name.admin.sasl.enabled.mechanisms=PLAIN",
		`listener.name.admin.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="example";`)
	c.format(ownID, "--standalone")
	b.configure(broker, bootstrapServers(c))
	up(c, b)
	want := `"name":"CONTROLLER","host":"127.0.0.1","port":` + strings.TrimPrefix(c.controllerAddr, "127.0.0.1:")
	if stored := c.dumpMetadata(); !regexp.MustCompile(`KRaftVoters.*` + regexp.QuoteMeta(want)).MatchString(stored) {
		t.Errorf("the voters in the metadata log lack %s:\n%s", want, stored)
	}
}

// A voter advertises two endpoints. Another voter must connect to the endpoint that matches its own
// controller listener name, even if that is not the first one.
func TestVoterIsDialledByListenerName(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 2)
	first, second := nodes[0], nodes[1]
	protocols := "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,NEW:PLAINTEXT"
	firstNew, secondNew, nobody := freeAddr(t), freeAddr(t), freeAddr(t)
	first.configure(combined, bootstrapServers(first), protocols, "controller.listener.names=CONTROLLER,NEW",
		"listeners=PLAINTEXT://"+first.addr+",CONTROLLER://"+first.controllerAddr+",NEW://"+firstNew)
	first.format(ownID, "--standalone")
	second.configure(controller, "controller.quorum.bootstrap.servers="+firstNew, protocols, "controller.listener.names=NEW,CONTROLLER",
		"listeners=NEW://"+secondNew+",CONTROLLER://"+second.controllerAddr,
		"advertised.listeners=NEW://"+nobody+",CONTROLLER://"+second.controllerAddr)
	second.format(ownID, "--no-initial-controllers")
	up(nodes...)
	addController(t, second, first)
	createTopic(t, first, "orders", "1")
}

// A voter that comes back on a new address tells the leader, and is part of the majority again.
func TestControllerComesBackOnNewAddress(t *testing.T) {
	t.Parallel()
	nodes := grownQuorum(t, controller)
	moved := nodes[2]
	stop(moved)
	moved.controllerAddr = freeAddr(t)
	moved.set("listeners=CONTROLLER://" + moved.controllerAddr)
	up(moved)
	kit.Until(t, "the voters have the new address", func() bool {
		return strings.Contains(quorumStatus(t, nodes[0]), moved.controllerAddr)
	})
	stop(nodes[1])
	createTopic(t, nodes[0], "orders", "1")
}

// A broker learns from the metadata log that the quorum is dynamic, and reports kraft.version 1.
func TestBrokerKnowsKRaftVersion(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 2)
	c, b := nodes[0], nodes[1]
	c.configure(controller, bootstrapServers(c))
	c.format(ownID, "--standalone")
	b.configure(broker, bootstrapServers(c))
	up(c, b)
	features := kit.MustTool(t, "features", "--bootstrap-server", b.addr, "describe")
	if !regexp.MustCompile(`kraft.version.*FinalizedVersionLevel: *1`).MatchString(features) {
		t.Errorf("the broker does not report kraft.version 1:\n%s", features)
	}
	if stored := b.dumpMetadata(); !strings.Contains(stored, "KRaftVersion") {
		t.Errorf("the broker's metadata log has no KRaftVersion record:\n%s", stored)
	}
}
