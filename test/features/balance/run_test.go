package balance

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

// TestRunWithBadInput uses `gregor balance` to raise a topic's replication factor to 2, under
// various failures. Each case uses its own topic.
func TestRunWithBadInput(t *testing.T) {
	t.Parallel()
	c := startCluster(t, kit.ClusterOptions{Extra: []string{
		// Keep fetches small, because the first fetch passes the throttle whatever its size.
		"replica.fetch.max.bytes=16384",
		"replica.fetch.wait.max.ms=50",
	}})
	grow := func(topic, throttle string) []string {
		return []string{"--topic", topic, "--replication-factor", "2", "--execute", "--throttle", throttle}
	}
	// startSlowly starts a move that would take many minutes.
	startSlowly := func(t *testing.T, topic string) *kit.Process {
		c.createTopic(t, topic, 1, 1, 2<<20)
		p := c.startTool(t, "balance", grow(topic, "1000")...)
		kit.Until(t, "the move has begun", func() bool { return c.reassignments(t) == 1 })
		return p
	}
	awaitReplicas := func(t *testing.T, topic string, want int) {
		kit.Eventually(t, func() error {
			p := c.layout(t)[topic+"-0"]
			if len(p.Replicas) != want || len(p.ISR) != want {
				return fmt.Errorf("%v of %v are in sync, want %d replicas", p.ISR, p.Replicas, want)
			}
			return nil
		})
	}

	t.Run("a second run is refused, and --cancel stops the first", func(t *testing.T) {
		first := startSlowly(t, "twice")
		second := c.tool(t, "balance", grow("twice", "none")...)
		if second.Code != 1 {
			t.Errorf("the second run has the exit code %d, want 1", second.Code)
		}
		mustContain(t, second.Stderr, "run is moving replicas")
		c.mustTool(t, "balance", "--cancel")
		if code := first.Wait(t); code != 1 {
			t.Errorf("the first run has the exit code %d, want 1:\n%s", code, first.Out.String())
		}
		c.awaitNothingLeft(t)
		awaitReplicas(t, "twice", 1)
	})

	t.Run("the same command goes on after Ctrl-C, and the operator's rate comes back", func(t *testing.T) {
		const rate = "leader.replication.throttled.rate"
		c.mustTool(t, "configs", "--alter", "--entity-type", "brokers", "--entity-default", "--add-config", rate+"=900000000")
		before := c.throttles(t)
		p := startSlowly(t, "resumed")
		kit.Must(t, p.Cmd.Process.Signal(os.Interrupt))
		p.Wait(t)
		if left := c.throttles(t); !slices.Contains(left, "1 "+rate+"=1000") || c.reassignments(t) != 1 {
			t.Errorf("the move should go on at 1000 bytes per second, but the settings are %q", left)
		}
		c.mustTool(t, "balance", grow("resumed", "100MB")...)
		awaitReplicas(t, "resumed", 2)
		if after := c.throttles(t); !slices.Equal(after, before) {
			t.Errorf("the throttles are %q, want %q", after, before)
		}
		c.mustTool(t, "configs", "--alter", "--entity-type", "brokers", "--entity-default", "--delete-config", rate)
	})

	t.Run("a preview tells of the throttle of an interrupted run whose move is over", func(t *testing.T) {
		p := startSlowly(t, "forgotten")
		kit.Must(t, p.Cmd.Process.Signal(os.Interrupt))
		p.Wait(t)
		_, err := c.admin.DeleteTopic(kit.Context(t), "forgotten")
		kit.Must(t, err)
		kit.Until(t, "the preview tells of the throttle", func() bool {
			return strings.Contains(c.tool(t, "balance").Stdout, "its throttles may still be set")
		})
		c.mustTool(t, "balance", "--cancel")
		c.awaitNothingLeft(t)
	})

	t.Run("a topic is deleted while it moves", func(t *testing.T) {
		p := startSlowly(t, "deleted")
		_, err := c.admin.DeleteTopic(kit.Context(t), "deleted")
		kit.Must(t, err)
		if code := p.Wait(t); code != 0 {
			t.Errorf("the exit code is %d, want 0:\n%s", code, p.Out.String())
		}
		c.awaitNothingLeft(t)
	})
}

func TestMissingPermissionsAreNamedBeforeAnythingChanges(t *testing.T) {
	t.Parallel()
	c := startCluster(t, kit.ClusterOptions{Nodes: 1, Dirs: 2, Extra: []string{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found=true",
	}})
	// Cordon the first directory while the topic is created. All partitions then land in the
	// second, so the balancer has something to move.
	c.mustTool(t, "configs", "--alter", "--entity-type", "brokers", "--entity-name", "1",
		"--add-config", "cordoned.log.dirs="+c.Node(1).Dir+"/0")
	c.createTopic(t, "guarded", 6, 1, 100)
	c.mustTool(t, "configs", "--alter", "--entity-type", "brokers", "--entity-name", "1", "--delete-config", "cordoned.log.dirs")
	acl := func(args ...string) { c.mustTool(t, "acls", append([]string{"--add"}, args...)...) }
	acl("--allow-principal", "User:ANONYMOUS", "--operation", "All", "--cluster")

	acl("--deny-principal", "User:ANONYMOUS", "--operation", "AlterConfigs", "--cluster")
	mustContain(t, c.tool(t, "balance", "--execute").Stderr, "AlterConfigs on the cluster")
	c.awaitNothingLeft(t)
	mustContain(t, c.mustTool(t, "balance"), "--execute")

	acl("--deny-principal", "User:ANONYMOUS", "--operation", "All", "--topic", "guarded")
	mustContain(t, c.tool(t, "balance").Stderr, "Describe on the topic guarded")
}
