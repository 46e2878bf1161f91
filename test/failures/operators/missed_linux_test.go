package operators

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"gregor/test/kit"
)

// whilePaused runs a function while the nodes are suspended with SIGSTOP.
func whilePaused(nodes []*node, do func()) {
	for _, n := range nodes {
		kit.Must(n.t, n.process.Cmd.Process.Signal(syscall.SIGSTOP))
	}
	do()
	for _, n := range nodes {
		kit.Must(n.t, n.process.Cmd.Process.Signal(syscall.SIGCONT))
	}
}

// expectEndAndRefusal checks that a running node exits with a message that matches pattern. Its
// next start must fail with a matching message too.
func (n *node) expectEndAndRefusal(pattern string) {
	n.t.Helper()
	if code := n.process.Wait(n.t); code != 1 {
		n.t.Fatalf("node %d ended with code %d, want 1", n.id, code)
	}
	expectOutput(n.t, n.process.Out.String(), pattern)
	n.expectRefusal([]string{n.dataDir()}, pattern)
}

// A sole controller starts on an empty disk, and bootstraps a new cluster. When a node of its old
// cluster contacts it later, it must exit.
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

// The operator runs `gregor recover` on two voters. They cannot reach each other at startup, so
// each becomes the metadata leader. When they connect later, one must exit and print instructions.
// Following those instructions must lose no record.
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
