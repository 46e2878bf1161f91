package balance

import (
	"testing"

	"gregor/test/kit"
)

func TestBrokerWithTheLastCopyOfADeletedTopicStaysUntilThatIsGivenUp(t *testing.T) {
	t.Parallel()
	const cause = "the deleted topic alone is in the trash of broker 2"
	c := startCluster(t, kit.ClusterOptions{Nodes: 1, Extra: []string{"deleted.topic.retention.ms=3600000"}})
	c.addBroker(t)
	c.addBroker(t)
	for topic, replicas := range map[string]string{"alone": "2", "shared": "1:2", "live": "1:2"} {
		c.mustTool(t, "topics", "--create", "--topic", topic, "--replica-assignment", replicas)
	}
	c.awaitWhole(t, 3)
	c.mustTool(t, "topics", "--delete", "--topic", "alone,shared")
	c.mustRefuse(t, cause, "decommission", "--id", "2", "--execute")
	if replicas, _ := c.layout(t).counts(); replicas[3] > 0 {
		t.Fatal("a replica has moved before the refusal")
	}
	check := kit.Tool(kit.Context(t), t, "", "migrate", "check", "--bootstrap-server", c.bootstrap(), "--replace", "2=3")
	mustContain(t, check.Stdout, cause)

	must(t, c.Node(2).Stop())
	r := c.tool(t, "decommission", "--id", "2", "--execute")
	mustContain(t, r.Stdout+r.Stderr, "will stop after the moves", "copied 1 replica")
	mustContain(t, r.Stderr, cause)

	r = kit.Tool(kit.Context(t), t, "", "trash", "empty", "alone", "--bootstrap-server", c.bootstrap(), "--execute")
	if r.Code != 0 {
		t.Fatal(r.Stderr)
	}
	mustContain(t, c.mustTool(t, "decommission", "--id", "2", "--execute"), "Node 2 has been removed")
}
