package operators

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/node/membership"
	"gregor/test/kit"
)

// A static quorum grows from one voter to three when the operator lists all three in each node's
// properties file. The original voter may start long before the new ones.
func TestStaticQuorumGrowsByEditingAllFiles(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	first := nodes[0]
	first.configure(combined, voters(first))
	up(first)
	orders := createTopic(t, first, "orders", "1")
	stop(first)
	for _, n := range nodes {
		n.configure(combined, voters(nodes...))
	}
	launch(first)
	first.await("waiting for the current metadata")
	crash(first)
	up(nodes...)
	orders.expectWorking(nodes[1])
	stop(first)
	createTopic(t, nodes[1], "later", "2:3")
	stop(nodes[1:]...)
	first.set(voters(first))
	first.expectRefusal([]string{first.dataDir()}, `the voters were \[1 2 3\]`)
}

// The operator adds voters to a static quorum, but never starts them. The enlarged quorum has never
// elected a leader, so the operator can go back to the old voter list.
func TestVotersThatNeverStartedAreTakenBack(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	n := nodes[0]
	n.configure(combined, voters(n))
	up(n)
	orders := createTopic(t, n, "orders", "1")
	stop(n)
	n.start(combined, voters(nodes...))
	n.await("waiting for the current metadata")
	stop(n)
	n.set(voters(n))
	up(n)
	orders.expectWorking(n)
}

// The only voter restarts with an empty disk while a broker of its old cluster is still running.
// The voter must refuse to start a new cluster, even if the disk has been formatted.
func TestOnlyVoterWithAnEmptyDiskHearsItsBroker(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 2)
	voter, b := nodes[0], nodes[1]
	voter.configure(combined, voters(voter), "cluster.id="+ownID)
	b.configure(broker, voters(voter))
	up(nodes...)
	orders := createTopic(t, b, "orders", "2")
	crash(voter)
	mount := unmount(t, voter.dataDir())
	voter.expectRefusalOnEmptyDisk(func() { voter.format(ownID) })
	mount()
	up(voter)
	orders.expectWorking(b)
}

// A log directory that holds a partition's only replica is restored from an old backup. The broker
// refuses to start, on every attempt, until the operator explicitly accepts the older data.
func TestOlderCopyOfTheOnlyReplica(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(...*node){"copied after a stop": stop, "copied after a kill": crash} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, brokers := controllerAndBrokers(t, 1)
			b := brokers[0]
			orders := createTopic(t, b, "orders", "2")
			end(b)
			backup := backUp(t, b.dataDir())
			up(b)
			stop(b)
			putInPlace(t, b.dataDir(), backup)
			for range 2 {
				b.expectRefusal([]string{filepath.Join(b.dataDir(), "orders-0")}, "is an older copy.*only replica of orders-0")
			}
			kit.Must(t, membership.AcceptOlderCopy(vfs.OS{}, []string{b.dataDir()}))
			up(b)
			orders.expectWorking(b)
		})
	}
}

// A broker with an outdated or damaged gregor-node.json must start, and must not conclude that its
// directory was restored from an old backup. The file can be outdated because Apache Kafka and
// older gregor versions do not update it.
func TestStaleOrDamagedMemoryStarts(t *testing.T) {
	t.Parallel()
	_, brokers := controllerAndBrokers(t, 1)
	b := brokers[0]
	orders := createTopic(t, b, "orders", "2")
	stop(b)
	file := filepath.Join(b.dataDir(), membership.NodeStateFile)
	stale, err := os.ReadFile(file)
	kit.Must(t, err)
	up(b)
	for _, run := range []struct {
		end    func(...*node)
		memory []byte
	}{{stop, stale}, {crash, stale}, {stop, stale[:20]}} {
		run.end(b)
		kit.Must(t, os.WriteFile(file, run.memory, 0o644))
		up(b)
		orders.expectWorking(b)
		if strings.Contains(b.process.Out.String(), "older copy") {
			t.Fatal("the broker takes its directory for an older copy")
		}
	}
}

// A node whose meta.properties were deleted writes them again with the same ids.
func TestDeletedMetaPropertiesKeepTheirIDs(t *testing.T) {
	t.Parallel()
	n, first, second := singleWithTwoDisks(t)
	orders := createTopic(t, n, "orders", "1,1")
	stop(n)
	ids := func() (all string) {
		for _, dir := range []string{first, second} {
			text, err := os.ReadFile(filepath.Join(dir, "meta.properties"))
			kit.Must(t, err)
			_, lines, _ := strings.Cut(string(text), "cluster.id")
			all += lines
		}
		return all
	}
	want := ids()
	kit.Must(t, os.Remove(filepath.Join(first, "meta.properties")))
	kit.Must(t, os.Remove(filepath.Join(second, "meta.properties")))
	up(n)
	orders.expectWorking(n)
	if got := ids(); got != want {
		t.Errorf("got the ids %q, want %q", got, want)
	}
}

// In ZooKeeper mode, a second broker starts from a copy of the controller's data directory. It must
// be refused before it can take the controller role from the original.
func TestCloneOnZooKeeperLeavesTheControllerAlone(t *testing.T) {
	t.Parallel()
	_, brokers := onZooKeeper(t, 1)
	original := brokers[0]
	orders := createTopic(t, original, "orders", "1")
	stop(original)
	dir := backUp(t, original.dataDir())
	up(original)
	clone := newNodes(t, 1)[0]
	clone.set(original.properties...)
	clone.set("listeners=PLAINTEXT://"+clone.addr, logDirs(dir))
	clone.expectRefusal([]string{dir}, "node id in use: node.id=1 belongs to another process")
	orders.expectWorking(original)
	if strings.Contains(original.process.Out.String(), "no longer the leader") {
		t.Error("the clone has deposed the original")
	}
}

// A broker must refuse to start, without changing its data directory, in two situations:
//   - zookeeper.connect has the wrong chroot path. The broker must not create that path.
//   - ZooKeeper was restored from a backup that lacks one of the broker's topics.
func TestZooKeeperThatLacksATopicIsRefused(t *testing.T) {
	t.Parallel()
	zooKeeper, brokers := onZooKeeper(t, 1)
	b := brokers[0]
	stop(b)
	b.set("zookeeper.connect=" + zooKeeper.addr + "/typo")
	b.expectRefusal([]string{b.dataDir()}, "has no cluster")
	if root := kit.MustTool(t, "zookeeper-shell", zooKeeper.addr, "ls", "/"); strings.Contains(root, "typo") ||
		!strings.Contains(root, "kafka") {
		t.Errorf("ZooKeeper has %s, want only the right path", root)
	}
	b.set("zookeeper.connect=" + zooKeeper.addr + "/kafka")
	stop(zooKeeper)
	backup := backUp(t, zooKeeper.dataDir())
	up(zooKeeper, b)
	newer := createTopic(t, b, "newer", "1", "retention.ms=-1")
	stop(b)
	stop(zooKeeper)
	current := putInPlace(t, zooKeeper.dataDir(), backup)
	up(zooKeeper)
	b.expectRefusal([]string{b.dataDir()}, "topic newer is missing", `the configuration of \w+ "newer"`, "gregor recover --config FILE")
	stop(zooKeeper)
	putInPlace(t, zooKeeper.dataDir(), current)
	up(zooKeeper, b)
	newer.expectWorking(b)
}
