package docs

import (
	"testing"

	"gregor/test/docs/page"
)

// TestOperationsPage runs the commands in docs/operate/cluster.md. They start and stop a broker, restart
// a node of a cluster, move replicas, and change the controller quorum twice.
func TestOperationsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/cluster.md", "curl")
	p.Run("-daemon config/server.properties")
	p.Run("server-stop", "config/server.properties")
	p.Sh("cat logs/kafkaServer-1.out", "[node] stopped")

	p.Append("config/kraft/server1.properties", "web.listener=http://localhost:8092")
	first := p.Start("server1.properties")
	p.Start("server2.properties")
	p.Start("server3.properties")
	p.AwaitBrokers(9092, 9093, 9094)
	p.Topic("orders", 3, "tea")
	quorum := p.Await("describe --replication", "Leader", "Follower")
	p.Run("log=DEBUG", "Completed updating")

	p.Run("server-stop", "server1.properties")
	p.Run("-daemon")
	first.Exits(0)
	p.Run("until curl")
	p.Run("leader-election")
	p.Background("kafka-topics.sh --bootstrap-server localhost:9092 --describe").Until("Leader: 1")

	p.Await("--verify", "orders-0 is completed", "Clearing broker-level throttles")
	p.Sh("kafka-topics.sh --bootstrap-server localhost:9092 --describe", "Replicas: 2,3\t")

	p.Write("controller4.properties", "node.id=4", "process.roles=controller", "log.dirs=/tmp/controller-4",
		"listeners=CONTROLLER://localhost:19095", "controller.listener.names=CONTROLLER",
		"controller.quorum.bootstrap.servers=localhost:19092,localhost:19093,localhost:19094")
	p.Node("controller4.properties").Serves()
	p.Replace("DIRECTORY_ID", quorum.Again().Until("\n4 ").Find(`\n4\s+(\S+)`))
	p.Run("add-controller", "Added controller 4")
	p.Run("remove-controller", "Removed")
	p.Run("kraft.version=1", "kraft.version was upgraded to 1")
}

// docs/operate/cluster.md has a shell loop for rolling restarts. The loop must end only when the
// restarted broker is in sync. The test replaces sleep with a function that waits for input, so
// that each iteration sees a known cluster state.
func TestRollingRestartWaits(t *testing.T) {
	t.Parallel()
	s := page.NewSite(t)
	loop := page.Block(t, "docs/operate/cluster.md", "--under-replicated-partitions")
	s.Write("client.properties", "default.api.timeout.ms=500", "request.timeout.ms=500")
	s.Replace("--under-replicated-partitions", "--under-replicated-partitions --command-config client.properties")
	nodes := s.Cluster("replica.fetch.max.bytes=10000")

	// Stop a broker while there are no topics. The other brokers then report no under-replicated
	// partitions, just as after a crash that they have not noticed yet. The documented loop must
	// still wait.
	nodes[0].Interrupt()
	waiting := s.Background(`sleep() { echo "round $((++round)) waits: $behind"; read -r || command sleep 0.05; }; round=0; ` + loop)
	waiting.Prints("round 1 waits")

	const others = " --bootstrap-server localhost:9093,localhost:9094 "
	s.Sh("kafka-topics.sh" + others +
		"--create --topic orders --replica-assignment 2:3:1 --config 'leader.replication.throttled.replicas=*'")
	s.Sh("kafka-configs.sh" + others + "--alter --broker 2 --add-config leader.replication.throttled.rate=1")
	s.Sh("kafka-producer-perf-test.sh" + others + "--topic orders --num-records 5000 --record-size 1000 --throughput -1")
	nodes[0].Again().Serves()
	s.Write("client.properties")
	waiting.Type("").Prints("round 2 waits", "Topic: orders")

	s.Sh("kafka-configs.sh" + others + "--alter --broker 2 --delete-config leader.replication.throttled.rate")
	waiting.Exits(0)
	s.Sh("cmp /tmp/kraft-combined-logs-1/orders-0/*.log /tmp/kraft-combined-logs-2/orders-0/*.log")
}
