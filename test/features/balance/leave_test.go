package balance

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// quorum returns the active controller and the voters.
func (c *cluster) quorum(t *testing.T) (leader int32, voters []int32) {
	t.Helper()
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
	}
	var state kmsg.DescribeQuorumResponseTopicPartition
	kit.Eventually(t, func() error {
		resp, err := req.RequestWith(kit.Context(t), c.kafka)
		if err != nil || len(resp.Topics) == 0 {
			return fmt.Errorf("%+v, %v", resp, err)
		}
		state = resp.Topics[0].Partitions[0]
		return kerr.ErrorForCode(state.ErrorCode)
	})
	for _, v := range state.CurrentVoters {
		voters = append(voters, v.ReplicaID)
	}
	return state.LeaderID, voters
}

func (c *cluster) awaitCordon(t *testing.T, id string, want bool) {
	t.Helper()
	kit.Until(t, fmt.Sprintf("the cordon of broker %s is %v", id, want), func() bool {
		out := c.mustTool(t, "configs", "--describe", "--entity-type", "brokers", "--entity-name", id)
		return strings.Contains(out, "cordon") == want
	})
}

// This test decommissions the node with the active controller while clients are running. It first
// checks that a refused attempt, a preview and a cancelled attempt change nothing.
func TestActiveControllerIsDecommissioned(t *testing.T) {
	t.Parallel()
	c := startCluster(t, kit.ClusterOptions{Extra: []string{"min.insync.replicas=2"}})
	c.createTopic(t, "orders", 4, 3, 128<<10)
	leader, _ := c.quorum(t)
	id := fmt.Sprint(leader)

	for flags, cause := range map[string]string{"--id " + id: "orders", "--id 99": "Node 99 is not part of the cluster"} {
		r := c.tool(t, "decommission", append(strings.Fields(flags), "--execute")...)
		if r.Code != 1 || !strings.Contains(r.Stderr, cause) {
			t.Errorf("%s: %+v, want a refusal with %q", flags, r, cause)
		}
	}
	c.mustTool(t, "decommission", "--id", "99", "--execute", "--if-present")
	c.addBroker(t)
	mustContain(t, c.mustTool(t, "decommission", "--id", id), "Cordon broker "+id,
		"Move 4 replicas", "Remove node "+id, "survives no failure")
	c.awaitCordon(t, id, false)

	slow := c.startTool(t, "decommission", "--id", id, "--execute", "--throttle", "1000")
	kit.Until(t, "a move has begun", func() bool { return c.reassignments(t) > 0 })
	c.awaitCordon(t, id, true)
	c.mustTool(t, "decommission", "--id", id, "--cancel")
	if code := slow.Wait(t); code == 0 {
		t.Errorf("the run that was cancelled has succeeded:\n%s", slow.Out.String())
	}
	c.awaitCordon(t, id, false)
	c.awaitNothingLeft(t)

	stopLoad := c.startLoad(t, "orders", 4)
	stopWatch := c.watchInSync(t, 3)
	mustContain(t, c.mustTool(t, "decommission", "--id", id, "--execute"), "may be stopped")
	stopWatch()
	stopLoad()
	c.awaitNothingLeft(t)
	replicas, _ := c.layout(t).counts()
	_, voters := c.quorum(t)
	if replicas[leader] > 0 || len(voters) != 2 || slices.Contains(voters, leader) {
		t.Errorf("the replicas are %v and the voters %v, want neither on node %d", replicas, voters, leader)
	}

	kit.Must(t, c.Node(leader).Stop())
	mustContain(t, c.mustTool(t, "decommission", "--id", id, "--execute"), "Node "+id+" has been removed")
	if out := c.mustTool(t, "cluster", "list-endpoints", "--include-fenced-brokers"); strings.Contains(out, "\n"+id+" ") {
		t.Errorf("broker %s is still registered:\n%s", id, out)
	}
}
