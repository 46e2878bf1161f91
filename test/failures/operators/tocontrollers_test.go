package operators

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

const fastElections = "controller.quorum.election.timeout.ms=300"

// The brokers are migrated from ZooKeeper to KRaft separately, one of them late. At each stage, a
// broker must refuse to start in the wrong one of the two modes.
func TestMoveMachineByMachine(t *testing.T) {
	t.Parallel()
	zooKeeper, nodes := onZooKeeper(t, 4, fastElections)
	stop(nodes[0])
	nodes[0].set(logDirs(nodes[0].dataDir(), nodes[0].path("second")))
	nodes[1].set("metadata.log.dir=" + t.TempDir())
	up(nodes[0])
	orders := createTopic(t, nodes[0], "orders", "1:2:3,2:4:1,4:1:3")
	quorum := votersOption(nodes[:3]...)

	migrate(nodes, quorum, 0, "All checks have passed", "stop brokers 1, 2, 3")
	stop(nodes[2])
	expectNoMove(nodes[2:3], quorum, "stop brokers 1, 2")
	orders.write(nodes[0])
	stop(nodes...)

	migrate(nodes[:1], quorum+" --execute", 0, "Run this command for brokers 2, 3")
	nodes[0].expectRefusal(dirsOf(nodes), "the file that this command has written")
	nodes[1].expectRefusal(dirsOf(nodes), "has moved from ZooKeeper to the controllers")
	expectNoMove(nodes[1:2], votersOption(nodes[1]), "the move has begun with the voters")
	expectNoRecovery(nodes[1], "has moved from ZooKeeper")
	refused := kit.Tool(kit.Context(t), t, "", "configs", addUser(zooKeeper, "late")...)
	expectOutput(t, refused.Stdout+refused.Stderr, "tools need --bootstrap-server")

	migrate(nodes[1:2], "--execute", 0)
	migrate(nodes[3:], "--execute", 0, "node 4 is a broker[.]")
	upWith(movedFile, nodes[0], nodes[1], nodes[3])
	orders.expectWorking(nodes[3])

	migrate(nodes, "--execute", 0, "Broker 1 has moved already", "directories of broker 3")
	stop(zooKeeper)
	upWith(movedFile, nodes[2])
	orders.awaitInSync(nodes[2])
	stop(nodes[0])
	orders.expectWorking(nodes[2])

	stop(nodes...)
	up(zooKeeper)
	atOnce(nodes, "--rollback --execute")
	up(nodes...)
	orders.expectWorking(nodes[0])
	stop(nodes...)
	atOnce(nodes, quorum+" --execute")
	upWith(movedFile, nodes...)
	orders.expectWorking(nodes[3])
}

// atOnce runs gregor migrate for all nodes concurrently, with one process per node, as a deployment
// tool would.
func atOnce(nodes []*node, options string) {
	t := nodes[0].t
	t.Helper()
	var runs []*kit.Process
	for i := range nodes {
		args := append([]string{"migrate"}, migrateArgs(nodes[i:i+1], options)...)
		runs = append(runs, kit.StartProcess(t, exec.Command(kit.Binary(t), args...)))
	}
	for _, p := range runs {
		if code := p.Wait(t); code != 0 {
			t.Fatalf("the command ended with code %d:\n%s", code, p.Out.String())
		}
	}
}

func addUser(zooKeeper *node, name string) []string {
	return []string{"--zookeeper", zooKeeper.addr + "/kafka", "--alter", "--user", name, "--add-config", "SCRAM-SHA-256=[password=secret]"}
}

// movedWithStaleVoter returns a stopped cluster that was migrated from ZooKeeper to KRaft, and a
// topic. The first voter was down when the topic was created, so its metadata log lacks the topic.
func movedWithStaleVoter(t *testing.T) ([]*node, *topic) {
	_, nodes := onZooKeeper(t, 3, fastElections)
	stop(nodes...)
	migrate(nodes, votersOption(nodes...)+" --execute", 0)
	upWith(movedFile, nodes...)
	stop(nodes[0])
	orders := createTopic(t, nodes[1], "orders", "2:3,3:2")
	expectNoMove(nodes[:1], "--rollback", "stop brokers 2")
	crash(nodes...)
	return nodes, orders
}

// A rollback from KRaft to ZooKeeper needs the metadata logs of a majority of the voters. A stale
// voter plus a voter that has lost its log are not enough to complete it.
func TestRollbackWaitsForMostVoters(t *testing.T) {
	t.Parallel()
	nodes, orders := movedWithStaleVoter(t)
	kit.Must(t, os.RemoveAll(filepath.Join(nodes[1].dataDir(), "__cluster_metadata-0")))
	for range 2 {
		migrate(nodes[:2], "--rollback --execute", 0, "ZooKeeper stays closed")
	}
	nodes[0].expectRefusal(dirsOf(nodes), "on its way back")
	expectNoMove(nodes[:1], "", "on its way back")
	migrate(nodes[2:], "--rollback --execute", 0, "ZooKeeper is open")
	up(nodes...)
	orders.expectWorking(nodes[0])
}

// A rollback from KRaft to ZooKeeper cannot finish, because most voters have lost their metadata
// logs. gregor recover must bring the cluster back.
func TestRollbackWithoutMostVoters(t *testing.T) {
	t.Parallel()
	nodes, orders := movedWithStaleVoter(t)
	for _, n := range nodes[:2] {
		kit.Must(t, os.RemoveAll(filepath.Join(n.dataDir(), "__cluster_metadata-0")))
	}
	migrate(nodes, "--rollback --execute", 0, "ZooKeeper stays closed", "gregor recover --config")
	recoverOn(nodes[0], nodes, fromDirs(nodes[1:]...))
	up(nodes...)
	orders.expectWorking(nodes[0])
}

// gregor migrate detects various operator mistakes, and refuses to run before it changes anything.
// Once the mistakes are fixed, migrating the single broker succeeds.
func TestMoveChecksFirst(t *testing.T) {
	t.Parallel()
	zooKeeper, nodes := onZooKeeper(t, 1)
	n, quorum := nodes[0], votersOption(nodes...)
	stop(n)
	stop(zooKeeper)
	olderZooKeeper, kafkaBroker := backUp(t, zooKeeper.dataDir()), backUp(t, n.dataDir())
	useZooKeeper := func(data string) (old string) {
		stop(zooKeeper)
		old = putInPlace(t, zooKeeper.dataDir(), data)
		up(zooKeeper)
		return old
	}
	bothDisks := logDirs(n.dataDir(), n.path("second"))
	n.set(bothDisks)
	up(zooKeeper, n)
	orders := createTopic(t, n, "orders", "1,1")
	stop(n)

	mount := unmount(t, n.path("second"))
	expectNoMove(nodes, quorum, "no broker has used .*second")
	mount()
	n.set(logDirs(n.dataDir()))
	expectNoMove(nodes, quorum, "second at its last start")
	n.set(bothDisks)
	newest := putInPlace(t, n.dataDir(), kafkaBroker)
	expectNoMove(nodes, quorum, "is an older copy")
	putInPlace(t, n.dataDir(), newest)
	newest = useZooKeeper(olderZooKeeper)
	expectNoMove(nodes, quorum, "has seen later metadata")
	olderZooKeeper = useZooKeeper(newest)

	expectNoMove(nodes, quorum+" --override zookeeper.connect="+zooKeeper.addr, "has no cluster")
	expectNoMove(nodes, quorum+" --override broker.id=2", "belongs to broker 1")
	expectNoMove(nodes, quorum+" --output-dir "+n.path("missing"), "cannot create")
	expectNoMove(nodes, quorum+" --override metadata.log.dir="+n.path("missing"), "the metadata log cannot be written")
	expectNoMove(nodes, "--voters 7", "not the id of a broker")
	expectNoMove([]*node{n, n}, quorum, "both broker 1")
	taken, err := net.Listen("tcp", n.controllerAddr)
	kit.Must(t, err)
	expectNoMove(nodes, quorum, "its controller cannot listen")
	kit.Must(t, taken.Close())
	kit.Must(t, os.WriteFile(n.path(movedFile), []byte("my=own\n"), 0o600))
	expectNoMove(nodes, quorum, "delete or rename it")
	kit.Must(t, os.Remove(n.path(movedFile)))
	kit.MustTool(t, "configs", addUser(zooKeeper, "ann")...)
	expectNoMove(nodes, quorum, "changes that no controller has applied")
	up(n)
	// The tool waits until the controller has applied this user, and so also the earlier user ann.
	kit.MustTool(t, "configs", addUser(zooKeeper, "bob")...)
	stop(n)

	migrate(nodes, quorum+" --execute", 0, "2 SCRAM credentials")
	upWith(movedFile, n)
	orders.expectWorking(n)
	stop(n)

	newest = useZooKeeper(olderZooKeeper)
	expectNoMove(nodes, "--rollback", "has seen later metadata")
	expectNoMove(nodes, quorum, "already uses controllers")
	useZooKeeper(newest)
	appendTo(n, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	expectNoMove(nodes, "--rollback", "differ in authorizer.class.name;")
}

// A secured cluster is migrated from ZooKeeper to KRaft. The new controllers must require the same
// client certificates, SASL logins and ACLs as the brokers.
func TestMoveOfSecuredCluster(t *testing.T) {
	t.Parallel()
	const login = `org.apache.kafka.common.security.scram.ScramLoginModule required username="%s" password="secret";`
	zooKeeper, _ := onZooKeeper(t, 0)
	kit.MustTool(t, "configs", addUser(zooKeeper, "node")...)
	kit.MustTool(t, "configs", addUser(zooKeeper, "ann")...)
	authority := kit.NewAuthority(t)
	trust := []string{"ssl.truststore.type=PEM", "ssl.truststore.location=" + authority.File}
	key := []string{"ssl.keystore.type=PEM", "ssl.keystore.location=" + authority.IssueFor("node", time.Now().Add(time.Hour), "127.0.0.1")}
	nodes := newNodes(t, 4)
	for _, n := range nodes {
		n.set(fmt.Sprint("broker.id=", n.id), logDirs(n.dataDir()), "zookeeper.connect="+zooKeeper.addr+"/kafka", fastElections,
			"listeners=NODES://"+n.addr, "listener.security.protocol.map=NODES:SASL_SSL", "inter.broker.listener.name=NODES",
			"sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256",
			"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "super.users=User:node")
		own := []string{
			"ssl.client.auth=required", "sasl.enabled.mechanisms=SCRAM-SHA-256",
			"scram-sha-256.sasl.jaas.config=" + fmt.Sprintf(login, "node"),
		}
		for _, line := range slices.Concat(trust, key, own) {
			n.set("listener.name.nodes." + line)
		}
	}
	up(nodes...)
	stop(nodes...)
	migrate(nodes, votersOption(nodes[:3]...)+" --execute", 0, `listener NODES \(SASL_SSL\)`)
	upWith(movedFile, nodes...)

	askController := func(user string, more []string) string {
		file := filepath.Join(t.TempDir(), "client.properties")
		lines := slices.Concat(trust, more, []string{
			"security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-256", "sasl.jaas.config=" + fmt.Sprintf(login, user),
		})
		kit.Must(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
		result := kit.Tool(kit.Context(t), t, "", "metadata-quorum", "--command-config", file,
			"--bootstrap-controller", nodes[0].controllerAddr, "describe", "--status")
		return result.Stdout + result.Stderr
	}
	expectOutput(t, askController("node", key), "LeaderId")
	expectOutput(t, askController("node", nil), "certificate")
	expectOutput(t, askController("stranger", key), "(?i)authentication")
	expectOutput(t, askController("ann", key), "(?i)authoriz")
}
