package controlplane

import (
	"context"
	"time"

	"gregor/internal/controller"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A broker that has lost ZooKeeper may still reach the controller, so its heartbeats would keep it in the cluster.
// But it no longer receives metadata: it does not learn which partitions it should lead, or no longer lead. In Apache
// Kafka, such a broker loses its ZooKeeper session and with it its membership. Here the broker asks the controller to
// fence it (WantFence) until it has ZooKeeper again.
//
// When ZooKeeper is down for everybody, all brokers ask for this, and the controller would fence them all as soon as
// ZooKeeper is back. So a controller ignores WantFence while it has no ZooKeeper connection itself, and for one
// session timeout after it reconnected. By then the other brokers have reconnected too.

// Disconnected reports whether this broker has been without ZooKeeper for longer than a session timeout.
func (z *zooKeeper) Disconnected() bool {
	return z.client.Contact() < -z.o.Live.Load().ZooKeeper().SessionTimeout
}

// zkController is this node's controller when the metadata is in ZooKeeper. It ignores WantFence as described above.
type zkController struct {
	*controller.Controller
	// contact is how long this node has been connected to ZooKeeper. It is negative while the node is disconnected.
	contact func() time.Duration
	session time.Duration
	// heardFrom is told the sender of each heartbeat and registration.
	heardFrom func(broker int32)
}

func (c zkController) Do(ctx context.Context, from controller.Caller, req kmsg.Request, done func(kmsg.Response)) {
	switch r := req.(type) {
	case *kmsg.BrokerHeartbeatRequest:
		c.heardFrom(r.BrokerID)
	case *kmsg.BrokerRegistrationRequest:
		c.heardFrom(r.BrokerID)
	}
	if r, ok := req.(*kmsg.BrokerHeartbeatRequest); ok && r.WantFence && !r.WantShutdown && c.contact() < c.session {
		changed := *r
		changed.WantFence = false
		req = &changed
	}
	c.Controller.Do(ctx, from, req, done)
}

func (z *zooKeeper) zkController() zkController {
	return zkController{z.controller, z.client.Contact, z.o.Live.Load().ZooKeeper().SessionTimeout, z.heardFrom}
}
