package operators

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

const movedFile = "server-controllers.properties"

// tutorialCluster is the tutorial's ZooKeeper-based cluster, with the test's own ports and
// directories. It holds an example of each kind of data that a migration to KRaft controllers must
// preserve.
type tutorialCluster struct {
	t         *testing.T
	zooKeeper *node
	brokers   []*node
	topics    []*topic
	described string // the tools' description of the cluster, which a migration must not change
}

func startTutorialCluster(t *testing.T) *tutorialCluster {
	c := &tutorialCluster{t: t, brokers: newNodes(t, 3)}
	c.zooKeeper, _ = onZooKeeper(t, 0)
	for i, n := range c.brokers {
		sample, err := os.ReadFile(filepath.Join(kit.Root(), "config", fmt.Sprintf("server%d.properties", i)))
		kit.Must(t, err)
		n.id, n.properties = i, strings.Split(string(sample), "\n")
		n.set("listeners=PLAINTEXT://"+n.addr, logDirs(n.dataDir()), "zookeeper.connect="+c.zooKeeper.addr,
			"offsets.topic.num.partitions=1", "controller.quorum.election.timeout.ms=300",
			"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "super.users=User:ANONYMOUS")
	}
	up(c.brokers...)
	c.add("first")
	return c
}

func (c *tutorialCluster) tool(line string) string {
	c.t.Helper()
	words := strings.Fields(line)
	return kit.MustTool(c.t, words[0], append([]string{"--bootstrap-server", c.brokers[0].addr}, words[1:]...)...)
}

// add creates a topic with a setting and records, a group with offsets, a user with a quota, and an
// ACL.
func (c *tutorialCluster) add(name string) {
	c.t.Helper()
	c.topics = append(c.topics, createTopic(c.t, c.brokers[0], name, "0:1:2,1:2:0,2:0:1", "retention.ms=86400123"))
	for _, line := range []string{
		"consumer-groups --reset-offsets --to-offset 7 --execute --topic NAME --group NAME",
		"configs --alter --user NAME --add-config SCRAM-SHA-256=[password=secret]",
		"configs --alter --user NAME --add-config producer_byte_rate=4096",
		"configs --alter --broker-defaults --add-config log.retention.ms=86400456",
		"acls --add --allow-principal User:NAME --operation Read --topic private-NAME",
	} {
		c.tool(strings.ReplaceAll(line, "NAME", name))
	}
	c.described = c.describe()
	expectOutput(c.t, c.described, "86400123", "86400456", name+"' are SCRAM-SHA-256",
		"producer_byte_rate=4096", "private-"+name, name+",2,7")
}

// describe returns what the tools say about the cluster, in sorted lines.
func (c *tutorialCluster) describe() string {
	c.t.Helper()
	text := c.tool("cluster cluster-id") + c.tool("acls --list") + c.tool("configs --describe --broker-defaults") +
		c.tool("configs --describe --entity-type topics") + c.tool("configs --describe --entity-type users")
	for _, tp := range c.topics {
		text += c.tool("consumer-groups --reset-offsets --to-current --dry-run --export --all-topics --group " + tp.name)
	}
	return strings.Join(slices.Sorted(strings.SplitSeq(text, "\n")), "\n")
}

// expectEverything starts each broker with the named properties file. It checks that the cluster
// still has all records and metadata that the test created.
func (c *tutorialCluster) expectEverything(fileName string) {
	c.t.Helper()
	upWith(fileName, c.brokers...)
	for _, tp := range c.topics {
		tp.awaitInSync(c.brokers[0])
		tp.expect(c.brokers[0])
	}
	if got := c.describe(); got != c.described {
		c.t.Fatalf("the tools say\n%s\nwant\n%s", got, c.described)
	}
}

// upWith starts each node with the named properties file. An empty name selects server.properties,
// which has the ZooKeeper configuration.
func upWith(fileName string, nodes ...*node) {
	for _, n := range nodes {
		n.fileName = fileName
	}
	up(nodes...)
	for _, n := range nodes {
		n.fileName = ""
	}
}

func votersOption(nodes ...*node) string {
	return "--voters=" + strings.TrimPrefix(voters(nodes...), "controller.quorum.voters=")
}

// migrate runs gregor migrate to-controllers for some nodes, and checks its exit code and that its
// output matches each pattern.
func migrate(nodes []*node, options string, code int, patterns ...string) {
	t := nodes[0].t
	t.Helper()
	result := kit.Tool(kit.Context(t), t, "", "migrate", migrateArgs(nodes, options)...)
	if result.Code != code {
		t.Fatalf("the command with %s ended with code %d, want %d:\n%s%s", options, result.Code, code, result.Stdout, result.Stderr)
	}
	expectOutput(t, result.Stdout+result.Stderr, patterns...)
}

func migrateArgs(nodes []*node, options string) []string {
	args := append([]string{"to-controllers"}, strings.Fields(options)...)
	for _, n := range nodes {
		args = append(args, "--config", n.file())
	}
	return args
}

// expectNoMove checks that `gregor migrate to-controllers --execute` fails, and changes no file of
// the stopped nodes.
func expectNoMove(nodes []*node, options, pattern string) {
	t := nodes[0].t
	t.Helper()
	before := contentOf(t, dirsOf(nodes)...)
	migrate(nodes, options+" --execute", 1, pattern)
	expectContent(t, before, dirsOf(nodes)...)
}

func dirsOf(nodes []*node) (dirs []string) {
	for _, n := range nodes {
		dirs = append(dirs, n.dir)
	}
	return dirs
}
