package operators

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"gregor/test/kit"
)

// awaitAdviceToBeginAnew waits until the node logs advice on how to start over. The advice must
// match pattern and name the node's data directory.
func (n *node) awaitAdviceToBeginAnew(pattern string) {
	n.t.Helper()
	n.await(`to begin anew .*` + pattern + `.*\(this node has ` + regexp.QuoteMeta(n.dataDir()) + `\)`)
}

// ZooKeeper's data directory is deleted. A broker must explain how to start over in three
// situations: while it is still running, when it restarts, and when another broker has already
// formed a new cluster.
func TestBeginAnewWithoutZooKeepersDirectory(t *testing.T) {
	t.Parallel()
	zooKeeper, brokers := onZooKeeper(t, 2)
	createTopic(t, brokers[0], "orders", "1:2")
	stop(brokers[1])
	stop(zooKeeper)
	loseDisks(zooKeeper)
	up(zooKeeper)
	brokers[0].awaitAdviceToBeginAnew("stop all brokers")
	crash(brokers[0])
	for i, advice := range []string{"stop all brokers, delete", "in the other cluster"} {
		b := brokers[i]
		b.expectRefusal([]string{b.dataDir()})
		b.awaitAdviceToBeginAnew(advice)
		loseDisks(b)
		up(b)
	}
	createTopic(t, brokers[0], "orders", "1:2").expect(brokers[1])
}

// So much metadata is deleted that the cluster cannot start. The nodes must explain how to start
// over, and following that advice must work.
func TestBeginAnewWithControllers(t *testing.T) {
	t.Parallel()
	single := func(quorum func(...*node) string) func(*testing.T) []*node {
		return func(t *testing.T) []*node {
			nodes := newNodes(t, 1)
			nodes[0].configure(combined, quorum(nodes...))
			up(nodes...)
			return nodes
		}
	}
	static := func(t *testing.T) []*node { return threeVoters(t) }
	const metadataLog = "__cluster_metadata-0"
	for name, c := range map[string]struct {
		start func(*testing.T) []*node
		nodes int // the number of nodes that lose data, starting with the first node
		// deleted is the path to delete within each node's data directory. If it is empty, the
		// whole directory is deleted.
		deleted string
		formats bool
	}{
		"the log of a static single node":  {single(voters), 1, metadataLog, false},
		"the log of a dynamic single node": {single(bootstrapServers), 1, metadataLog, false},
		"the logs of two static voters":    {static, 2, metadataLog, false},
		"the logs of all static voters":    {static, 3, metadataLog, false},
		"two static voters":                {static, 2, "", false},
		"the logs of all dynamic voters":   {dynamicVoters, 3, metadataLog, true},
		"two dynamic voters":               {dynamicVoters, 2, "", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := c.start(t)
			createTopic(t, nodes[0], "orders", "1")
			stop(nodes...)
			for _, n := range nodes[:c.nodes] {
				kit.Must(t, os.RemoveAll(filepath.Join(n.dataDir(), c.deleted)))
			}
			launch(nodes...)
			last := nodes[len(nodes)-1]
			last.awaitAdviceToBeginAnew("stop all nodes, delete")
			crash(nodes...)
			loseDisks(nodes...)
			if c.formats {
				last.await(`to begin anew .*run kafka-storage format`)
				nodes[0].format(otherID, "--standalone")
			}
			up(nodes...)
			createTopic(t, last, "orders", "1").expect(last)
		})
	}
}

// The only controller loses its data directory, starts before the broker, and creates a new
// cluster. It must keep running when the old broker contacts it. That broker must refuse to start,
// and explain how to join the new cluster.
func TestBeginAnewWithoutTheControllersDirectory(t *testing.T) {
	t.Parallel()
	c, brokers := controllerAndBrokers(t, 1)
	b := brokers[0]
	createTopic(t, b, "orders", "2")
	stop(b)
	stop(c)
	loseDisks(c)
	up(c)
	b.expectRefusal([]string{filepath.Join(b.dataDir(), "orders-0")})
	b.awaitAdviceToBeginAnew("in the other cluster")
	c.await(`WARN .*node 2 knows it as a controller of an older one`)
	loseDisks(b)
	up(b)
	createTopic(t, b, "orders", "2").expect(b)
}
