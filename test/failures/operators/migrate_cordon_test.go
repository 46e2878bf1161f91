package operators

import (
	"os/exec"
	"strings"
	"testing"

	"gregor/test/kit"
)

func startReplace(t *testing.T, via *node, pair string) *kit.Process {
	t.Helper()
	p := kit.StartProcess(t,
		exec.Command(kit.Binary(t), "migrate", "run", "--bootstrap-server", via.addr, "--replace", pair, "--interval-ms", "20", "--force"))
	kit.AwaitMatch(t, p.Out.String, `Step .*: Stop`)
	return p
}

func isCordoned(t *testing.T, via *node, id string) bool {
	t.Helper()
	out := kit.MustTool(t, "configs", "--bootstrap-server", via.addr, "--describe", "--entity-type", "brokers", "--entity-name", id)
	return strings.Contains(out, "cordoned.log.dirs=*")
}

// The replacement of broker 2 by broker 3 is interrupted and then reversed. Broker 2 must be
// uncordoned. Broker 3 is cordoned while it is drained, but a later broker with that id must not
// be.
func TestReplacementIsTurnedBack(t *testing.T) {
	t.Parallel()
	_, brokers := controllerAndBrokers(t, 2)
	old, successor := brokers[0], brokers[1]
	orders := createTopic(t, old, "orders", "2")
	forth := startReplace(t, old, "2=3")
	kit.Until(t, "broker 2 is cordoned", func() bool { return isCordoned(t, old, "2") })
	kit.Must(t, forth.Cmd.Process.Kill())
	forth.Wait(t)

	back := startReplace(t, old, "3=2")
	kit.Until(t, "only broker 3 is cordoned", func() bool { return !isCordoned(t, old, "2") && isCordoned(t, old, "3") })
	stop(successor)
	if code := back.Wait(t); code != 0 {
		t.Fatalf("the rollback ended with code %d: %s", code, back.Out.String())
	}
	up(successor)
	if isCordoned(t, old, "3") {
		t.Error("a later broker 3 is cordoned")
	}
	orders.expectWorking(old)
}

// A broker replacement is rolled back because the new broker has died. The rollback must cancel all
// reassignments to that broker. That includes reassignments that the tool has not recorded as its
// own, such as those started by an older release.
func TestReplacementIsTurnedBackFromADeadBroker(t *testing.T) {
	t.Parallel()
	_, brokers := controllerAndBrokers(t, 2)
	old, successor := brokers[0], brokers[1]
	stuck := createTopic(t, old, "stuck", "2")
	stop(successor)
	reassignStuck(t, old, 3)
	kit.MustTool(t, "migrate", "run", "--bootstrap-server", old.addr, "--replace", "3=2", "--interval-ms", "20", "--force")
	stuck.awaitInSync(old)
	stuck.expectWorking(old)
}

// A broker is being replaced, but the metadata version is too old to cordon it, so it can still get
// new partitions. The tool must move those partitions away too, before it tells the operator to
// stop the broker.
func TestReplacementWithoutACordon(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	nodes[0].configure(controller, voters(nodes[0]))
	nodes[0].format(ownID, "--release-version", "4.0")
	for _, n := range nodes[1:] {
		n.configure(broker, voters(nodes[0]))
	}
	up(nodes...)
	tool := startReplace(t, nodes[2], "2=3")
	kit.AwaitText(t, tool.Out.String, "Broker 2 cannot be cordoned")
	kit.MustTool(t, "topics", "--bootstrap-server", nodes[2].addr, "--create", "--topic", "fresh", "--replica-assignment", "2")
	kit.AwaitMatch(t, tool.Out.String, `(?s)Do not stop node 2 now.*move to broker 3.*Step .*: Stop`)
	kit.AwaitText(t, func() string {
		return kit.MustTool(t, "topics", "--bootstrap-server", nodes[2].addr, "--describe", "--topic", "fresh")
	}, "Replicas: 3\t")
}
