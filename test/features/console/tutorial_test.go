package console

import (
	"testing"
	"time"

	"gregor/test/kit"
)

func TestTutorial(t *testing.T) {
	b := newBrowser(t)
	c := kit.StartCluster(t, kit.ClusterOptions{Extra: withConsole("broker.session.timeout.ms=4000", "broker.heartbeat.interval.ms=300")})
	addr := c.Node(1).Addr
	b.base = consoleURL(t, c.Node(1))
	b.open("/")
	b.see("#summary", "3 of 3")
	b.follow("Create a topic")
	b.refused("INVALID_REPLICATION_FACTOR", "create-topic", "name=orders", "partitions=6", "replicas=4")
	b.act("create-topic", "replicas=3") // the form has kept the name and the partition count
	b.follow("Produce")
	b.act("produce", "value=My first message")
	b.see("pre", "My first message")
	b.follow("Topics")
	b.act("create-topic", "name=payments", "partitions=3", "replicas=2")

	keepProducing(t, addr, "orders", 25*time.Millisecond)
	keepProducing(t, addr, "payments", 80*time.Millisecond)
	keepConsuming(t, addr, "shipping", "shipping-1", "orders")
	keepConsuming(t, addr, "shipping", "shipping-2", "orders")
	keepConsuming(t, addr, "billing", "billing-1", "payments")
	b.follow("Overview")
	b.count(".brokers .leader", 9)
	b.count(".brokers .follower", 15)
	b.count(".producers .chip", 9)
	b.count(".groups .box:has(.chip)", 3)
	b.count(".wires:has(.flows):not(:has(path:not(.flows)))", 1)
	if *screenshots {
		b.see("#findings", "The doctor found")
	}
	b.screenshot("overview", "light")
	b.follow("shipping")
	b.count(".trend", 1)
	b.open("/topic/records?name=orders")
	b.submit("ask", "where=value.cents > 5000")
	b.count("tbody tr", 25)
	b.screenshot("records", "light")

	b.follow("Cluster")
	b.count("#disks progress", 3)
	b.follow("Controllers")
	b.see("#quorum", "active", "voter")

	b.follow("Overview")
	c.Node(3).Kill()
	b.count("#broker-3.down", 1)
	b.count(".brokers .box:not(.down) .leader", 9)
	b.see("#summary", "2 of 3", "under-replicated")
	b.screenshot("broker-down", "dark")

	// A reassignment to a dead broker never finishes, so the test has time to inspect its progress.
	b.follow("Topics")
	b.act("create-topic", "name=moving", "partitions=1", "replicas=1")
	b.follow("Produce")
	b.act("produce", "value=luggage")
	b.open("/reassignments")
	b.destroy("reassign", "moving", "topic=moving", "partition=0", "brokers=1, 2, 3")
	b.see("#reassignments", "moving", "50 %")
	b.act("cancel-reassignment", "topic=moving", "partition=0")
	b.see("#reassignments", "No reassignments")

	b.follow("Overview")
	c.Node(3).Restart(t)
	b.see("#summary", "3 of 3", "in sync")
	b.follow("Cluster")
	b.act("elect")
	b.follow("Overview")
	b.count("#broker-3 .leader", 3)
}
