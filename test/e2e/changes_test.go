package e2e

import (
	"testing"
	"time"

	"gregor"
	"gregor/internal/cli/tooltest"
	"gregor/internal/cli/topics"
	"gregor/test/kit"
)

func TestNextCommandFindsChangeOnEveryBroker(t *testing.T) {
	parallelInGate(t)
	ctx := kit.Context(t)
	c, err := gregor.StartCluster(ctx, gregor.ClusterConfig{Nodes: 3, Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	controller, err := c.Controller(ctx)
	if err != nil {
		t.Fatal(err)
	}
	run := func(on *gregor.Node, args ...string) {
		t.Helper()
		code, out, warnings := tooltest.Run(t, topics.Command(), "", append(args, "--bootstrap-server", on.Addr())...)
		if code != 0 || warnings != "" {
			t.Fatalf("%v on node %d: exit code %d: %s%s", args, on.ID(), code, out, warnings)
		}
	}
	behind := c.Node(controller.ID()%3 + 1)
	behind.Isolate()
	defer time.AfterFunc(300*time.Millisecond, behind.Reconnect).Stop()
	run(controller, "--create", "--topic", "first", "--replication-factor", "1")
	run(behind, "--describe", "--topic", "first")

	// If a broker is unreachable, the tool must finish anyway, and must print no warning.
	behind.Disconnect()
	run(controller, "--create", "--topic", "second", "--replication-factor", "1")
}
