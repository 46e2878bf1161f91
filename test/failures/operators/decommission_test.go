package operators

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
)

// decommission runs gregor decommission for a node, and checks its exit code and that its output
// matches each pattern.
func decommission(via, n *node, flags string, code int, patterns ...string) {
	t := n.t
	t.Helper()
	args := append([]string{"--bootstrap-server", via.addr, "--id", fmt.Sprint(n.id)}, strings.Fields(flags)...)
	r := kit.Tool(kit.Context(t), t, "", "decommission", args...)
	if r.Code != code {
		t.Fatalf("decommission %q ended with code %d, want %d:\n%s%s", args, r.Code, code, r.Stdout, r.Stderr)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(r.Stdout + r.Stderr) {
			t.Errorf("the output of decommission %q does not match %#q:\n%s%s", args, pattern, r.Stdout, r.Stderr)
		}
	}
}

// awaitDynamicSettings waits until the dynamic settings of a running broker, one on each line,
// match a pattern.
func awaitDynamicSettings(n *node, pattern string) {
	n.t.Helper()
	kit.AwaitMatch(n.t, func() string {
		out := kit.MustTool(n.t, "configs", "--bootstrap-server", n.addr,
			"--describe", "--entity-type", "brokers", "--entity-name", fmt.Sprint(n.id))
		return strings.Join(regexp.MustCompile(`(?m)^  \S+`).FindAllString(out, -1), "\n")
	}, pattern)
}

func setDynamic(n *node, setting string) {
	n.t.Helper()
	kit.MustTool(n.t, "configs", "--bootstrap-server", n.addr,
		"--alter", "--entity-type", "brokers", "--entity-name", fmt.Sprint(n.id), "--add-config", setting)
}

// reassignStuck reassigns the partition "stuck-0" to the given brokers, which may be down. If no
// brokers are given, it cancels the reassignment.
func reassignStuck(t *testing.T, via *node, replicas ...int32) {
	t.Helper()
	var req kadm.AlterPartitionAssignmentsReq
	req.Assign("stuck", 0, replicas)
	resp, err := kadm.NewClient(clientOf(t, via)).AlterPartitionAssignments(kit.Context(t), req)
	kit.Must(t, err)
	kit.Must(t, resp.Error())
}

// In a ZooKeeper cluster, a broker is drained, stopped and unregistered. Then it restarts with its
// old disk. It must still have its dynamic settings, but must no longer be cordoned, so it can get
// new replicas.
func TestBrokerOnZooKeeperIsDecommissioned(t *testing.T) {
	t.Parallel()
	_, nodes := onZooKeeper(t, 2)
	stays, leaves := nodes[0], nodes[1]
	orders := createTopic(t, stays, "orders", "2,1")
	setDynamic(leaves, "message.max.bytes=2000000")
	decommission(stays, leaves, "--execute", 0, "may be stopped")
	stop(leaves)
	decommission(stays, leaves, "--cancel", 0, "gets new replicas again when it is back")
	up(leaves)
	awaitDynamicSettings(leaves, `^  message.max.bytes=2000000$`)
	decommission(stays, leaves, "--execute", 0, "Broker 2 is cordoned", "may be stopped")
	stop(leaves)
	decommission(stays, leaves, "--execute", 0, "Node 2 has been removed")
	orders.expectWorking(stays)
	up(leaves)
	awaitDynamicSettings(leaves, `^  message.max.bytes=2000000$`)
	createTopic(t, stays, "fresh", "2")
}

// This test decommissions a dead broker:
//   - Its replicas are recreated from the other brokers' replicas.
//   - The command fails if the broker has the only replica of a partition.
//   - The command fails, instead of waiting forever, if a reassignment targets the broker.
//   - Unregistering the broker by hand prints a warning, and the command still works afterwards.
func TestDeadBrokerIsDecommissioned(t *testing.T) {
	t.Parallel()
	only, brokers := controllerAndBrokers(t, 3)
	via, dead := brokers[0], brokers[2]
	orders := createTopic(t, via, "orders", "4:2,3:4")
	single := createTopic(t, via, "single", "4")
	decommission(via, only, "--execute", 1, "no controller")
	crash(dead)
	single.awaitOffline(via)
	decommission(via, dead, "--execute", 1, "single-0", "gregor recover")

	createTopic(t, via, "stuck", "2")
	reassignStuck(t, via, 4)

	r := kit.Tool(kit.Context(t), t, "", "cluster", "unregister", "--bootstrap-server", via.addr, "--id", "4")
	warning := regexp.MustCompile(`^WARN Broker 4 still has replicas \(4\).* offline .*: 1\..*gregor decommission .* --id 4`)
	if r.Code != 0 || r.Stdout != "Broker 4 is no longer registered.\n" || !warning.MatchString(r.Stderr) {
		t.Errorf("unregister: %+v, want success, and a warning that matches %s", r, warning)
	}
	kit.MustTool(t, "topics", "--bootstrap-server", via.addr, "--delete", "--topic", "single")
	decommission(via, dead, "--execute", 1, "reassignment of stuck-0 cannot end")
	reassignStuck(t, via)
	decommission(via, dead, "--execute", 0, "Node 4 has been removed")
	orders.awaitInSync(via)
	orders.expectWorking(via)
}

// A voter of a static quorum has been down since before the active controller was elected. A single
// run of "gregor decommission" must remove it.
func TestDeadVoterIsDecommissioned(t *testing.T) {
	t.Parallel()
	nodes := threeVoters(t)
	orders := createTopic(t, nodes[0], "orders", "3:1,2:3")
	stop(nodes[2])
	crash(nodes[:2]...)
	up(nodes[:2]...)
	orders.expect(nodes[0])
	decommission(nodes[0], nodes[2], "--execute", 0, "Node 3 no longer votes", "Node 3 has been removed")
	orders.awaitInSync(nodes[0])
	orders.expectWorking(nodes[0])
	if status := quorumStatus(t, nodes[0]); strings.Contains(status, `"id": 3`) {
		t.Errorf("node 3 is still in the quorum:\n%s", status)
	}
}

// "gregor decommission --wait" removes a dedicated controller from the quorum. It then waits until
// the node has stopped, and unregisters it.
func TestControllerIsDecommissioned(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 2)
	via, leaves := nodes[0], nodes[1]
	via.configure(combined, voters(nodes...))
	leaves.configure(controller, voters(nodes...))
	up(nodes...)
	tool := kit.StartProcess(t,
		exec.Command(kit.Binary(t), "decommission", "--bootstrap-server", via.addr, "--id", "2", "--execute", "--wait"))
	kit.AwaitText(t, tool.Out.String, "You may stop node 2 now")
	stop(leaves)
	if code := tool.Wait(t); code != 0 || !strings.Contains(tool.Out.String(), "Node 2 has been removed") {
		t.Errorf("the command ended with code %d, want 0 and the removal:\n%s", code, tool.Out.String())
	}
	createTopic(t, via, "orders", "1")
}

// "gregor decommission --wait" has said that a broker may be stopped. The broker then gets a new
// replica, because the cluster is too old for cordons. The tool must tell the operator not to stop
// it until that replica has moved away.
func TestReplicaThatArrivesBeforeTheStopIsMoved(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 2)
	via, leaves := nodes[0], nodes[1]
	via.configure(combined, voters(via))
	via.format(ownID, "--release-version", "4.0")
	leaves.configure(broker, voters(via))
	up(nodes...)
	tool := kit.StartProcess(t,
		exec.Command(kit.Binary(t), "decommission", "--bootstrap-server", via.addr, "--id", "2", "--execute", "--wait"))
	kit.AwaitText(t, tool.Out.String, "You may stop node 2 now")
	kit.MustTool(t, "topics", "--bootstrap-server", via.addr, "--create", "--topic", "fresh", "--replica-assignment", "2")
	kit.AwaitMatch(t, tool.Out.String, `(?s)Do not stop node 2 now.*You may stop node 2 now`)
	kit.AwaitText(t, func() string {
		return kit.MustTool(t, "topics", "--bootstrap-server", via.addr, "--describe", "--topic", "fresh")
	}, "Replicas: 1\t")
}

// A single node decommissions the log directory that also holds its metadata log. The operator then
// moves the metadata log, as the tool advises. The node must start, and a final run of the tool
// must remove the directory's cordon.
func TestLogDirectoryIsDecommissioned(t *testing.T) {
	t.Parallel()
	n, first, second := singleWithTwoDisks(t)
	orders := createTopic(t, n, "orders", "1,1,1,1")
	kit.MustTool(t, "features", "--bootstrap-server", n.addr, "upgrade", "--feature", "kraft.version=1")
	decommission(n, n, "--execute --log-dir /nowhere", 1, "no log directory /nowhere", regexp.QuoteMeta(second))
	decommission(n, n, "--execute --log-dir "+first+"/", 0, "metadata.log.dir", "log.dirs="+regexp.QuoteMeta(second))
	fresh := createTopic(t, n, "fresh", "1,1")
	if got := append(partitionsIn(t, second, "orders"), partitionsIn(t, second, "fresh")...); len(got) != 6 {
		t.Errorf("%s has the partitions %v, want all six", second, got)
	}
	decommission(n, n, "--execute --log-dir "+second, 1)

	stop(n)
	kit.Must(t, os.CopyFS(n.path("metadata"), os.DirFS(first)))
	kit.Must(t, os.RemoveAll(first))
	n.set(logDirs(second), "metadata.log.dir="+n.path("metadata"))
	up(n)
	orders.expectWorking(n)
	fresh.expectWorking(n)
	// Changing a setting must work even though the broker's list of cordoned log directories still
	// names the removed one.
	setDynamic(n, "log.cleaner.threads=2")
	decommission(n, n, "--execute --log-dir "+first, 0, "no longer has the log directory")
	awaitDynamicSettings(n, `^  log.cleaner.threads=2$`)
	decommission(n, n, "--log-dir "+second, 1, "only log directory")
}

// A failed log directory is decommissioned. Its replicas must be rebuilt from those on other
// brokers.
func TestOfflineLogDirectoryIsDecommissioned(t *testing.T) {
	t.Parallel()
	_, brokers := controllerAndBrokers(t, 3)
	via, n := brokers[0], brokers[2]
	second := n.path("b")
	stop(n)
	n.set(logDirs(n.dataDir(), second))
	up(n)
	orders := createTopic(t, via, "orders", "2:4,3:4,4:2,4:3")
	stop(n)
	kit.Must(t, os.RemoveAll(second))
	kit.Must(t, os.Symlink(second, second))
	up(n)
	decommission(via, n, "--execute --log-dir "+second, 0, "log.dirs="+regexp.QuoteMeta(n.dataDir()))
	orders.awaitInSync(via)
	orders.expectWorking(via)
}
