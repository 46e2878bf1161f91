package operators

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"gregor/test/kit"
)

// diskMistakes returns functions that each damage the disk of a stopped broker in one way. The
// broker must have a replica of orders-0. The older argument is the path of a backup that lacks the
// newest records.
func diskMistakes() map[string]func(n *node, older string) {
	return map[string]func(*node, string){
		"empty":    func(n *node, _ string) { kit.Must(n.t, os.RemoveAll(n.dataDir())) },
		"restored": func(n *node, older string) { putInPlace(n.t, n.dataDir(), older) },
		"partition removed": func(n *node, _ string) {
			kit.Must(n.t, os.RemoveAll(filepath.Join(n.dataDir(), "orders-0")))
		},
		"partition restored": func(n *node, older string) {
			putInPlace(n.t, filepath.Join(n.dataDir(), "orders-0"), filepath.Join(older, "orders-0"))
		},
	}
}

// fillAfterBackup creates the topic orders, copies the disk of the broker n, and writes more
// records to all replicas.
func fillAfterBackup(t *testing.T, n *node, assignment string, config ...string) (orders *topic, older string) {
	t.Helper()
	orders = createTopic(t, n, "orders", assignment, config...)
	stop(n)
	older = backUp(t, n.dataDir())
	up(n)
	orders.awaitInSync(n)
	orders.write(n)
	return orders, older
}

// The broker that stopped last is the only member of the ISR. If it has lost records when it
// restarts, a replica with more records must become the leader.
func TestLastStoppedBrokerComesBackWithLess(t *testing.T) {
	t.Parallel()
	for name, mistake := range diskMistakes() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, brokers := controllerAndBrokers(t, 3)
			last := brokers[2]
			orders, older := fillAfterBackup(t, last, "2:3:4")
			for _, n := range brokers {
				stop(n)
			}
			mistake(last, older)
			up(last)
			orders.awaitOffline(last)
			up(brokers[:2]...)
			orders.awaitInSync(last)
			orders.expectWorking(last)
		})
	}
}

// All three nodes are killed at once. The partition's leader restarts last, with an empty disk. It
// must copy the records from the others and rejoin the ISR.
func TestPowerFailsAndOneDiskIsLost(t *testing.T) {
	t.Parallel()
	nodes := threeVoters(t)
	orders := createTopic(t, nodes[0], "orders", "3:1:2", "min.insync.replicas=2")
	crash(nodes...)
	kit.Must(t, os.RemoveAll(nodes[2].dataDir()))
	// Listen on the third node's port, so that the controller does not notice that the node is
	// dead. That keeps the node in the ISR for as long as possible, although its disk is empty.
	port, err := net.Listen("tcp", nodes[2].addr)
	kit.Must(t, err)
	up(nodes[:2]...)
	kit.Must(t, port.Close())
	up(nodes[2])
	orders.awaitInSync(nodes[2])
	orders.expectWorking(nodes[2])
}

// ZooKeeper and all brokers are killed at once. The leader comes back first, with fewer records.
func TestOnZooKeeperLeaderComesBackWithLess(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"empty", "restored"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			zooKeeper, brokers := onZooKeeper(t, 3, "zookeeper.session.timeout.ms=4000")
			first := brokers[0]
			orders, older := fillAfterBackup(t, first, "1:2:3", "min.insync.replicas=2")
			kit.MustTool(t, "leader-election", "--bootstrap-server", first.addr, "--election-type", "preferred", "--all-topic-partitions")
			crash(append(brokers, zooKeeper)...)
			diskMistakes()[name](first, older)
			up(zooKeeper)
			up(first)
			up(brokers[1:]...)
			orders.awaitInSync(first)
			orders.expectWorking(first)
		})
	}
}

// A broker stops cleanly, and restarts without one of its disks. It must not be elected as an
// eligible leader replica for the partitions that were on that disk.
func TestEligibleLeaderStartsWithoutOneDisk(t *testing.T) {
	t.Parallel()
	c, brokers := controllerAndBrokers(t, 2)
	n := newNodes(t, 4)[3]
	n.configure(broker, voters(c), logDirs(n.path("a"), n.path("b")))
	up(n)
	orders := createTopic(t, n, "orders", "2:4:3,2:4:3", "min.insync.replicas=2")
	stop(brokers[0])
	stop(n)
	stop(brokers[1])
	missing := partitionsIn(t, n.path("b"), "orders")
	n.set(logDirs(n.path("a")))
	up(n)
	orders.awaitOffline(n, missing...)
	up(brokers...)
	orders.awaitInSync(n)
	orders.expectWorking(n)
}
