package operators

import (
	"fmt"
	"strings"
	"testing"

	"gregor/test/kit"
)

// threeVoters starts three nodes that are each broker and controller.
func threeVoters(t *testing.T, extra ...string) []*node {
	t.Helper()
	nodes := newNodes(t, 3)
	for _, n := range nodes {
		n.configure(combined, append([]string{voters(nodes...)}, extra...)...)
	}
	up(nodes...)
	return nodes
}

// controllerAndBrokers starts node 1 as the only controller, and brokers with the ids from 2 on.
func controllerAndBrokers(t *testing.T, brokers int) (*node, []*node) {
	t.Helper()
	nodes := newNodes(t, 1+brokers)
	nodes[0].configure(controller, voters(nodes[0]))
	for _, n := range nodes[1:] {
		n.configure(broker, voters(nodes[0]))
	}
	up(nodes...)
	return nodes[0], nodes[1:]
}

// singleWithTwoDisks starts a node that is the whole cluster. The first of its two log directories
// has the metadata log.
func singleWithTwoDisks(t *testing.T) (n *node, first, second string) {
	t.Helper()
	n = newNodes(t, 1)[0]
	first, second = n.path("a"), n.path("b")
	n.configure(combined, voters(n), logDirs(first, second))
	up(n)
	return n, first, second
}

// onZooKeeper starts a ZooKeeper server, and brokers that use it with the chroot /kafka. The broker
// ids start at 1.
func onZooKeeper(t *testing.T, brokers int, extra ...string) (zooKeeper *node, nodes []*node) {
	t.Helper()
	nodes = newNodes(t, brokers+1)
	zooKeeper, nodes = nodes[brokers], nodes[:brokers]
	zooKeeper.command = "zookeeper-server-start"
	host, port, _ := strings.Cut(zooKeeper.addr, ":")
	zooKeeper.set("dataDir="+zooKeeper.dataDir(), "clientPortAddress="+host, "clientPort="+port, "admin.enableServer=false")
	up(zooKeeper)
	for _, n := range nodes {
		n.set(fmt.Sprint("broker.id=", n.id), "listeners=PLAINTEXT://"+n.addr,
			logDirs(n.dataDir()), "zookeeper.connect="+zooKeeper.addr+"/kafka", kit.WaitForZooKeeper)
		n.set(extra...)
	}
	up(nodes...)
	return zooKeeper, nodes
}

func logDirs(dirs ...string) string { return "log.dirs=" + strings.Join(dirs, ",") }

func bootstrapServers(nodes ...*node) string {
	var list []string
	for _, n := range nodes {
		list = append(list, n.controllerAddr)
	}
	return "controller.quorum.bootstrap.servers=" + strings.Join(list, ",")
}

// quorumStatus runs `kafka-metadata-quorum describe --status` against the given controller and
// returns the output.
func quorumStatus(t *testing.T, via *node) string {
	t.Helper()
	return kit.Tool(kit.Context(t), t, "", "metadata-quorum", "--bootstrap-controller", via.controllerAddr, "describe", "--status").Stdout
}

// addController makes a running controller a voter, as soon as it has caught up.
func addController(t *testing.T, n, via *node) {
	t.Helper()
	kit.Eventually(t, func() error {
		added := kit.Tool(kit.Context(t), t, "", "metadata-quorum",
			"--bootstrap-controller", via.controllerAddr, "--command-config", n.file(), "add-controller")
		_, current, _ := strings.Cut(quorumStatus(t, via), "CurrentVoters:")
		current, _, _ = strings.Cut(current, "\n")
		if !strings.Contains(current, fmt.Sprintf(`"id": %d,`, n.id)) {
			return fmt.Errorf("node %d is not among the voters %s: %s", n.id, current, added.Stderr)
		}
		return nil
	})
}
