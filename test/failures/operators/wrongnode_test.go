package operators

import (
	"os"
	"testing"

	"gregor/test/kit"
)

// A second broker is started on a copy of a running broker's disk. It must refuse to start, and the
// original must keep working.
func TestCloneOfRunningBroker(t *testing.T) {
	t.Parallel()
	c, brokers := controllerAndBrokers(t, 1)
	live := brokers[0]
	orders := createTopic(t, live, "orders", "2")
	stop(live)
	disk := backUp(t, live.dataDir())
	up(live)
	orders.write(live)

	clone := newNodes(t, 2)[1]
	clone.configure(broker, voters(c), logDirs(disk))
	clone.expectRefusal([]string{disk + "/orders-0"}, `node.id=2`)
	live.expectRunning()
	orders.expectWorking(live)
}

// One of three voters is replaced by a node of another cluster at the same address. The other two
// voters must keep working, even after they restart.
func TestOneVoterBelongsToAnotherCluster(t *testing.T) {
	t.Parallel()
	nodes := threeVoters(t)
	orders := createTopic(t, nodes[0], "orders", "1:2:3")
	foreign := nodes[2]
	stop(foreign)
	kit.Must(t, os.RemoveAll(foreign.dataDir()))
	foreign.set(voters(foreign))
	foreign.format(otherID)
	up(foreign)
	for _, n := range nodes[:2] {
		stop(n)
		up(n)
		n.await(otherID)
	}
	orders.expectWorking(nodes[0])
	for _, n := range nodes {
		n.expectRunning()
	}
}

// One of three voters restarts with only itself in controller.quorum.voters. It must refuse to
// start, because it would become a second leader.
func TestOneVoterNamesOnlyItself(t *testing.T) {
	t.Parallel()
	nodes := threeVoters(t)
	orders := createTopic(t, nodes[0], "orders", "1:2:3")
	wrong := nodes[2]
	stop(wrong)
	wrong.set(voters(wrong))
	wrong.expectRefusal([]string{wrong.dataDir()}, `controller.quorum.voters`)
	orders.write(nodes[0])
	wrong.set(voters(nodes...))
	up(wrong)
	orders.awaitInSync(wrong)
	orders.expect(wrong)
}

// A quorum has grown from one controller, which still lists only itself in
// controller.quorum.bootstrap.servers. When that controller loses its disk, it must not create a
// second cluster.
func TestFirstControllerLosesItsDisk(t *testing.T) {
	t.Parallel()
	nodes := grownQuorum(t, combined)
	first := nodes[0]
	orders := createTopic(t, first, "orders", "1:2:3")
	crash(first)
	first.expectRefusalOnEmptyDisk(func() {})
	orders.expectWorking(nodes[1])
}

// A broker with the wrong chroot in zookeeper.connect must refuse to start, even if cluster.id is
// set.
func TestWrongPathInZooKeeper(t *testing.T) {
	t.Parallel()
	zooKeeper, brokers := onZooKeeper(t, 1, "cluster.id="+ownID)
	n := brokers[0]
	orders := createTopic(t, n, "orders", "1")
	stop(n)
	n.set("zookeeper.connect=" + zooKeeper.addr)
	n.expectRefusal([]string{n.dataDir()}, `zookeeper.connect`)
	n.set("zookeeper.connect=" + zooKeeper.addr + "/kafka")
	up(n)
	orders.expectWorking(n)
}
