package operators

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"gregor/test/kit"
)

// metadataFiles returns the content of the node's metadata segments, snapshots and quorum-state.
func (n *node) metadataFiles() map[string]string {
	n.t.Helper()
	dir := filepath.Join(n.dataDir(), "__cluster_metadata-0")
	entries, err := os.ReadDir(dir)
	if err != nil {
		n.t.Fatal(err)
	}
	files := map[string]string{}
	for _, e := range entries {
		if ext := filepath.Ext(e.Name()); ext != ".log" && ext != ".checkpoint" && e.Name() != "quorum-state" {
			continue
		}
		content, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			n.t.Fatal(err)
		}
		files[e.Name()] = string(content)
	}
	return files
}

func (n *node) expectMetadataFiles(want map[string]string) {
	n.t.Helper()
	got := n.metadataFiles()
	for name, content := range want {
		if got[name] != content {
			n.t.Fatalf("%s of node %d has changed: it has %d bytes, and had %d", name, n.id, len(got[name]), len(content))
		}
	}
}

// The operator replaces controller.quorum.voters with controller.quorum.bootstrap.servers in a
// static quorum. Each voter refuses to start, and prints the old setting. Once that setting is
// restored, the cluster works and has lost no records.
func TestVotersAreReplacedByBootstrapServers(t *testing.T) {
	t.Parallel()
	nodes := threeVoters(t)
	orders := createTopic(t, nodes[0], "orders", "1:2:3")
	stop(nodes...)
	for _, n := range nodes {
		n.configure(combined, bootstrapServers(nodes...))
		n.expectRefusal([]string{n.dataDir()}, regexp.QuoteMeta(voters(nodes...)))
		n.configure(combined, voters(nodes...))
	}
	up(nodes...)
	orders.expectWorking(nodes[0])
}

// The only node of a cluster is reconfigured as a broker of a newly formatted controller. It must
// not join, even if the cluster ids match. It keeps its metadata log, and serves all its records
// once its old configuration is restored.
func TestSingleNodeBecomesBrokerOfNewController(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ clusterID, refusal string }{
		"another cluster id":  {otherID, `belongs to cluster`},
		"the same cluster id": {ownID, `differs from that of the controllers| started .*node_id=`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := newNodes(t, 2)
			single, fresh := nodes[0], nodes[1]
			kit.MustTool(t, "storage", "format", "-t", ownID, "-c", single.configure(combined, voters(single)))
			single.start(combined, voters(single))
			awaitWhole(t, single)
			want := fill(t, nodes[:1], "orders", 0, nil)
			stop(single)
			before := single.metadataFiles()

			kit.MustTool(t, "storage", "format", "-t", c.clusterID, "-c", fresh.configure(controller, voters(fresh)))
			fresh.start(controller, voters(fresh))
			fresh.await(` started .*node_id=`)
			single.start(broker, voters(fresh))
			single.await(c.refusal)
			stop(nodes...)
			single.expectMetadataFiles(before)

			single.start(combined, voters(single))
			awaitWhole(t, single)
			expectRecords(t, single, want)
		})
	}
}

// One of three combined nodes is reconfigured as a plain broker. It follows the two remaining
// voters, and still serves its records.
func TestVoterBecomesBrokerOfItsCluster(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	for _, n := range nodes {
		n.start(combined, voters(nodes...))
	}
	awaitWhole(t, nodes...)
	want := fill(t, nodes, "orders", 0, nil)
	stop(nodes[2])
	nodes[2].start(broker, voters(nodes[:2]...))
	awaitWhole(t, nodes...)
	expectRecords(t, nodes[2], want)
}
