package operators

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"gregor/test/kit"
)

// whilePaused does something while the nodes neither call nor answer.
func whilePaused(nodes []*node, do func()) {
	for _, n := range nodes {
		kit.Must(n.t, n.process.Cmd.Process.Signal(syscall.SIGSTOP))
	}
	do()
	for _, n := range nodes {
		kit.Must(n.t, n.process.Cmd.Process.Signal(syscall.SIGCONT))
	}
}

// expectEndAndRefusal checks that a running node ends with a message, and that it refuses its next
// start with the same.
func (n *node) expectEndAndRefusal(pattern string) {
	n.t.Helper()
	if code := n.process.Wait(n.t); code != 1 {
		n.t.Fatalf("node %d ended with code %d, want 1", n.id, code)
	}
	expectOutput(n.t, n.process.Out.String(), pattern)
	n.expectRefusal([]string{n.dataDir()}, pattern)
}

// An only controller that has begun a cluster on an empty disk stops when a node of its old cluster
// calls too late.
func TestSecondClusterEndsWhenTheOldOneCalls(t *testing.T) {
	t.Parallel()
	withBroker := func(extra ...string) func(*testing.T) []*node {
		return func(t *testing.T) []*node {
			nodes := newNodes(t, 2)
			nodes[0].configure(combined, append(extra, voters(nodes[0]))...)
			nodes[1].configure(broker, voters(nodes[0]))
			up(nodes...)
			return nodes
		}
	}
	for name, start := range map[string]func(*testing.T) []*node{
		"broker":          withBroker(),
		"same cluster id": withBroker("cluster.id=" + ownID),
		"voters":          func(t *testing.T) []*node { return grownQuorum(t, combined) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := start(t)
			first := nodes[0]
			orders := createTopic(t, nodes[1], "orders", "1,2")
			crash(first)
			mount := unmount(t, first.dataDir())
			whilePaused(nodes[1:], func() { up(first) })
			first.expectEndAndRefusal(`has begun a new cluster, .*mount the disk`)
			mount()
			up(first)
			orders.expectWorking(first)
		})
	}
}

// Two recovered nodes that have missed each other at the start notice that later. One stops, and
// its advice loses no record.
func TestTwoRecoveredVotersMeetLate(t *testing.T) {
	t.Parallel()
	nodes := threeVoters(t)
	orders := createTopic(t, nodes[0], "orders", "1:2:3")
	stop(nodes...)
	recoverOn(nodes[1], nodes, nil)
	recoverOn(nodes[0], nodes, nil)
	up(nodes[0])
	var served *topic
	whilePaused(nodes[:1], func() {
		up(nodes[1])
		served = createTopic(t, nodes[1], "served", "2")
	})
	nodes[1].expectEndAndRefusal(`two leaders.* with --from for the other`)

	stop(nodes[0])
	recoverOn(nodes[0], nodes, fromDirs(nodes[1:]...))
	kit.Must(t, os.Rename(filepath.Join(nodes[1].dataDir(), "__cluster_metadata-0"), filepath.Join(t.TempDir(), "moved")))
	up(nodes...)
	orders.awaitInSync(nodes[1])
	orders.expectWorking(nodes[1])
	served.expectWorking(nodes[1])
}
