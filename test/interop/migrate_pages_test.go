package interop

import (
	"testing"

	"gregor/test/docs/page"
	"gregor/test/kit/reference"
)

const readFirstOrder = "kafka-console-consumer.sh --topic orders --partition 0 --offset 0 --max-messages 1 --bootstrap-server "

// The test runs the commands in docs/operate/migration.md. They migrate one node from Apache Kafka
// to gregor and back, and then move its partition to a new broker.
func TestMigrationPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/migration.md")
	startApache := func() *reference.Node {
		node, err := kafka(t).StartNode(t.Context(), reference.NodeOptions{
			Dir: p.Dir, DataDir: p.Path("node-1"), Port: p.Port(9092), NodeID: 1,
			Extra: []string{"broker.heartbeat.interval.ms=300"},
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(node.Kill)
		return node
	}
	apache := startApache()
	p.AwaitBrokers(9092)
	p.Topic("orders", 1, "first order")
	p.Await("check --bootstrap-server", "Apache Kafka", "No problem")

	forth := p.Start("migrate run").Prints("Step 1 of 1: Stop Apache Kafka on node 1")
	apache.Stop()
	gregor := p.Start("server-start").Serves()
	forth.Exits(0).Prints("Done")
	p.Sh(readFirstOrder+"localhost:9092", "first order")

	back := p.Start("--to apache").Prints("Step 1 of 1: Stop gregor on node 1")
	gregor.Interrupt()
	apache = startApache()
	back.Exits(0).Prints("Done")

	replace := p.Start("--replace").Prints("Step 1")
	p.Sh("cp server.properties new.properties")
	p.Node("new.properties", "node.id=11", "process.roles=broker", "listeners=PLAINTEXT://localhost:9095", "log.dirs=/tmp/node-11").Serves()
	replace.Prints("Step 3 of 4: Stop node 1")
	apache.Stop()
	p.Node("server.properties", "process.roles=controller", "listeners=CONTROLLER://localhost:9093").Serves()
	replace.Exits(0).Prints("Done")
	p.Sh("kafka-topics.sh --bootstrap-server localhost:9095 --describe --topic orders", "Replicas: 11")
	p.Sh(readFirstOrder+"localhost:9095", "first order")
}

// The test runs the commands in docs/operate/migration-zookeeper.md. They start to migrate one
// broker, roll back, and then complete the migration.
func TestMigrationFromZooKeeperPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/migration-zookeeper.md")
	k, err := reference.Fetch(t.Context(), reference.VersionZooKeeper)
	if err != nil {
		t.Fatal(err)
	}
	p.Append("config/zookeeper.properties", "clientPortAddress=localhost")
	p.Sh("zookeeper-server-start.sh -daemon config/zookeeper.properties")
	apache, err := k.StartBroker(t.Context(), reference.BrokerOptions{
		Dir: p.Dir, Port: p.Port(9092), ZooKeeper: p.Addr(2181), Extra: []string{"controlled.shutdown.retry.backoff.ms=100"},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(apache.Kill)
	p.AwaitBrokers(9092)
	p.Topic("orders", 1, "first order")
	p.Run("migrate zookeeper", "The cluster can be migrated")

	migration := p.Start("--execute").Prints("Step 2 of 5")
	gregor := p.Start("server-start").PrintsAsShown()
	migration.Prints("Step 3 of 5").Interrupt()
	p.Run("--rollback", "nothing of gregor is in ZooKeeper")
	gregor.Exits(1).Prints("rolled back")

	migration = migration.Again().Prints("Step 2 of 5")
	gregor.Again()
	migration.Prints("Step 3 of 5")
	apache.Stop()
	migration.Exits(0).Prints("Done.")
	p.Sh(readFirstOrder+"localhost:9092", "first order")
}
