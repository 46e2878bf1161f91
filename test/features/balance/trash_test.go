package balance

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

func TestBrokerWithTheLastCopyOfADeletedTopicStaysUntilThatIsGivenUp(t *testing.T) {
	t.Parallel()
	const cause = "the deleted topic alone may be in the trash of broker 2"
	c := startCluster(t, kit.ClusterOptions{Nodes: 1, Extra: []string{"deleted.topic.retention.ms=3600000"}})
	c.addBroker(t)
	c.addBroker(t)
	for topic, replicas := range map[string]string{"alone": "2", "shared": "1:2", "live": "1:2"} {
		c.mustTool(t, "topics", "--create", "--topic", topic, "--replica-assignment", replicas)
	}
	c.awaitWhole(t, 3)
	c.mustTool(t, "topics", "--delete", "--topic", "alone,shared")
	r := c.tool(t, "decommission", "--id", "2", "--execute")
	mustContain(t, r.Stdout+r.Stderr, "will stop after the moves", "is cordoned", "copied 1 replica")
	mustContain(t, r.Stderr, cause)
	check := kit.Tool(kit.Context(t), t, "", "migrate", "check", "--bootstrap-server", c.bootstrap(), "--replace", "2=3")
	mustContain(t, check.Stdout, cause)

	kit.Must(t, c.Node(2).Stop())
	c.mustRefuse(t, cause, "decommission", "--id", "2", "--execute")

	r = kit.Tool(kit.Context(t), t, "", "trash", "empty", "alone", "--bootstrap-server", c.bootstrap(), "--execute")
	if r.Code != 0 {
		t.Fatal(r.Stderr)
	}
	mustContain(t, c.mustTool(t, "decommission", "--id", "2", "--execute"), "Node 2 has been removed")
}

func TestOnlyTheDiskWithADeletedTopicWaitsForIt(t *testing.T) {
	t.Parallel()
	disks := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	c := startCluster(t, kit.ClusterOptions{Nodes: 1, Extra: []string{"deleted.topic.retention.ms=3600000"}})
	c.addBroker(t, "log.dirs="+strings.Join(disks, ","))
	c.mustTool(t, "topics", "--create", "--topic", "gone", "--replica-assignment", "2")
	holder := -1
	kit.Until(t, "the log exists", func() bool {
		holder = slices.IndexFunc(disks, func(disk string) bool {
			_, err := os.Stat(filepath.Join(disk, "gone-0"))
			return err == nil
		})
		return holder >= 0
	})
	c.mustTool(t, "topics", "--delete", "--topic", "gone")
	c.mustRefuse(t, "the deleted topic gone", "decommission", "--id", "2", "--log-dir", disks[holder], "--execute")
	c.mustTool(t, "decommission", "--id", "2", "--log-dir", disks[(holder+1)%3], "--execute")
}
