package node

import (
	"gregor/internal/admin/balance/auto"
	"gregor/internal/admin/balance/auto/policy"
	"gregor/internal/admin/balance/differ"
	balancerun "gregor/internal/admin/balance/run"
	"gregor/internal/tiered/setup"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// newBalancer prepares automatic balancing. It does nothing until the metadata says that it is on.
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

// connectBalancer returns the way to all brokers. This one stands for any: it answers a change only when its own metadata has it.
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

// sayWhoBalances is for an operator who has turned automatic balancing on in the file of a controller, and looks for it in that log.
func (n *Node) sayWhoBalances() {
	v := n.live.Load()
	if !v.Roles().Broker && v.Bool(auto.EnableKey) {
		n.log.Info("automatic balancing is on; this node is only a controller, so the running broker with the lowest id acts for it, and logs the decisions")
	}
}

// storeIdentity returns nil for a broker without a store.
func (n *Node) storeIdentity() *setup.Identity {
	if n.tiering == nil {
		return nil
	}
	return n.tiering.identity
}

func (n *Node) tellSettings(question, answer *kmsg.Tags) {
	store := n.storeIdentity()
	if parts := n.tiering.running(); parts != nil {
		sight := parts.guard.Sight()
		store = new(*store)
		store.Witness = sight.Witness
		store.ClaimedMs = max(sight.Since.UnixMilli(), 0)
		store.MissedMs = max(sight.Missed.UnixMilli(), 0)
	}
	differ.Tell(n.live, store, question, answer)
}
