package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestReplicationPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/reference/replication.md")
	p.Cluster("default.replication.factor=1", "min.insync.replicas=1")
	p.Run("--create", "Created topic orders")
	p.Sh("kafka-topics.sh --bootstrap-server localhost:9092 --describe --topic orders", "ReplicationFactor: 3", "min.insync.replicas=2")
}

func TestBalancingPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/balancing.md")
	p.Append("config/kraft/server2.properties", "log.dirs=/tmp/disk1,/tmp/disk2")
	p.Cluster("default.replication.factor=2")
	p.Topic("orders", 4, "first order")
	p.Sh("cp config/kraft/server1.properties server4.properties")
	fourth := p.Node("server4.properties", "node.id=4", "process.roles=broker", "log.dirs=/tmp/node-4",
		"listeners=PLAINTEXT://localhost:9095", "advertised.listeners=PLAINTEXT://localhost:9095").Serves()
	p.AwaitBrokers(9092, 9093, 9094, 9095)

	const describe = "kafka-topics.sh --bootstrap-server localhost:9092 --describe --topic orders"
	p.Run("gregor balance").Find(`\n4 +(0 -> 2) `)
	p.Run("--execute")
	p.Background(describe).Until("Leader: 4")
	p.Run("--replication-factor")
	p.Background(describe).Until("ReplicationFactor: 3")

	decommission := p.Run("--id 4", "may be stopped")
	fourth.Interrupt()
	decommission.Again().Exits(0).Prints("Node 4 has been removed")
	p.Run("--log-dir", "log.dirs")
	p.Sh("! ls -d /tmp/disk2/orders-?")
	p.Run("balance.auto.enable", "Completed updating default config")
}
