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
