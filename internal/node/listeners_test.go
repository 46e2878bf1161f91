package node

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Listeners open and close while the broker runs. Clients can use the new ones, and they are open
// again after a restart.
func TestListenersOpenAndCloseAtRunTime(t *testing.T) {
	t.Parallel()
	ctx := kit.Context(t)
	first, second := fmt.Sprintf("127.0.0.1:%d", kit.FreePort(t)), fmt.Sprintf("127.0.0.1:%d", kit.FreePort(t))
	dir := t.TempDir()
	n := run(t, dir, "node.id=1", "listeners=PLAINTEXT://"+first)
	c := kit.Client(t, n.Addr(""))
	admin := kadm.NewClient(c)
	if _, err := admin.CreateTopic(ctx, 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	alter := func(configs ...string) error {
		t.Helper()
		var all []kadm.AlterConfig
		for i := 0; i < len(configs); i += 2 {
			all = append(all, kadm.AlterConfig{Op: kadm.SetConfig, Name: configs[i], Value: &configs[i+1]})
		}
		rs, err := admin.AlterBrokerConfigs(ctx, all, 1)
		if err != nil {
			t.Fatal(err)
		}
		return rs[0].Err
	}
	const protocols = "PLAINTEXT:PLAINTEXT,EXTRA:PLAINTEXT,SAFE:SSL"
	if err := alter("listener.security.protocol.map", protocols, "listeners", "PLAINTEXT://"+first+",EXTRA://"+second); err != nil {
		t.Fatal(err)
	}
	produce := func(addr string) error {
		c := kit.Client(t, addr)
		defer c.Close()
		return c.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("a")}).FirstErr()
	}
	kit.Until(t, "clients can use the new listener", func() bool { return produce(second) == nil })

	for _, tc := range []struct{ listeners, why string }{
		{"EXTRA://" + second, "cannot be removed"},
		{"PLAINTEXT://" + first + ",OTHER://127.0.0.1:1", "OTHER"},
		{"PLAINTEXT://" + first + ",SAFE://127.0.0.1:1", "PLAINTEXT"},
		{"PLAINTEXT://127.0.0.1:1,EXTRA://" + second, "cannot move"},
	} {
		if err := alter("listeners", tc.listeners); err == nil {
			t.Errorf("listeners=%s was accepted", tc.listeners)
		}
	}

	// A listener is added on a port that is in use. The node reports a problem until that listener
	// is removed.
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	both := "PLAINTEXT://" + first + ",EXTRA://" + second
	if err := alter("listener.security.protocol.map",
		protocols+",BUSY:PLAINTEXT", "listeners", both+",BUSY://"+busy.Addr().String()); err != nil {
		t.Fatal(err)
	}
	kit.AwaitProblems(t, n.problems.ReportTo, "listener_unavailable listener BUSY")
	if err := alter("listeners", both); err != nil {
		t.Fatal(err)
	}
	kit.AwaitProblems(t, n.problems.ReportTo)

	// The listener that was added at run time is open again after a restart.
	stop(t, n)
	n = run(t, dir, "node.id=1", "listeners=PLAINTEXT://"+first)
	kit.Until(t, "the listener is open after a start", func() bool { return produce(second) == nil })
	if err := alter("listeners", "PLAINTEXT://"+first); err != nil {
		t.Fatal(err)
	}
	kit.Until(t, "the listener is closed", func() bool {
		c, err := net.Dial("tcp", second)
		if err == nil {
			_ = c.Close()
		}
		return err != nil
	})
	if err := produce(first); err != nil {
		t.Error(err)
	}
	// The listener stays advertised until its last connection has closed.
	kit.Until(t, "the listener is no longer advertised", func() bool {
		return !strings.Contains(fmt.Sprint(n.listeners.Advertised()), "EXTRA")
	})
}
