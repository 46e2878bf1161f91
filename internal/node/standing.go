package node

import (
	"context"

	"gregor/internal/node/membership"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Ready runs the readiness check of the HTTP endpoint /ready, or of /ready?restart if the argument
// is true. It works even if the HTTP listener is disabled.
func (n *Node) Ready(restart bool) error { return n.monitoring.Ready(restart) }

// standing returns the callbacks with which the broker detects that it no longer receives metadata
// updates, or that it is fenced.
func (n *Node) standing() *membership.Standing {
	return &membership.Standing{
		Stall: n.plane.Stall,
		// With ZooKeeper there is no Raft leader to wait for.
		HasLeader: func() bool { return n.live.Load().OnZooKeeper() || n.plane.Journal().Status().Leader >= 0 },
		AskBroker: n.askBroker,
		SetFenced: func(fenced bool) { n.broker.server.SetFenced(fenced) },
	}
}

// askBroker sends one request to another broker, on a connection of its own.
func (n *Node) askBroker(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
	conn, err := n.brokerDialer().Connect(ctx, id, "standing", 0, n.logs.Part("broker"))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.Do(ctx, req)
}
