package operators

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
)

// appendTo adds lines to the properties file that the migration to KRaft has written for the node.
func appendTo(n *node, lines ...string) {
	n.t.Helper()
	text, err := os.ReadFile(n.path(movedFile))
	kit.Must(n.t, err)
	kit.Must(n.t, os.WriteFile(n.path(movedFile), append(text, strings.Join(lines, "\n")+"\n"...), 0o600))
}

// A migration to KRaft locks the brokers out of ZooKeeper. Before that, the dry run on the first
// node must report each problem that would block the migration later.
func TestMoveChecksBeforeItClosesZooKeeper(t *testing.T) {
	t.Parallel()
	zooKeeper, nodes := onZooKeeper(t, 2)
	first, quorum := nodes[:1], votersOption(nodes...)
	alterSecond := []string{"--bootstrap-server", nodes[1].addr, "--alter", "--broker", "2"}
	kit.MustTool(t, "configs", append(alterSecond, "--add-config", "listeners=PLAINTEXT://"+nodes[1].addr)...)
	migrate(first, quorum, 1, "has set listeners for broker 2")
	kit.MustTool(t, "configs", append(alterSecond, "--delete-config", "listeners")...)

	stop(nodes[1])
	migrate(first, quorum, 0, "needs most voters, and has no answer from broker 2")
	stop(nodes[0])
	migrate(first, "--voters=1@"+nodes[1].addr, 1, "is the address of a listener of broker 2")
	kit.MustTool(t, "zookeeper-shell", zooKeeper.addr, "create", "/kafka/admin/reassign_partitions", `{"version":1,"partitions":[]}`)
	migrate(first, quorum, 1, "reassign_partitions")
}

// Before a rollback from KRaft to ZooKeeper, the dry run must report each missing disk. It must
// also refuse a rollback that would drop a security setting.
func TestRollbackChecksFirst(t *testing.T) {
	t.Parallel()
	_, nodes := onZooKeeper(t, 1)
	n := nodes[0]
	stop(n)
	kit.Must(t, os.Mkdir(n.path("metadata"), 0o755))
	n.set("metadata.log.dir=" + n.path("metadata"))
	migrate(nodes, votersOption(n)+" --execute", 0)
	bothDisks := logDirs(n.dataDir(), n.path("second"))
	appendTo(n, bothDisks)
	upWith(movedFile, n)
	kit.MustTool(t, "configs", "--bootstrap-server", n.addr, "--alter", "--broker", "1", "--add-config",
		"listeners=[PLAINTEXT://"+n.addr+",CONTROLLER://"+n.controllerAddr+
			"],listener.security.protocol.map=[PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT]")
	stop(n)

	migrate(nodes, "--rollback --output-dir "+t.TempDir(), 1, "copy the file with which node 1 runs")
	appendTo(n, logDirs(n.dataDir()))
	migrate(nodes, "--rollback", 0, "second at its last start")
	mount := unmount(t, n.path("metadata"))
	migrate(nodes, "--rollback", 0, "has no metadata log", "not enough to open ZooKeeper")
	mount()

	const protection = "listener.name.controller.ssl.client.auth=required"
	appendTo(n, bothDisks, protection)
	n.set(bothDisks)
	migrate(nodes, "--rollback", 1, "would stay open.*listener.name.controller.ssl.client.auth")
	n.set(protection)
	migrate(nodes, "--rollback --execute", 0, "ZooKeeper is open")
}

// A migration to KRaft is rolled back. One voter was restored from an old backup, so ZooKeeper
// receives stale metadata. On the voter with the newest metadata, the rollback must refuse to run
// and explain how to recover the missing changes.
func TestRollbackWithRestoredVoter(t *testing.T) {
	t.Parallel()
	_, nodes := onZooKeeper(t, 3, fastElections)
	stop(nodes...)
	migrate(nodes, votersOption(nodes...)+" --execute", 0)
	older := backUp(t, nodes[1].dataDir())
	upWith(movedFile, nodes[1:]...)
	orders := createTopic(t, nodes[2], "orders", "3")
	stop(nodes[1:]...)
	putInPlace(t, nodes[1].dataDir(), older)

	migrate(nodes[:2], "--rollback --execute", 0, "ZooKeeper is open")
	newest := filepath.Join(nodes[2].dataDir(), "__cluster_metadata-0")
	expectNoMove(nodes[2:], "--rollback", "on a broker that has returned, with a copy of .*__cluster_metadata-0 as --from")
	recoverOn(nodes[0], nodes, []string{"--from", backUp(t, newest)})
	migrate(nodes[2:], "--rollback --execute", 0, "ZooKeeper is open")
	up(nodes...)
	orders.expectWorking(nodes[0])
}

// A broker is down while a migration to KRaft is rolled back and then repeated with different
// voters. Its properties file still lists the old voters, so the migration tool must explain how to
// join the new ones.
func TestBrokerMissesRollbackAndNextMove(t *testing.T) {
	t.Parallel()
	_, nodes := onZooKeeper(t, 2, fastElections)
	orders := createTopic(t, nodes[1], "orders", "2")
	stop(nodes...)
	migrate(nodes, "--execute --voters=1@"+freeAddr(t), 0)
	migrate(nodes[:1], "--rollback --execute", 0, "ZooKeeper is open")
	kit.Must(t, os.Remove(nodes[0].path(movedFile)))
	migrate(nodes[:1], votersOption(nodes[0])+" --execute", 0)

	migrate(nodes[1:], "--execute", 0, "names other voters")
	kit.Must(t, os.Remove(nodes[1].path(movedFile)))
	migrate(nodes[1:], "--execute", 0)
	upWith(movedFile, nodes...)
	orders.expectWorking(nodes[1])
}
