package node

import (
	"context"
	"fmt"
	"net"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/internal/network/peer"
	"gregor/test/kit"
)

// A pod can get the former IP address of another pod, whose name then leads to it for a while.
func TestNodeReturnsAfterItsNameHasLedToAnotherNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	at := func(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
	stale := map[string]string{at(c.ports[2]): at(c.ports[0]), at(c.clients[2]): at(c.clients[0])}
	var isStale atomic.Bool
	var misled atomic.Int32
	c.dial = func(ctx context.Context, addr string) (net.Conn, error) {
		if other, ok := stale[addr]; ok && isStale.Load() {
			if addr == at(c.ports[2]) {
				misled.Add(1)
			}
			addr = other
		}
		return peer.DialTCP(ctx, addr)
	}
	c.run()
	kit.Until(t, "node 2 knows broker 3", func() bool { return c.nodes[1].Image().Broker(3) != nil })
	connect := func() error {
		conn, err := c.nodes[1].connectBroker(kit.Context(t), 3)
		if err == nil {
			conn.Close()
		}
		return err
	}
	c.stop(3)
	isStale.Store(true)
	kit.Until(t, "the voters reach the wrong node", func() bool { return misled.Load() >= 2 })
	if err := connect(); !strings.Contains(fmt.Sprint(err), "another node answers") {
		t.Errorf("a follower's connection to the wrong broker: %v", err)
	}
	isStale.Store(false)
	c.run()
	kit.Must(t, connect())
}

func TestForwarderLeavesTheControllerOfAnotherCluster(t *testing.T) {
	t.Parallel()
	other := newCluster(t, 1)
	other.run()
	c := newCluster(t, 2)
	c.extra = []string{fmt.Sprintf("controller.quorum.voters=1@127.0.0.1:%d", c.ports[0])}
	c.own = map[int][]string{2: {"process.roles=broker", "listeners=PLAINTEXT://" + c.seeds()[1]}}
	var lookups atomic.Int32
	c.dial = func(ctx context.Context, addr string) (net.Conn, error) {
		// Only the forwarder gets the stale record.
		if strings.Contains(string(debug.Stack()), "controller/forward.") && lookups.Add(1) <= 2 {
			addr = fmt.Sprintf("127.0.0.1:%d", other.ports[0])
		}
		return peer.DialTCP(ctx, addr)
	}
	c.run()
	if lookups.Load() <= 2 {
		t.Error("the forwarder has not looked the name up again")
	}
}
