package docs

import (
	"fmt"
	"strings"
	"testing"

	"gregor/test/docs/page"
)

const (
	describeOrdersTopic = "kafka-topics.sh --bootstrap-server localhost:9092 --describe --topic orders"
	describeVoters      = "kafka-metadata-quorum.sh --bootstrap-server localhost:9092 describe --replication"
)

// awaitInSync waits until the broker at a port answers, and no replica is behind.
func awaitInSync(s *page.Site, port int) {
	list := fmt.Sprint("kafka-topics.sh --describe --under-replicated-partitions --bootstrap-server localhost:", port)
	s.Background(`behind=$(` + list + `) && [ -z "$behind" ]`).Until()
}

func TestClusterPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/cluster.md")
	first := p.Start("server1.properties")
	p.Start("server2.properties")
	p.Start("server3.properties")
	p.AwaitBrokers(9092, 9093, 9094)
	p.Run("--create")
	p.Sh(describeOrdersTopic, "ReplicationFactor: 3")
	p.Run("server-stop")
	first.Exits(0).Prints("[node] stopped")
	p.Rest()
}

// The lines that the page gives for three machines must make a cluster. Here all nodes share one
// machine, so each gets ports and a directory of its own.
func TestClusterOnThreeMachines(t *testing.T) {
	t.Parallel()
	s := page.NewSite(t)
	lines := page.Block(t, "docs/operate/cluster.md", "kafka1:9092")
	for id := 1; id <= 3; id++ {
		own := strings.NewReplacer("1@kafka1:19092", "1@localhost:19092", "kafka2:19092", "kafka2:19093", "kafka3:19092", "kafka3:19094",
			"node.id=1", fmt.Sprint("node.id=", id), ":9092", fmt.Sprint(":", 9091+id), ":19092", fmt.Sprint(":", 19091+id),
			"/data", fmt.Sprint("/data-", id))
		file := fmt.Sprintf("kafka%d.properties", id)
		s.Sh("cp config/kraft/server1.properties " + file)
		s.Node(file, own.Replace(lines))
	}
	s.AwaitBrokers(9092, 9093, 9094)
}

func TestZonesPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/zones.md")
	for i, zone := range []string{"zone-a", "zone-b", "zone-c"} {
		p.Append(fmt.Sprintf("config/kraft/server%d.properties", i+1), strings.Replace(p.Block("broker.rack"), "zone-a", zone, 1))
	}
	p.Cluster()
	p.Rest()
}

func TestRestartPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/restart.md", "curl")
	p.Append("config/kraft/server1.properties", "web.listener=http://localhost:8092")
	nodes := p.Cluster()
	p.Topic("orders", 12, "tea")
	p.Run("server-stop")
	nodes[0].Exits(0)
	p.Run("until curl")
	p.Run("leader-election")
	p.Background(describeOrdersTopic).Until("Leader: 1")
}

// docs/operate/restart.md has a shell loop for rolling restarts. The loop must end only when the
// restarted broker is in sync. The test replaces sleep with a function that waits for input, so
// that each iteration sees a known cluster state.
func TestRollingRestartWaits(t *testing.T) {
	t.Parallel()
	s := page.NewSite(t)
	loop := page.Block(t, "docs/operate/restart.md", "until behind")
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

func TestChangeASettingPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/settings.md")
	p.Cluster()
	p.Topic("orders", 1)
	p.Run("--describe --topic", "retention.ms=86400000")
	p.Run("--describe --all", " retention.ms=259200000")
	p.Sh("kafka-configs.sh --bootstrap-server localhost:9092 --describe --broker 1", "log.cleaner.threads=2")
}

// TestControllersPage adds a fourth voter and removes it. It then replaces the disk of a voter.
func TestControllersPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/controllers.md")
	nodes := p.Cluster()
	p.Await("describe --replication")
	p.Run("kraft.version", "FinalizedVersionLevel: 0")

	p.Write("controller4.properties", p.Block("node.id=4"))
	p.Run("-daemon")
	p.Replace("DIRECTORY_ID", p.Background(describeVoters).Until("\n4 ").Find(`\n4\s+(\S+)`))
	p.Await("add-controller", "Added controller 4")
	p.Await("remove-controller")

	p.Replace("OLD_ID", p.Sh(describeVoters).Find(`\n3\s+(\S+)`))
	nodes[2].Interrupt()
	p.Sh("rm -r /tmp/kraft-combined-logs-3 && sed -i /^controller.quorum.voters=/d config/kraft/server3.properties")
	p.Append("config/kraft/server3.properties", p.Block("controller.quorum.bootstrap.servers="))
	nodes[2].Again().Serves()
	p.Background(describeVoters+" | grep '^3 '").Until("Follower", "Observer")
	p.Await("OLD_ID")
	added := p.Await("add-controller", "Added controller 3").Find(`directory id (\S+)`)
	p.Background(describeVoters + " | grep -v Observer").Until(added)
	p.Rest()
}

func TestChecklistPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/checklist.md")
	p.Cluster()
	p.Replace("gregor doctor", "gregor doctor --interval-ms 100")
	p.Await("doctor")
}
