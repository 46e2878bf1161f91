package balance

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/test/kit"
)

// awaitProblems waits until a node's gregor_problems metric for the given kind equals count.
func awaitProblems(t *testing.T, node *kit.Server, kind string, count int) {
	t.Helper()
	url := kit.AwaitMatch(t, node.Log, `serving HTTP url=(\S+)`)[1]
	series := regexp.MustCompile(fmt.Sprintf(`gregor_problems\{kind=%q.* (\d+)\n`, kind))
	// The timeout is long, because a node reports some problems only after they have lasted a
	// while.
	kit.Must(t, kit.Poll(2*time.Minute, func() error {
		resp, err := http.Get(url + "/metrics")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		// Ignore read errors. The pattern matches only a complete line, and the poll tries again.
		page, _ := io.ReadAll(resp.Body)
		if match := series.FindStringSubmatch(string(page)); match == nil || match[1] != fmt.Sprint(count) {
			return fmt.Errorf("want %d, got %q", count, match)
		}
		return nil
	}))
}

func startWatchedBroker(t *testing.T) *cluster {
	return startCluster(t, kit.ClusterOptions{Nodes: 1, Extra: []string{"web.listener=http://localhost:0"}})
}

func TestIdleBrokerIsVisibleUntilItHasItsShare(t *testing.T) {
	t.Parallel()
	c := startWatchedBroker(t)
	c.createTopic(t, "orders", 6, 1, 1<<10)
	awaitProblems(t, c.Node(1), "imbalance", 0)
	c.addBroker(t)
	c.awaitWhole(t, 2)
	awaitProblems(t, c.Node(1), "imbalance", 1)
	mustContain(t, c.tool(t, "doctor", "--interval-ms", "1").Stdout, "broker 2 (0 replicas instead of 3)", "gregor balance")

	c.mustTool(t, "balance", "--execute")
	awaitProblems(t, c.Node(1), "imbalance", 0)
	if report := c.tool(t, "doctor", "--interval-ms", "1").Stdout; !regexp.MustCompile(`(?m)^balance +ok`).MatchString(report) {
		t.Errorf("after the balancing:\n%s", report)
	}
}

func TestMoveToAStoppedBrokerIsVisibleUntilItEnds(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	c := startWatchedBroker(t)
	c.createTopic(t, "orders", 1, 1, 1<<10)
	target := c.addBroker(t)
	kit.Must(t, target.Stop())
	var move kadm.AlterPartitionAssignmentsReq
	move.Assign("orders", 0, []int32{2})
	answers, err := c.admin.AlterPartitionAssignments(kit.Context(t), move)
	kit.Must(t, err)
	kit.Must(t, answers.Error())

	awaitProblems(t, c.Node(1), "move_stalled", 1)
	if report := c.tool(t, "doctor", "--interval-ms", "1").Stdout; !strings.Contains(report, "orders-0 to broker 2") {
		t.Errorf("the doctor does not name the move:\n%s", report)
	}
	target.Restart(t)
	awaitProblems(t, c.Node(1), "move_stalled", 0)
}
