package apply

import (
	"fmt"
	"os/exec"
	"testing"

	"gregor/test/kit"
)

// awaitApply starts an apply with --wait, and returns when it has said that it waits for the cause.
// The returned function checks that the apply then succeeds.
func awaitApply(t *testing.T, addr, file, cause string) (succeeds func()) {
	t.Helper()
	quick := write(t, "default.api.timeout.ms=1000\nrequest.timeout.ms=1000")
	p := kit.StartProcess(t, exec.Command(kit.Binary(t), "apply", "--bootstrap-server", addr, "--command-config", quick,
		"--file", write(t, file), "--wait", "120"))
	kit.AwaitText(t, p.Out.String, "Trying again for up to", cause)
	return func() {
		t.Helper()
		if code := p.Wait(t); code != 0 {
			t.Fatalf("the apply ends with %d:\n%s", code, p.Out.String())
		}
		kit.AwaitText(t, p.Out.String, "To make 1 change")
	}
}

func TestApplyWaitsForAClusterThatIsNotUpYet(t *testing.T) {
	t.Parallel()
	s := kit.Start(t, kit.Options{})
	kit.Must(t, s.Stop())
	succeeds := awaitApply(t, s.Addr, "topics: [{name: t}]", s.Addr)
	s.Restart(t)
	succeeds()
}

func TestApplyWaitsForTheBrokersThatATopicNeeds(t *testing.T) {
	t.Parallel()
	nodes := kit.StartCluster(t, kit.ClusterOptions{Nodes: 1})
	const file = "topics: [{name: t, replicas: 2}]"
	cluster{t, []string{"--bootstrap-server", nodes.Node(1).Addr}}.apply("--wait 1", file, 1, "line 1: topic t: ", "Nothing was changed")
	succeeds := awaitApply(t, nodes.Node(1).Addr, file, "line 1: topic t: ")
	port := kit.FreePort(t)
	kit.Start(t, kit.Options{Port: port, Extra: []string{
		"node.id=2", "process.roles=broker", fmt.Sprint("listeners=PLAINTEXT://localhost:", port),
		"controller.listener.names=CONTROLLER", "controller.quorum.voters=1@" + nodes.Controllers[0],
	}})
	succeeds()
}
