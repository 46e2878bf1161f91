package operators

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
	"gregor/internal/storage/log/logfile"
	"gregor/test/kit"
)

const autoJoin = "controller.quorum.auto.join.enable=true"

func (n *node) directoryID() string {
	n.t.Helper()
	meta, err := logfile.ReadMetaProperties(vfs.OS{}, n.dataDir())
	kit.Must(n.t, err)
	return metadata.UUID(meta.DirectoryID).String()
}

// awaitVoters waits until the voters are exactly the given nodes, each with its current directory
// id.
func awaitVoters(t *testing.T, want ...*node) {
	t.Helper()
	kit.Eventually(t, func() error {
		_, current, _ := strings.Cut(quorumStatus(t, want[0]), "CurrentVoters:")
		current, _, _ = strings.Cut(current, "\n")
		for _, n := range want {
			if !strings.Contains(current, n.directoryID()) || strings.Count(current, `"id"`) != len(want) {
				return fmt.Errorf("got the voters %s, want %d with node %d and its directory %s", current, len(want), n.id, n.directoryID())
			}
		}
		return nil
	})
}

// autoJoined starts a standalone voter and two more nodes with the given roles. It waits until
// those two have joined the quorum automatically.
func autoJoined(t *testing.T, roles string) []*node {
	t.Helper()
	nodes := newNodes(t, 3)
	nodes[0].configure(combined, bootstrapServers(nodes...), autoJoin)
	nodes[0].format(ownID, "--standalone")
	for _, n := range nodes[1:] {
		n.configure(roles, bootstrapServers(nodes...), autoJoin)
	}
	nodes[1].format(ownID, "--no-initial-controllers")
	up(nodes...)
	awaitVoters(t, nodes...)
	return nodes
}

// A voter starts with an empty directory, because its disk is not mounted. It automatically
// replaces its old entry in the voter set. It does the same when the original disk is mounted
// again.
func TestVoterWithANewDiskJoinsByItself(t *testing.T) {
	t.Parallel()
	nodes := autoJoined(t, combined)
	orders := createTopic(t, nodes[0], "orders", "1:2:3")
	lost := nodes[0]
	crash(lost)
	mount := unmount(t, lost.dataDir())
	up(lost)
	awaitVoters(t, nodes...)
	orders.awaitInSync(lost)

	stop(lost)
	mount()
	up(lost)
	awaitVoters(t, nodes...)
	orders.awaitInSync(lost)
	stop(nodes[1])
	createTopic(t, lost, "later", "1:3")
	orders.expectWorking(lost)
}

// A second node with the id of a voter takes its place only when the voter has stopped.
func TestAutoJoinDoesNotReplaceARunningVoter(t *testing.T) {
	t.Parallel()
	nodes := autoJoined(t, controller)
	twin := newNodes(t, 3)[2]
	twin.configure(controller, bootstrapServers(nodes...), autoJoin)
	up(twin)
	twin.await(`cannot add itself .* still runs at ` + nodes[2].controllerAddr)
	awaitVoters(t, nodes...)
	crash(nodes[2])
	awaitVoters(t, nodes[0], nodes[1], twin)
}

// A voter that is removed stays out while it runs. After a restart it joins again, as in Apache
// Kafka.
func TestRemovedVoterJoinsOnlyAfterARestart(t *testing.T) {
	t.Parallel()
	nodes := autoJoined(t, controller)
	removed := nodes[2]
	stop(nodes[1])
	createTopic(t, nodes[0], "orders", "1") // node 2 is down, so node 3 must be a voter
	up(nodes[1])
	kit.Until(t, "the voter knows of its removal", func() bool {
		removeController(t, nodes[0], removed.id, removed.directoryID())
		return strings.Contains(removed.process.Out.String(), "no longer a voter")
	})
	later := newNodes(t, 4)[3]
	later.configure(controller, bootstrapServers(nodes...), autoJoin)
	up(later)
	awaitVoters(t, nodes[0], nodes[1], later)
	stop(removed)
	up(removed)
	awaitVoters(t, append(nodes, later)...)
}

// A controller cannot auto-join a static quorum. After the upgrade to kraft.version 1, auto-join
// works, even for a voter that still sets controller.quorum.voters.
func TestAutoJoinWaitsForADynamicQuorum(t *testing.T) {
	t.Parallel()
	nodes := threeVoters(t, autoJoin)
	added := newNodes(t, 4)[3]
	added.configure(controller, bootstrapServers(nodes...), autoJoin)
	up(added)
	added.await(`cannot add itself .* kraft.version=1`)
	kit.Until(t, "the quorum is dynamic", func() bool {
		return kit.Tool(kit.Context(t), t, "", "features", "--bootstrap-server", nodes[0].addr,
			"upgrade", "--feature", "kraft.version=1").Code == 0
	})
	nodes = append(nodes, added)
	awaitVoters(t, nodes...)
	crash(nodes[1])
	loseDisks(nodes[1])
	up(nodes[1])
	awaitVoters(t, nodes...)
}

// A controller that joins the quorum automatically authenticates with its certificate. Its
// principal needs Alter on the cluster.
func TestAutoJoinNeedsAPermission(t *testing.T) {
	t.Parallel()
	nodes, authority := newNodes(t, 2), kit.NewAuthority(t)
	first, added := nodes[0], nodes[1]
	first.configure(combined, bootstrapServers(first), "super.users=User:CN=node1,O=Example;User:ANONYMOUS")
	added.configure(controller, bootstrapServers(first), "super.users=User:CN=node1,O=Example", autoJoin)
	for _, n := range nodes {
		n.secureControllerListener(authority)
	}
	allow := func(operation string) {
		kit.MustTool(t, "acls", "--bootstrap-server", first.addr,
			"--add", "--allow-principal", "User:CN=node2,O=Example", "--cluster", "--operation", operation)
	}
	up(first)
	allow("ClusterAction")
	up(added)
	added.await(`cannot add itself .* lacks the permission Alter`)
	allow("Alter")
	first.await(`changing the voters .*to="\[1 2\]"`)
	createTopic(t, first, "orders", "1")
}
