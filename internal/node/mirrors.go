package node

import (
	"gregor/internal/mirror"
	"gregor/internal/mirror/follow"
	"gregor/internal/mirror/service"
	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// mirrors are the mirrors on this broker, with their connections to the other brokers.
type mirrors struct {
	*service.Service
	links *peer.Links
}

// newMirrors creates the service that runs the mirrors. It stays idle until the metadata has one.
func (n *Node) newMirrors() {
	links := n.brokerDialer().Links("mirror", n.logs.Part("broker"))
	client := func(id int32) kmsg.Requestor {
		// This broker answers a change only after it has reached its own metadata.
		if id == mirror.AnyBroker {
			id = n.NodeID()
		}
		return links.To(id)
	}
	n.broker.mirrors = &mirrors{links: links, Service: service.New(service.Options{
		NodeID:   n.NodeID(),
		Replicas: n.broker.replicas,
		Target: follow.Target{
			Client: client, Image: n.Image, Config: n.live.Load,
			HasStore: n.tiering != nil, HasACLs: n.plane.Authorizer() != nil,
			Schemas: n.broker.schemas, SchemasTopic: n.schemasTopic,
		},
		Dial:            n.dial,
		Ready:           n.broker.ready,
		SkipProducerIDs: func(lowest int64) { n.broker.server.SkipProducerIDsBelow(lowest) },
		Logger:          n.logs.Part("replica"),
	})}
}

func (m *mirrors) close() {
	m.Service.Close()
	m.links.Close()
}
