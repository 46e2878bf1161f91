package docs

import (
	"strings"
	"testing"

	"gregor/test/docs/page"
	"gregor/test/kit"
)

// docs/operate/refused.md says that a producer with acks=0 loses records during a change of the
// leader. The loss must end soon, although the old leader still accepts connections.
func TestConsoleProducerWithoutAcknowledgementsFindsANewLeader(t *testing.T) {
	t.Parallel()
	const cluster = " --bootstrap-server localhost:9092"
	s := page.NewSite(t)
	s.Cluster()
	s.Sh("kafka-topics.sh --create --topic orders --replica-assignment 1" + cluster)
	producer := s.Background("kafka-console-producer.sh --command-property acks=0 --topic orders" + cluster).Type("before")
	s.Background("gregor consume orders").Until("before")

	s.Write("plan.json", `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[2]}]}`)
	s.Sh("kafka-reassign-partitions.sh --reassignment-json-file plan.json --execute" + cluster)
	kit.Until(t, "the partition has moved", func() bool {
		return strings.Contains(s.Sh("kafka-topics.sh --describe --topic orders"+cluster).Output(), "Leader: 2")
	})
	kit.Until(t, "a line reaches the new leader", func() bool {
		producer.Type("after")
		return strings.Contains(s.Background("gregor consume orders").Until().Output(), "after")
	})
}

// Like Kafka's producer, the tool keeps the records of a partition that has no leader, although the
// broker that it knows as its leader runs again. The other partitions go on meanwhile.
func TestConsoleProducerWithoutAcknowledgementsWaitsForALeader(t *testing.T) {
	t.Parallel()
	const orders = " --bootstrap-server localhost:9092,localhost:9094 --topic orders"
	s := page.NewSite(t)
	nodes := s.Cluster()
	s.Sh("kafka-topics.sh --create --replica-assignment 1:2,1:3" + orders)
	awaitState := func(texts ...string) { s.Background("kafka-topics.sh --describe" + orders).Until(texts...) }
	awaitState("Partition: 0\tLeader: 1", "Partition: 1\tLeader: 1")
	// The key a belongs to partition 0, and the key d to partition 1.
	const produce = "kafka-console-producer.sh --command-property acks=0 --reader-property parse.key=true"
	producer := s.Background(produce + " --command-property retries=0" + orders).Type("a\tbefore")
	s.Background("gregor consume orders --partition 0").Until("before")

	nodes[0].Kill()
	awaitState("Partition: 0\tLeader: 2")
	nodes[1].Kill()
	nodes[0].Again().Serves()
	s.Background("kafka-leader-election.sh --election-type preferred --partition 1" + orders).Until()
	awaitState("Partition: 0\tLeader: none", "Partition: 1\tLeader: 1")
	producer.Type("a\tfirst", "d\tother", "a\tsecond")
	s.Background("kafka-console-consumer.sh --partition 1 --offset 0 --max-messages 1" + orders).Until("other")

	nodes[1].Again().Serves()
	producer.Type("a\tafter").Exits(0)
	got := s.Background("gregor consume orders --partition 0").Until("after").Output()
	if want := "before\nfirst\nsecond\nafter\n"; got != want {
		t.Errorf("got the records %q, want %q; the producer: %v", got, want, producer)
	}
}
