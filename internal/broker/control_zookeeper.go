package broker

import (
	"context"
	"fmt"

	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ControlPlane configures how a broker acts as the active controller if the metadata is in
// ZooKeeper. In such a cluster any broker may become the controller, and there are no controller
// listeners. So BrokerRegistration, BrokerHeartbeat, AlterPartition, Envelope and similar requests
// use the inter-broker listener, or the listener in control.plane.listener.name. All fields but
// Dial and Committed are required.
type ControlPlane struct {
	Listener   string // the name of the listener that serves requests to the controller
	Controller LocalController
	Leader     func() int32 // returns the active controller, -1 if there is none
	Dial       peer.Dialer  // connects to brokers to check whether they are alive; nil: TCP
	// Committed returns the controller's image, which may be ahead of the broker's image. If it is
	// nil, the broker's image is used.
	Committed func() *metadata.Image
}

// zooKeeperControl serves the requests of brokers to the active controller if the metadata is in
// ZooKeeper.
type zooKeeperControl struct {
	controlPlane
	listener string
	leader   func() int32
}

func newZooKeeperControl(b *Broker, o ControlPlane) *zooKeeperControl {
	n := b.node
	if o.Committed != nil {
		n.image = o.Committed
	}
	c := &zooKeeperControl{controlPlane: newControlPlane(n, o.Controller, o.Dial), listener: o.Listener, leader: o.Leader}
	c.enveloped = c.tableOf(append(c.node.apis(), c.node.quorumAPIs()...))
	return c
}

// apis returns the APIs with which brokers call the active controller. They are served only on
// c.listener. They are served even before this broker is ready, because the other brokers may need
// the controller.
func (c *zooKeeperControl) apis() []api {
	rows := c.controlPlane.apis()
	for i := range rows {
		row, serve := &rows[i], rows[i].Serve
		row.BeforeReady = server.Always
		row.Serve = func(ctx context.Context, r *server.Request) {
			if r.Conn.Listener() != c.listener {
				r.Conn.Refuse(fmt.Errorf("%s is a request to the active controller; send it to listener %s",
					kmsg.NameForKey(r.Key), c.listener))
				return
			}
			serve(ctx, r)
		}
	}
	return rows
}
