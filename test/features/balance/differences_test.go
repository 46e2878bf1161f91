package balance

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/health"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// awaitDifferences polls a broker's health report for the settings that differ between brokers. It
// waits until their names, joined by spaces, equal the given string.
func (c *cluster) awaitDifferences(t *testing.T, broker int, want string) {
	t.Helper()
	kit.Eventually(t, func() error {
		req := kmsg.NewPtrDescribeClusterRequest()
		health.Ask(&req.UnknownTags)
		resp, err := req.RequestWith(kit.Context(t), c.kafka.Broker(broker))
		if err != nil {
			return err
		}
		answer, err := health.AnswerIn(&resp.UnknownTags)
		kit.Must(t, err)
		var got []string
		for _, tally := range answer.Problems {
			for _, e := range tally.Examples {
				if tally.Kind == health.SettingsDiffer {
					got = append(got, e.Subject)
				}
			}
		}
		if strings.Join(got, " ") != want {
			return fmt.Errorf("broker %d reports %q, want %q", broker, got, want)
		}
		return nil
	})
}

func (c *cluster) mustRefuse(t *testing.T, cause, name string, args ...string) {
	t.Helper()
	r := c.tool(t, name, args...)
	if r.Code == 0 || !strings.Contains(r.Stderr, cause) {
		t.Fatalf("%s %q: got the exit code %d, want a refusal with %q\n%s%s", name, args, r.Code, cause, r.Stdout, r.Stderr)
	}
}

func TestAddedBrokerWithAShorterRetentionGetsNoRecordsUntilThatIsCorrected(t *testing.T) {
	t.Parallel()
	const cause = "broker 2 has log.retention.minutes=60 instead of log.retention.hours=8760"
	c := startCluster(t, kit.ClusterOptions{Nodes: 1, Extra: []string{"log.retention.hours=8760"}})
	c.createTopic(t, "history", 4, 1, 100)
	c.addBroker(t, "log.retention.minutes=60")
	c.awaitDifferences(t, 2, "log.retention.ms")
	mustContain(t, c.mustTool(t, "balance", "--execute"), cause, "Nothing to move.")
	c.mustRefuse(t, cause, "balance", "--topic", "history", "--replication-factor", "2", "--execute")
	check := kit.Tool(kit.Context(t), t, "", "migrate", "check", "--bootstrap-server", c.bootstrap(), "--replace", "1=2")
	mustContain(t, check.Stdout, cause)

	file := filepath.Join(t.TempDir(), "plan.json")
	kit.Must(t, os.WriteFile(file, []byte(`{"version":1,"partitions":[{"topic":"history","partition":0,"replicas":[2]}]}`), 0o600))
	r := c.tool(t, "reassign-partitions", "--reassignment-json-file", file, "--execute")
	mustContain(t, r.Stderr, "Warning:", "history-0", cause)
	if r.Code != 0 || strings.Contains(r.Stdout, "retention") {
		t.Errorf("the warning has changed the exit code, %d, or the output:\n%s", r.Code, r.Stdout)
	}
	c.awaitNothingLeft(t)

	c.mustTool(t, "configs", "--alter", "--entity-type", "brokers", "--entity-default", "--add-config", "log.retention.ms=31536000000")
	c.awaitDifferences(t, 1, "")
	c.awaitDifferences(t, 2, "")
	mustContain(t, c.mustTool(t, "balance", "--execute"), "copies 1 replica")
}

func TestTieredReplicasGoOnlyToABrokerWithTheirStore(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	link := filepath.Join(t.TempDir(), "link")
	kit.Must(t, os.Symlink(store, link))
	c := startCluster(t, kit.ClusterOptions{Nodes: 1, Extra: []string{"remote.log.storage.url=" + store}})
	c.options.Extra = nil
	c.addBroker(t, "remote.log.storage.url="+link)
	c.mustTool(t, "topics", "--create", "--topic", "events", "--replica-assignment", "1", "--config", "remote.storage.enable=true")
	c.addBroker(t)
	c.awaitDifferences(t, 3, "remote.log.storage.url")
	c.awaitDifferences(t, 2, "")
	c.mustTool(t, "balance", "--topic", "events", "--replication-factor", "2", "--execute")
	c.mustRefuse(t, "broker 3 has no store (remote.log.storage.url", "decommission", "--id", "2", "--execute")
}

func TestNewTieredPartitionsAvoidABrokerWithoutAStore(t *testing.T) {
	t.Parallel()
	const tiered, cause = "remote.storage.enable=true", "broker 2, where there is no store"
	c := startCluster(t, kit.ClusterOptions{Nodes: 1, Extra: []string{"remote.log.storage.url=" + t.TempDir()}})
	c.options.Extra = nil
	c.addBroker(t)
	c.mustTool(t, "topics", "--create", "--topic", "events", "--partitions", "2", "--replication-factor", "1", "--config", tiered)
	c.mustTool(t, "topics", "--alter", "--topic", "events", "--partitions", "4")
	for name, p := range c.layout(t) {
		if p.Topic == "events" && p.Replicas[0] == 2 {
			t.Errorf("%s is on the broker without a store", name)
		}
	}
	c.createTopic(t, "plain", 1, 2, 1)
	for _, args := range [][]string{
		{"topics", "--create", "--topic", "t", "--replication-factor", "2", "--config", tiered},
		{"topics", "--create", "--topic", "t", "--replica-assignment", "2", "--config", tiered},
		{"topics", "--alter", "--topic", "events", "--partitions", "5", "--replica-assignment", "1,1,1,1,2"},
		{"configs", "--alter", "--topic", "plain", "--add-config", tiered},
	} {
		r := c.tool(t, args[0], args[1:]...)
		mustContain(t, r.Stdout+r.Stderr, cause)
	}
}

func TestOneTopicDoesNotHoldUpTheRepairOfOthers(t *testing.T) {
	t.Parallel()
	const cause = "broker 3 has log.retention.hours=1"
	c := startCluster(t, kit.ClusterOptions{Nodes: 1})
	c.addBroker(t)
	c.addBroker(t, "log.retention.hours=1")
	c.mustTool(t, "topics", "--create", "--topic", "inherits", "--replica-assignment", "1:2")
	c.mustTool(t, "topics", "--create", "--topic", "own", "--replica-assignment", "1:2", "--config", "retention.ms=-1")
	c.awaitWhole(t, 3)
	kit.Must(t, c.Node(2).Stop())
	r := c.tool(t, "decommission", "--id", "2", "--execute")
	mustContain(t, r.Stdout+r.Stderr, "copied 1 replica")
	mustContain(t, r.Stderr, cause)
	c.mustRefuse(t, cause, "decommission", "--id", "2", "--execute")
}

func TestAutomaticModeFillsABrokerOnlyWhenItsRetentionIsRight(t *testing.T) {
	t.Parallel()
	c := startCluster(t, kit.ClusterOptions{Nodes: 1, Extra: []string{"balance.auto.enable=true", "balance.auto.interval.ms=100"}})
	c.createTopic(t, "history", 8, 1, 100)
	c.addBroker(t, "log.retention.ms=60000")
	kit.AwaitText(t, c.Node(1).Log, "automatic balancing cannot do its work", "broker 2 has log.retention.ms=60000")
	if replicas, _ := c.layout(t).counts(); replicas[2] > 0 {
		t.Fatalf("broker 2 has got %d replicas", replicas[2])
	}
	c.mustTool(t, "configs", "--alter", "--entity-type", "brokers", "--entity-name", "2", "--add-config", "log.retention.ms=604800000")
	kit.AwaitText(t, c.Node(1).Log, "automatic balancing has finished", "copied_replicas=4")
}

func TestAProtectedTopicKeepsItsRetentionWhenItsBrokerGetsAnotherFile(t *testing.T) {
	t.Parallel()
	c := startCluster(t, kit.ClusterOptions{Nodes: 1})
	dirs := "log.dirs=" + t.TempDir()
	first := c.addBroker(t, dirs, "log.retention.hours=8760")
	c.mustTool(t, "topics", "--create", "--topic", "ledger", "--replica-assignment", "2", "--config", "deletion.protection=true")
	kit.Must(t, first.Stop())
	c.Nodes = c.Nodes[:1]
	c.addBroker(t, dirs, "log.retention.ms=1")
	mustContain(t, c.mustTool(t, "configs", "--describe", "--topic", "ledger"), "retention.ms=31536000000")
}
