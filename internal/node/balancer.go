package node

import (
	"gregor/internal/admin/balance/auto"
	"gregor/internal/admin/balance/auto/policy"
	"gregor/internal/admin/balance/differ"
	balancerun "gregor/internal/admin/balance/run"
	"gregor/internal/tiered/setup"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// newBalancer creates the automatic balancer, which stays idle until the metadata shows that
// balancing is enabled.
func (n *Node) newBalancer() {
	n.broker.balancer = auto.New(auto.Options{
		NodeID:     n.NodeID(),
		Live:       n.live,
		Controller: n.activeController,
		Connect:    n.connectBalancer,
		Ready:      n.broker.ready,
		Problems:   &n.problems,
		Audit:      n.audit,
		Logger:     n.logs.Part("controller"),
	})
}

func (n *Node) activeController() policy.Controller {
	status := n.plane.Controller().Status()
	return policy.Controller{ID: status.Leader, Epoch: status.Epoch}
}

// connectBalancer returns a client for all brokers, and a function that closes the client.
//
// Requests that any broker could serve go to the local broker. That broker responds to an admin
// request only after the change has reached its own metadata. So the balancer always reads its own
// writes.
func (n *Node) connectBalancer() (balancerun.Client, func()) {
	links := n.brokerDialer().Links("balance", n.logs.Part("broker"))
	client := func(id int32) kmsg.Requestor {
		if id == balancerun.AnyBroker {
			id = n.NodeID()
		}
		return links.To(id)
	}
	return client, links.Close
}

// logBalancerNode logs a hint if automatic balancing is enabled on a controller-only node. The hint
// says that a broker does the balancing, so that the operator knows whose log to read.
func (n *Node) logBalancerNode() {
	v := n.live.Load()
	if !v.Roles().Broker && v.Bool(auto.EnableKey) {
		n.log.Info(
			"automatic balancing is on; this node is only a controller, so the running broker with the lowest id acts for it, and logs the decisions")
	}
}

// storeIdentity identifies the broker's remote store. It returns nil if tiered storage is off.
func (n *Node) storeIdentity() *setup.Identity {
	if n.tiering == nil {
		return nil
	}
	return n.tiering.identity
}

// tellSettings adds this broker's settings and the identity of its remote store to the tagged
// fields of a response, if the request asks for them. Tools use them to detect differences between
// brokers.
func (n *Node) tellSettings(question, answer *kmsg.Tags) {
	store := n.storeIdentity()
	if parts := n.tiering.running(); parts != nil {
		observed := parts.guard.Observation()
		store = new(*store)
		store.Witness = observed.Witness
		store.ClaimedMs = max(observed.Since.UnixMilli(), 0)
		store.MissedMs = max(observed.Missed.UnixMilli(), 0)
	}
	differ.Tell(n.live, store, question, answer)
}
