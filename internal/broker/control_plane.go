package broker

import (
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/network/server"
)

// controlPlane handles the requests that brokers send to the active controller. With KRaft, it is
// part of a [ControllerListener]. With ZooKeeper, it is part of a Broker; see [ControlPlane].
type controlPlane struct {
	node  // node.controller is the local controller, not a forwarder
	watch *brokerWatch
	// local is this node's controller. It replies as soon as a change is committed, without waiting
	// until the change is applied. That is enough for a forwarded request, because the forwarding
	// broker waits for the change before it answers its client.
	local Controller
	// enveloped is the table of APIs whose requests may come in an Envelope.
	enveloped *server.Table
}

func newControlPlane(n node, own LocalController, dial peer.Dialer) controlPlane {
	n.controller = own
	return controlPlane{node: n, local: own, watch: &brokerWatch{
		self: n.nodeID, server: n.server, image: n.image, active: own.Active, lost: own.Lost, dial: dial,
		interBroker: n.config.Load().InterBrokerListener(), log: n.log, connections: make(map[int32]*server.Conn),
	}}
}

// ProbeBrokers checks which unfenced brokers are still alive. A controller that has just become
// active calls it, because it has not received heartbeats yet.
func (p *controlPlane) ProbeBrokers(image *metadata.Image) { p.watch.probeAll(image) }
