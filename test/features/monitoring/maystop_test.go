package monitoring

import (
	"net/http"
	"testing"

	"gregor/test/kit"
)

// claimStop asks as a deleted pod does, and reports whether the node may stop.
func (n node) claimStop() bool {
	resp := kit.MustGet(http.DefaultClient.Do(kit.MustGet(http.NewRequest(http.MethodPut, n.url()+"/may-stop", nil))))
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// The first node goes on running, so only its claim can hold the second one back.
func TestClaimedStopHoldsOthersBackUntilTheNodeHasReturned(t *testing.T) {
	t.Parallel()
	c := kit.StartCluster(t, kit.ClusterOptions{Extra: []string{anyPort}})
	first, second := node{c.Node(3), t}, node{c.Node(2), t}
	await("/may-stop", []node{second}, "^200")
	kit.Until(t, "the first node may stop", first.claimStop)
	if second.claimStop() {
		t.Fatal("two of three controllers may stop")
	}
	await("/may-stop", []node{second}, "^409 the quorum would be lost, because controller 3")
	c.Node(3).Kill()
	c.Node(3).Restart(t)
	kit.Until(t, "the second node may stop", second.claimStop)
}

func TestNodeMayStopUnlessThatCostsTheQuorum(t *testing.T) {
	t.Parallel()
	c := kit.StartCluster(t, kit.ClusterOptions{Extra: []string{anyPort}})
	first := []node{{c.Node(1), t}}
	await("/may-stop", first, "^200")
	c.Node(3).Kill()
	await("/may-stop", first, "^409 the quorum would be lost, because controller 3 is behind")
	c.Node(2).Kill()
	await("/may-stop", first, "^503")
}

// Five controllers can spare two. The only replica of a partition may stop, because no wait helps.
func TestNodeMayStopUnlessThatCostsAcksAll(t *testing.T) {
	t.Parallel()
	c := kit.StartCluster(t, kit.ClusterOptions{Nodes: 5, Extra: []string{anyPort, "min.insync.replicas=2"}})
	create := func(topic, replicas string, more ...string) {
		args := []string{"--bootstrap-server", c.Node(1).Addr, "--create", "--topic", topic, "--replica-assignment", replicas}
		kit.MustTool(t, "topics", append(args, more...)...)
	}
	create("single", "1,2,3")
	create("lenient", "1:2:3", "--config", "min.insync.replicas=1")
	create("pair", "2:3")
	first, second := []node{{c.Node(1), t}}, []node{{c.Node(2), t}}
	await("/may-stop", second, "^200")
	c.Node(3).Kill()
	await("/may-stop", second, "^409 pair-0 would refuse acks=all, because its replica on broker 3 is behind or stopping; bring")
	await("/may-stop", first, "^200")
	c.Node(3).Restart(t)
	await("/may-stop", second, "^200")
	kit.Until(t, "node 2 may stop", second[0].claimStop)
	if (node{c.Node(3), t}).claimStop() {
		t.Error("both replicas of a partition may stop")
	}
	kit.Until(t, "a node that can be spared too may stop", first[0].claimStop)
}
