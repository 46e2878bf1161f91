package node

import (
	"context"

	"gregor/internal/node/membership"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Ready returns what /ready would answer, or with restart /ready?restart. It needs no web.listener.
func (n *Node) Ready(restart bool) error { return n.monitoring.Ready(restart) }

// standing returns the parts with which the broker finds out whether it is in service.
func (n *Node) standing() *membership.Standing {
	return &membership.Standing{
		Stall: n.plane.Stall,
		// On ZooKeeper the metadata does not come from the leader.
		HasLeader: func() bool { return n.live.Load().OnZooKeeper() || n.plane.Journal().Status().Leader >= 0 },
		AskBroker: n.askBroker,
		SetFenced: func(fenced bool) { n.broker.server.SetFenced(fenced) },
	}
}

// askBroker sends one request to another broker, on a connection of its own.
func (n *Node) askBroker(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
	links := n.brokerDialer().Links("standing", n.logs.Part("broker"))
	defer links.Close()
	return links.To(id).Request(ctx, req)
}
