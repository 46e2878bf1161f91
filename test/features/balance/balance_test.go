package balance

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
)

// planFile is what --output json prints.
type planFile struct {
	Version    int
	Partitions []struct {
		Topic     string
		Partition int32
		Replicas  []int32
		LogDirs   []string `json:"log_dirs"`
	}
}

func parsePlan(t *testing.T, text string) planFile {
	t.Helper()
	var p planFile
	err := json.Unmarshal([]byte(text), &p)
	if err != nil || p.Version != 1 || p.Partitions == nil {
		t.Fatalf("the output is not a plan (%v):\n%s", err, text)
	}
	return p
}

// copiesBetween counts the replicas that were copied to a new broker between two layouts.
func copiesBetween(before, after layout) int {
	copies := 0
	for name, p := range after {
		for _, id := range p.Replicas {
			if !slices.Contains(before[name].Replicas, id) {
				copies++
			}
		}
	}
	return copies
}

func TestAFourthBrokerGetsItsShareUnderLoad(t *testing.T) {
	t.Parallel()
	c := startCluster(t, kit.ClusterOptions{})
	c.createTopic(t, "orders", 48, 3, 8<<10)
	c.createTopic(t, "payments", 25, 3, 20<<10)
	c.createTopic(t, "users", 7, 3, 1<<10)
	c.addBroker(t)
	c.awaitWhole(t, 4)
	before := c.layout(t)

	preview := c.mustTool(t, "balance")
	mustContain(t, preview, "80 -> 60", "0 -> 60", "0 -> 20", "Nothing was changed")
	if copiesBetween(before, c.layout(t)) > 0 || c.reassignments(t) > 0 {
		t.Fatal("the command has moved replicas without --execute")
	}

	stopLoad := c.startLoad(t, "orders", 48)
	stopWatching := c.watchInSync(t, 3)
	output := c.mustTool(t, "balance", "--execute")
	stopWatching()
	stopLoad()

	// Check without retrying: all moves must be complete when the command returns.
	after := c.layout(t)
	replicas, leaders := after.counts()
	for id := int32(1); id <= 4; id++ {
		if replicas[id] < 59 || replicas[id] > 61 || leaders[id] < 19 || leaders[id] > 21 {
			t.Errorf("broker %d has %d replicas and %d leaders, want 60 and 20, give or take one", id, replicas[id], leaders[id])
		}
	}
	match := regexp.MustCompile(`Done in .* copied (\d+) replicas`).FindStringSubmatch(output)
	if match == nil {
		t.Fatalf("the output does not say how much was copied:\n%s", output)
	}
	reported, _ := strconv.Atoi(match[1])
	copies := copiesBetween(before, after)
	if copies > 63 || reported != copies {
		t.Errorf("%d replicas are on other brokers, and the command has copied %d; want the same number, at most 63", copies, reported)
	}
	throttles := c.throttles(t)
	if len(throttles) > 0 || c.reassignments(t) > 0 {
		t.Errorf("throttles or reassignments are left: %q", throttles)
	}
	mustContain(t, output, "100%")
	mustContain(t, c.mustTool(t, "balance"), "Nothing to move")
	again := parsePlan(t, c.mustTool(t, "balance", "--output", "json", "--execute"))
	if len(again.Partitions) > 0 {
		t.Errorf("a balanced cluster gets the plan %+v", again)
	}
}

// The steps share a cluster. Each begins where the one before has ended.
func TestPlansFactorsAndInterruptions(t *testing.T) {
	t.Parallel()
	c := startCluster(t, kit.ClusterOptions{Nodes: 1})
	c.createTopic(t, "small", 4, 1, 1<<10)
	c.createTopic(t, "large", 2, 1, 6<<20)
	c.addBroker(t)
	c.awaitWhole(t, 2)
	awaitReplicas := func(t *testing.T, first, second int) {
		t.Helper()
		kit.Eventually(t, func() error {
			replicas, _ := c.layout(t).counts()
			if replicas[1] != first || replicas[2] != second {
				return fmt.Errorf("the brokers have %v replicas, want %d and %d", replicas, first, second)
			}
			return nil
		})
	}

	t.Run("kafka-reassign-partitions takes the plan", func(t *testing.T) {
		r := c.tool(t, "balance", "--topic", "small", "--output", "json")
		mustContain(t, r.Stderr, "BROKER", "Nothing was changed")
		moves := parsePlan(t, r.Stdout).Partitions
		for _, m := range moves {
			if m.Topic != "small" || len(m.LogDirs) != len(m.Replicas) {
				t.Errorf("the plan for the topic small has %+v", m)
			}
		}
		if len(moves) == 0 {
			t.Fatal("the plan is empty")
		}
		file := filepath.Join(t.TempDir(), "plan.json")
		kit.Must(t, os.WriteFile(file, []byte(r.Stdout), 0o644))
		c.mustTool(t, "reassign-partitions", "--reassignment-json-file", file, "--execute")
		awaitReplicas(t, 6-len(moves), len(moves))
		if strings.Contains(c.Node(1).Log(), "known to be complete") {
			t.Error("the controller takes the move of a sole replica for an election that may lose records")
		}
	})

	t.Run("a refusal leaves standard output empty", func(t *testing.T) {
		for args, cause := range map[string]string{
			"--topic small --replication-factor 3": "the cluster has 2",
			"--topic missing":                      `"missing" does not exist`,
			"--topic missing --execute":            `"missing" does not exist`,
		} {
			r := c.tool(t, "balance", append(strings.Fields(args), "--output", "json")...)
			if r.Code != 1 || r.Stdout != "" || !strings.Contains(r.Stderr, cause) {
				t.Errorf("%s: got %+v, want exit code 1 and %q on standard error", args, r, cause)
			}
		}
	})

	t.Run("the preview warns if writes would fail", func(t *testing.T) {
		set := func(minISR string) {
			c.mustTool(t, "configs", "--alter", "--topic", "small", "--add-config", "min.insync.replicas="+minISR)
		}
		set("2")
		defer set("1")
		mustContain(t, c.mustTool(t, "decommission", "--id", "2"), "Warning: ", "Cordon broker 2", "Nothing was changed")
	})

	t.Run("the replication factor changes", func(t *testing.T) {
		r := c.tool(t, "balance", "--topic", "small", "--replication-factor", "2", "--execute", "--output", "json")
		if r.Code != 0 || len(parsePlan(t, r.Stdout).Partitions) != 4 {
			t.Fatalf("got %+v, want a plan with 4 partitions", r)
		}
		awaitReplicas(t, 6, 4)
	})

	t.Run("Ctrl-C leaves the moves, and --cancel stops them", func(t *testing.T) {
		p := c.startTool(t, "balance", "--topic", "large", "--replication-factor", "2", "--execute", "--throttle", "1kB")
		kit.Until(t, "a move runs", func() bool { return c.reassignments(t) > 0 })
		kit.Must(t, p.Cmd.Process.Signal(syscall.SIGINT))
		code := p.Wait(t)
		if code != 130 {
			t.Errorf("the exit code after Ctrl-C is %d, want 130", code)
		}
		mustContain(t, p.Out.String(), "Interrupted", "--cancel")
		mustContain(t, c.mustTool(t, "balance"), "count the running moves")
		mustContain(t, c.mustTool(t, "balance", "--cancel"), "Cancelled")
		c.awaitNothingLeft(t)
		awaitReplicas(t, 6, 4)
	})
}

// `gregor balance` is killed while its throttled reassignment runs. Once the reassignment has
// ended, the brokers must remove the throttles themselves.
func TestThrottlesOfAKilledRunGoByThemselves(t *testing.T) {
	t.Parallel()
	c := startCluster(t, kit.ClusterOptions{Nodes: 1, Extra: []string{"balance.auto.interval.ms=100"}})
	c.createTopic(t, "large", 1, 1, 6<<20)
	c.addBroker(t)
	c.awaitWhole(t, 2)
	p := c.startTool(t, "balance", "--topic", "large", "--replication-factor", "2", "--execute", "--throttle", "1kB")
	kit.Until(t, "a move runs", func() bool { return c.reassignments(t) > 0 })
	p.Kill()
	if len(c.throttles(t)) == 0 {
		t.Fatal("the move has no throttle")
	}
	var cancel kadm.AlterPartitionAssignmentsReq
	cancel.CancelAssign("large", 0)
	_, err := c.admin.AlterPartitionAssignments(kit.Context(t), cancel)
	kit.Must(t, err)
	c.awaitNothingLeft(t)
}
