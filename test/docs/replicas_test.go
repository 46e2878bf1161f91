package docs

import (
	"strings"
	"testing"

	"gregor/test/docs/page"
)

// fillOrders writes 18 MB to the topic orders. The lines have no key, so the producer gives each
// partition the same share, and the plans of the pages do not depend on chance.
func fillOrders(s *page.Site) {
	s.Sh(`for i in $(seq 360); do printf '%050000d\n' $i; done |
		kafka-console-producer.sh --bootstrap-server localhost:9092 --topic orders`)
}

// assertOrdersAreWhole reads all the records that fillOrders has written.
func assertOrdersAreWhole(s *page.Site) {
	s.Sh("kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic orders --from-beginning --max-messages 360 | wc -l", "360")
}

func TestReplicationPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/reference/replication.md")
	p.Cluster("default.replication.factor=1", "min.insync.replicas=1")
	p.Await("--describe", "ReplicationFactor: 3", "min.insync.replicas=2")
}

func TestBalancingPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/balancing.md")
	p.Cluster()
	p.Sh("kafka-topics.sh --bootstrap-server localhost:9092 --create --topic orders --replica-assignment 1:2,2:1,1:2,2:1,1:2,2:1")
	fillOrders(p.Site)
	plan := p.Run("gregor balance", "0 -> 4")
	p.Run("--execute")
	plan.Again().Until("Nothing to move")
	p.Run("--replication-factor")
	p.Background(describeOrdersTopic).Until("ReplicationFactor: 3")
	p.Await("--verify")
	p.Background(describeOrdersTopic + " | grep 'Partition: 0'").Until("Replicas: 3,2,1")
	p.Rest()
}

func TestAddAndRemoveBrokerPages(t *testing.T) {
	t.Parallel()
	add := page.Open(t, "docs/operate/add-broker.md")
	add.AvoidFullDisk()
	add.Cluster()
	add.Topic("orders", 12)
	fillOrders(add.Site)
	add.Write("broker4.properties", add.Block("node.id=4"))
	add.Await("list-endpoints", " 9095 ")
	add.Run("gregor balance", "0 -> 9")
	add.Run("--execute")
	add.Await("gregor balance")
	add.Background(describeOrdersTopic).Until("Leader: 4")
	add.Sh("gregor secure --brokers 3 --dir /etc/kafka/secure --data /var/lib/kafka")
	add.Run("--add-node", "node-4.properties")

	remove := page.Open(t, "docs/operate/remove-broker.md")
	remove.Site = add.Site
	remove.Run("--id 4", "9 -> 0")
	if listed := remove.Run("list-endpoints").Output(); strings.Contains(listed, "\n4 ") {
		t.Errorf("broker 4 is still registered:\n%s", listed)
	}
	assertOrdersAreWhole(add.Site)
}

func TestReplaceBrokerPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/replace-broker.md")
	nodes := p.Cluster()
	p.Topic("orders", 1, "tea")
	nodes[2].Kill()
	p.Sh("rm -r /tmp/kraft-combined-logs-3")
	p.Await("creating it again")
	awaitInSync(p.Site, 9094)
	p.Before("add-controller")
	p.Background("cmp /tmp/kraft-combined-logs-1/orders-0/*.log /tmp/kraft-combined-logs-3/orders-0/*.log").Until()
	p.Sh("cat logs/kafkaServer-3.out", "a log directory of the last start is empty", "has caught up with the leader and votes again")

	p.Write("broker4.properties", page.Block(t, "docs/operate/add-broker.md", "node.id=4"), p.Block("process.roles="))
	p.Node("broker4.properties").Serves()
	p.Await("add-controller")
}

// TestReplaceDiskPage replaces a failed disk, the disk with the metadata and a working disk of
// broker 2, and then removes a disk. In the end the broker must have all records.
func TestReplaceDiskPage(t *testing.T) {
	t.Parallel()
	const file = "config/kraft/server2.properties"
	p := page.Open(t, "docs/operate/replace-disk.md")
	p.Append(file, p.Block("/disk1/kafka,/disk2/kafka"))
	p.Cluster()
	p.Topic("orders", 4, "tea", "milk", "rice", "salt")
	awaitInSync(p.Site, 9093)

	p.Sh("mv /disk2 /tmp/failed")
	p.Background("kafka-topics.sh --bootstrap-server localhost:9092 --describe --under-replicated-partitions | wc -l").Until("2")
	p.Replace("gregor doctor", "gregor doctor --interval-ms 100")
	p.Start("doctor").Exits(3)
	stop := p.Run("server-stop")
	start := p.Run("-daemon")
	p.Await("creating it again")
	awaitInSync(p.Site, 9093)
	p.Run("--under-replicated-partitions")

	stop.Again().Exits(0)
	p.Sh("rm -r /disk1 && mkdir -p /disk1/kafka /disk3 && touch /disk1/kafka/.gregor_new_disk")
	start.Again().Exits(0)
	awaitInSync(p.Site, 9093)

	p.Run("cp -a")
	p.Sh("rm -r /disk2")
	p.Append(file, p.Block("/disk1/kafka,/disk3/kafka"))
	p.Run("--under-replicated-partitions")
	awaitInSync(p.Site, 9093)

	p.Run("--log-dir")
	stop.Again().Exits(0)
	p.Append(file, "log.dirs=/disk1/kafka")
	start.Again().Exits(0)
	p.Rest()
	p.Sh("cat /disk1/kafka/orders-?/*.log", "tea", "milk", "rice", "salt")
}
